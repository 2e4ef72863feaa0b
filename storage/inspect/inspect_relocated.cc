#include "storage/inspect/inspect_relocated.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "protocol/base/printable.h"
#include "protocol/records/body_stream.h"
#include "protocol/records/record_batch.h"
#include "storage/files/store_lock.h"
#include "storage/inspect/inspect_partitions.h"
#include "storage/inspect/shard_snapshot.h"

namespace braid::storage {
namespace {

/// Null if nothing has ever been relocated, or after a finding.
std::unique_ptr<ShardSnapshot> open_if_relocated(FileSystem& files, const std::string& shard, InspectOutput& out) {
  const std::string directory = path_in(shard, kRelocatedDirectory);
  if (const auto listed = files.list(directory); listed.has_error() && is_missing(listed.error())) return nullptr;
  auto snapshot = ShardSnapshot::open(files, shard);
  if (snapshot.has_value()) return *std::move(snapshot);
  out.finding(
      {.what = "cannot load the catalog of relocated segments: " + snapshot.error().message(), .path = directory});
  return nullptr;
}

/// By stem.
std::map<std::string, SegmentInfo> list_relocated(FileSystem& files, const std::string& shard, InspectOutput& out) {
  std::map<std::string, SegmentInfo> segments;
  const std::unique_ptr<ShardSnapshot> snapshot = open_if_relocated(files, shard, out);
  if (snapshot == nullptr) return segments;
  for (const PartitionId partition : snapshot->store().partitions()) {
    const RelocationEntry entry = snapshot->store().table().entry(partition);
    for (const RelocatedSegment& segment : entry.segments) segments[relocated_stem(entry.key, segment)] = segment.info;
  }
  return segments;
}

/// False also if the batch is unreadable, which the caller goes on to report.
bool is_compacted_away(const SegmentList& segments, Offset offset) {
  const auto read = read_segments(segments, {offset, Offset{offset.value + 1}, 1});
  if (read.has_error() || read->batches.empty()) return read.has_value();
  const protocol::RecordBatch batch(read->batches.front());
  if (batch.codec_bits() > protocol::kCodecLast) return false;
  protocol::Decompressor decompressor;
  decompressor.start(batch.codec(), batch.body(), INT32_MAX);
  protocol::BodyStream body(decompressor);
  for (std::int32_t index = 0; index < batch.record_count(); ++index) {
    const auto record = protocol::read_record(body);
    if (record.has_error() || batch.base_offset() + record->offset_delta == offset.value) return false;
  }
  return true;
}

}  // namespace

void verify_relocated(FileSystem& files, const std::string& shard, InspectOutput& out) {
  const std::map<std::string, SegmentInfo> segments = list_relocated(files, shard, out);
  if (segments.empty()) return;
  FileCache cache(files, 1, OpenMode::kRead);
  // A busy cleaner replaces segments during every pass, so later passes leave out those that it has written meanwhile.
  const bool is_first_list = out.begin_part(path_in(shard, kRelocatedDirectory));
  for (const auto& [stem, info] : segments) {
    const std::string path = path_in(shard, stem);
    if (!(is_first_list || out.is_suspect(path)) || !out.begin_part(path)) continue;
    out.progress(path);
    for (const FileFinding& finding : Segment(cache, path, info).verify())
      out.finding({.what = finding.text, .path = finding.path});
  }
  out.note("checked " + std::to_string(segments.size()) + " relocated segments");
}

bool locate_relocated(FileSystem& files, const std::string& shard, const WhereInspection& options, InspectOutput& out) {
  const std::unique_ptr<ShardSnapshot> snapshot = open_if_relocated(files, shard, out);
  if (snapshot == nullptr) return false;
  RelocatingStore& store = snapshot->store();
  for (const PartitionId partition : store.partitions()) {
    if (store.view(partition).name != options.topic || store.view(partition).queue != options.partition) continue;
    const RelocationEntry entry = store.table().entry(partition);
    if (entry.segments.empty()) return false;
    if (options.offset >= entry.boundary) {
      out.note("offsets " + std::to_string(entry.start.value) + " to " + std::to_string(entry.boundary.value - 1) +
               " are in relocated segments; the log start shown is that of the remaining records");
      return false;
    }
    report_partition(store.view(partition),
                     protocol::printable(options.topic) + "-" + std::to_string(options.partition.value), out);
    SegmentList segments;
    for (const RelocatedSegment& segment : entry.segments)
      segments.push_back(
          std::make_shared<Segment>(store.relocated_files().cache(), relocated_stem(entry.key, segment), segment.info));
    const std::string offset = "offset " + std::to_string(options.offset.value);
    if (options.offset < entry.start) {
      out.finding({.what = offset + " is below the log start"});
    } else if (is_compacted_away(segments, options.offset)) {
      out.finding({.what = offset + " has been removed by compaction"});
    } else {
      locate_in_segments(segments, shard, options.offset, out);
    }
    return true;
  }
  return false;
}

void reindex_relocated(FileSystem& files, InspectOutput& out) {
  if (files.list(kRelocatedDirectory).has_error()) return;
  const auto lock = lock_store(files);
  if (lock.has_error()) return out.finding({.what = lock.error().message()});
  FileCache cache(files, 1);
  for (const auto& [stem, info] : list_relocated(files, "", out)) {
    out.progress(stem);
    Segment segment(cache, stem, info);
    Result<void> rebuilt = segment.reindex();
    if (rebuilt.has_value()) rebuilt = segment.sync();
    if (rebuilt.has_error()) out.finding({.what = rebuilt.error().message(), .path = segment.log_path()});
  }
}

}  // namespace braid::storage
