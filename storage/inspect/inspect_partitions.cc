#include "storage/inspect/inspect_partitions.h"

#include <algorithm>
#include <functional>

#include "protocol/base/printable.h"
#include "storage/inspect/inspect_relocated.h"
#include "storage/inspect/json_row.h"
#include "storage/inspect/read_only_files.h"
#include "storage/inspect/rebuild_catalog.h"
#include "storage/inspect/record_place.h"
#include "storage/inspect/shard_snapshot.h"
#include "storage/layout/open_store.h"
#include "storage/layout/overlay_file_system.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

void report_files(const std::vector<FileFinding>& findings, const std::string& shard, InspectOutput& out) {
  for (const FileFinding& finding : findings) out.finding({.what = finding.text, .path = path_in(shard, finding.path)});
}

void report_open_error(const boost::system::error_code& error, const PartitionReport& report, const std::string& shard,
                       InspectOutput& out) {
  if (report.errors.empty()) out.finding({.what = error.message(), .path = shard});
  report_files(report.errors, shard, out);
}

/// Calls `use` with the store as a broker would recover it, or reports why it cannot be opened.
void with_recovered_store(FileSystem& files, const std::string& shard, InspectOutput& out,
                          const std::function<void(PartitionStore&, const PartitionReport&)>& use) {
  ReadOnlyFiles shard_files(files, shard);
  OverlayFileSystem overlay(shard_files);
  PartitionReport report;
  const auto store = PartitionStore::open(overlay, {.open_files_max = kOpenLogFilesMax, .io_threads = 0}, report);
  if (store.has_error()) return report_open_error(store.error(), report, shard, out);
  use(**store, report);
}

PartitionTotals totals_of(const PartitionStore& store) {
  const std::vector<PartitionId> partitions = store.partitions();
  PartitionTotals totals{.partitions = partitions.size(), .bytes = store.footprint().bytes};
  for (const PartitionId partition : partitions) totals.segments += store.segment_files(partition)->size();
  return totals;
}

void report_segment(const SegmentInfo& info, const std::string& path, InspectOutput& out) {
  if (out.format() == InspectFormat::kText)
    return out.row("segment: " + path + ", offsets " + std::to_string(info.base.value) + " to " +
                   std::to_string(info.end.value - 1) + ", " + std::to_string(info.bytes) + " bytes, " +
                   std::to_string(info.offset_entries) + " index entries");
  JsonRow row;
  row.text("step", "segment");
  row.text("file", path);
  row.number("base", info.base.value);
  row.number("end", info.end.value);
  row.number("bytes", info.bytes);
  row.number("index_entries", info.offset_entries);
  out.row(row.line());
}

/// The relocation catalog may hold a later log start than the layout's own.
void apply_postponed_trim(FileSystem& files, const std::string& shard, PartitionView& view, InspectOutput& out) {
  const auto snapshot = ShardSnapshot::open(files, shard);
  if (snapshot.has_error()) return out.note("the log start may be later than shown: " + snapshot.error().message());
  const RelocatingStore& store = (*snapshot)->store();
  if (const auto partition = store.find(view.topic, view.queue))
    view.start = std::max(view.start, store.view(*partition).start);
}

}  // namespace

std::string totals_row(InspectFormat format, const std::string& verb, const PartitionTotals& totals,
                       std::uint64_t findings) {
  if (format == InspectFormat::kText)
    return verb + " " + std::to_string(totals.partitions) + " partitions, " + std::to_string(totals.segments) +
           " segments (" + std::to_string(totals.bytes) +
           " bytes): " + (findings == 0 ? "no" : std::to_string(findings)) + " findings";
  JsonRow row;
  row.number("partitions", totals.partitions);
  row.number("log_files", totals.segments);
  row.number("bytes", totals.bytes);
  row.number("findings", findings);
  return row.line();
}

void report_partition(const PartitionView& view, const std::string& label, InspectOutput& out) {
  if (out.format() == InspectFormat::kText)
    return out.row("partition: " + label + ", topic id " + protocol::to_text(view.topic) + ", log start " +
                   std::to_string(view.start.value) + ", next offset " + std::to_string(view.end.value));
  JsonRow row;
  row.text("step", "partition");
  row.text("topic", view.name);
  row.text("topic_id", protocol::to_text(view.topic));
  row.number("partition", view.queue.value);
  row.number("start", view.start.value);
  row.number("end", view.end.value);
  out.row(row.line());
}

std::optional<std::string> find_partition_shard(FileSystem& files, std::string_view path) {
  for (const std::string& shard : {path_in(path, "shard-0"), std::string(path)}) {
    ReadOnlyFiles shard_files(files, shard);
    if (const std::optional<Layout> layout = detect_layout(shard_files))
      return layout == Layout::kPartition ? std::optional(shard) : std::nullopt;
  }
  return std::nullopt;
}

std::optional<PartitionTotals> verify_partitions(FileSystem& files, const std::string& shard, InspectOutput& out) {
  std::optional<PartitionTotals> totals;
  with_recovered_store(files, shard, out, [&](const PartitionStore& store, const PartitionReport& report) {
    report_files(report.repairs, shard, out);
    for (const FileFinding& index : report.reindexed)
      out.note(path_in(shard, index.path) + ": " + index.text + "; the next start rebuilds it");
    for (const FileFinding& tail : report.discarded)
      out.note(path_in(shard, tail.path) + ": " + tail.text +
               "; this is what the next start would do, unless a write is in progress");
    for (const PartitionId partition : store.partitions()) {
      const std::shared_ptr<const SegmentList> segments = store.segment_files(partition);
      for (const auto& segment : *segments) {
        if (out.enough()) return;
        const std::string path = path_in(shard, segment->log_path());
        if (!out.begin_part(path)) continue;
        out.progress(path);
        report_files(segment->verify(), shard, out);
      }
    }
    verify_relocated(files, shard, out);
    totals = totals_of(store);
  });
  return totals;
}

void locate_in_segments(const SegmentList& segments, const std::string& shard, Offset offset, InspectOutput& out) {
  for (const auto& segment : segments) {
    const auto located = segment->locate(offset);
    if (located.has_value() && !*located) continue;
    const std::string path = path_in(shard, segment->log_path());
    report_segment(segment->info(), path, out);
    if (located.has_error()) return out.finding({.what = located.error().message(), .path = path});
    protocol::RecycledBytes batch;
    const auto read = segment->read({offset, (*located)->batch.end, 1}, batch);
    if (read.has_error())
      return out.finding({.what = read.error().message(), .path = path, .at = (*located)->position});
    const EntryPlace place{.entry = batch, .path = path, .at = (*located)->position, .header_bytes = 0};
    tell_batch_header(place, out);
    return tell_record(place, batch, offset, out);
  }
  out.finding({.what = "no segment holds offset " + std::to_string(offset.value)});
}

void locate_in_partitions(FileSystem& files, const std::string& shard, const WhereInspection& options,
                          InspectOutput& out) {
  if (locate_relocated(files, shard, options, out)) return;
  const std::string label = protocol::printable(options.topic) + "-" + std::to_string(options.partition.value);
  const std::string offset = std::to_string(options.offset.value);
  with_recovered_store(files, shard, out, [&](const PartitionStore& store, const PartitionReport& /*report*/) {
    for (const PartitionId partition : store.partitions()) {
      PartitionView view = store.view(partition);
      if (view.name != options.topic || view.queue != options.partition) continue;
      if (store.find(kRelocationTopicId, QueueId{0})) apply_postponed_trim(files, shard, view, out);
      report_partition(view, label, out);
      if (options.offset < view.start) return out.finding({.what = "offset " + offset + " is below the log start"});
      if (options.offset >= view.end) return out.finding({.what = "offset " + offset + " is not written yet"});
      return locate_in_segments(*store.segment_files(partition), shard, options.offset, out);
    }
    out.finding({.what = "the catalog has no partition " + label});
  });
}

void rebuild_partitions(FileSystem& files, InspectOutput& out) {
  out.note("reading all segments to rebuild their indexes");
  PartitionReport report;
  const auto store =
      PartitionStore::open(files, {.rebuild = true, .may_lose_segments = is_not_relocation_catalog}, report);
  if (store.has_error()) return report_open_error(store.error(), report, "", out);
  for (const auto* const list : {&report.lost, &report.discarded})
    for (const FileFinding& finding : *list) out.note(finding.path + ": " + finding.text);
  if (const auto closed = (*store)->close(); closed.has_error()) out.finding({.what = closed.error().message()});
  out.row(totals_row(out.format(), "reindexed", totals_of(**store), out.summary().findings));
}

}  // namespace braid::storage
