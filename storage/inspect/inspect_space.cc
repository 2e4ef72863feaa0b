#include "storage/inspect/inspect_space.h"

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/deadlines/log_deadlines.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/survey/space_report.h"
#include "storage/files/number_file.h"
#include "storage/inspect/inspect_directory.h"
#include "storage/inspect/json_row.h"
#include "storage/inspect/log_source.h"
#include "storage/inspect/read_only_files.h"
#include "storage/inspect/shard_snapshot.h"
#include "storage/layout/offline_store.h"

namespace braid::storage {
namespace {

constexpr std::size_t kSpaceColumnWidth = 15;
constexpr std::size_t kPinningTopicsShown = 3;

Result<void> measure_offline(RelocatingStore& store, PartitionId partition, const Span& span) {
  std::int64_t dead_bytes = span.bytes;
  for (Offset next = span.begin; next < span.end;) {
    TRY(const ReadBatches read, OfflineStore(store).read(partition, next, kCleanerReadBytesMax));
    for (const ByteView batch : read.batches) {
      if (next < span.end) dead_bytes -= std::ssize(batch);
      next = Offset{protocol::RecordBatch(batch).next_offset()};
    }
  }
  store.measured(partition, {span.begin, dead_bytes});
  return protocol::ok();
}

SpaceReport load_space(RelocatingStore& store, InspectOutput& out) {
  std::vector<SharedFile> files = store.layout().shared_files();
  for (SharedFile& file : files) {
    const Result<SharedFile> loaded = file.active ? file : store.layout().load(file);
    if (loaded.has_error()) out.note(log_file_path(file.position) + ": " + loaded.error().message());
    if (loaded.has_value()) file = *loaded;
  }
  Survey survey;
  for (const PartitionId id : store.layout().store().partitions()) {
    SurveyedPartition partition{
        .id = id, .topic_name = std::string(store.view(id).name), .entry = store.table().entry(id)};
    out.progress(partition.name());
    for (const Span& span : store.table().spans(id)) {
      if (span.dead_bytes) continue;
      if (const auto measured = measure_offline(store, id, span); measured.has_error())
        out.note("the live bytes of " + partition.name() + " are an upper bound: " + measured.error().message());
    }
    partition.spans = store.table().spans(id);
    survey.push_back(std::move(partition));
  }
  SpaceReport report = report_space(survey, files);
  add_topics_of_files(survey, report);
  return report;
}

/// A file, or the segments of a topic, with bytes of records that are no longer served.
struct Erasure {
  std::string path;
  std::int64_t deadline_ms = 0;
  std::int64_t overdue_bytes = 0;
  std::string topic = {};  // instead of the path and the deadline
};

/// The deadlines are those of the cleaner's last round. A freed file that has been reused is not listed.
std::vector<Erasure> load_erasures(FileSystem& files, const std::string& shard, const RelocatingStore& store,
                                   const SpaceReport& report, protocol::WallTime now, InspectOutput& out) {
  const std::string path = path_in(shard, kLogDeadlinesPath);
  const Result<Bytes> numbers = load_number_file(files, path);
  const Result<LogDeadlines> deadlines = numbers.has_value() ? LogDeadlines::decode(*numbers) : numbers.error();
  std::vector<Erasure> erasures;
  if (deadlines.has_error()) {
    out.note("overdue bytes are unknown: " + path + ": " + deadlines.error().message());
    return erasures;
  }
  for (const auto& [position, deadline_ms] : deadlines->by_file()) {
    const bool is_overdue = deadlines->is_overdue(position, now.milliseconds);
    if (const auto use = report.files.find(position); use != report.files.end()) {
      const std::int64_t dead_bytes = std::max<std::int64_t>(use->second.dead_bytes(), 1);
      erasures.push_back({log_file_path(position), deadline_ms, is_overdue ? dead_bytes : 0});
      continue;
    }
    for (const std::string& freed : {log_file_path(position), pooled_file_path(position)}) {
      const auto file = files.open(path_in(shard, freed), {});
      const Result<std::uint64_t> size = file.has_value() ? (*file)->size() : file.error();
      if (size.has_value()) erasures.push_back({freed, deadline_ms, is_overdue ? static_cast<std::int64_t>(*size) : 0});
    }
  }
  // The file may be outdated, for example because an earlier release has run since.
  const std::map<TopicId, std::int64_t>& overdue = deadlines->overdue_segment_bytes();
  std::map<TopicId, Erasure> by_topic;
  for (const PartitionId id : store.partitions()) {
    const PartitionView view = store.view(id);
    if (!overdue.contains(view.topic)) continue;
    Erasure& erasure = by_topic.try_emplace(view.topic, Erasure{"", 0, 0, std::string(view.name)}).first->second;
    for (const Span& span : store.table().spans(id))
      if (!span.log_file) erasure.overdue_bytes += span.dead_bytes.value_or(span.bytes);
    erasure.overdue_bytes = std::min(erasure.overdue_bytes, overdue.at(view.topic));
  }
  for (const auto& [topic, erasure] : by_topic)
    if (erasure.overdue_bytes > 0) erasures.push_back(erasure);
  return erasures;
}

std::string space_columns(std::initializer_list<std::string> cells, const std::string& last) {
  std::string line;
  for (const std::string& cell : cells)
    line.append(std::max(kSpaceColumnWidth, cell.size() + 1) - cell.size(), ' ').append(cell);
  return line + "  " + last;
}

std::string pinning_topics(const SpaceReport::LogFile& use) {
  std::vector<std::pair<std::int64_t, std::string>> largest;
  largest.reserve(use.topics.size());
  for (const auto& [name, bytes] : use.topics) largest.emplace_back(bytes, name);
  std::ranges::sort(largest, std::greater{});
  std::string text;
  for (std::size_t i = 0; i < std::min(largest.size(), kPinningTopicsShown); ++i)
    text += (i == 0 ? ", pinned by " : ", ") + largest[i].second + " (" + std::to_string(largest[i].first) + ")";
  if (largest.size() > kPinningTopicsShown)
    text += " and " + std::to_string(largest.size() - kPinningTopicsShown) + " more";
  return text;
}

void print_space_text(const SpaceReport& report, InspectOutput& out) {
  using std::to_string;
  out.heading(space_columns({"live bytes", "relocated", "dead", "pinned"}, "topic"));
  for (const auto& [name, use] : report.topics)
    out.row(space_columns({to_string(use.live_bytes), to_string(use.relocated_bytes), to_string(use.dead_bytes),
                           to_string(use.pinned_bytes)},
                          name));
  if (report.files.empty()) return;
  out.heading("");
  out.heading(space_columns({"live bytes", "dead"}, "file"));
  for (const auto& [position, use] : report.files)
    out.row(space_columns({to_string(use.live_bytes), to_string(use.dead_bytes())},
                          log_file_path(position) + (use.file.active ? ", active" : pinning_topics(use))));
}

void print_space_json(const SpaceReport& report, const std::string& shard, InspectOutput& out) {
  for (const auto& [name, use] : report.topics) {
    JsonRow row;
    row.text("kind", "topic");
    row.text("topic", name);
    row.number("live_bytes", use.live_bytes);
    row.number("relocated_bytes", use.relocated_bytes);
    row.number("dead_bytes", use.dead_bytes);
    row.number("pinned_bytes", use.pinned_bytes);
    out.row(row.line());
  }
  for (const auto& [position, use] : report.files) {
    JsonRow topics;
    for (const auto& [name, bytes] : use.topics) topics.number(name, bytes);
    JsonRow row;
    row.text("kind", "file");
    row.text("file", path_in(shard, log_file_path(position)));
    row.flag("active", use.file.active);
    row.number("live_bytes", use.live_bytes);
    row.number("dead_bytes", use.dead_bytes());
    row.member("topics").raw(topics.line());
    out.row(row.line());
  }
}

void print_erasures(const std::vector<Erasure>& erasures, const std::string& shard, protocol::WallTime now,
                    InspectOutput& out) {
  if (out.format() != InspectFormat::kJson && !erasures.empty()) {
    out.heading("");
    out.heading(space_columns({"erase in (s)", "overdue bytes"}, "file"));
  }
  for (const Erasure& erasure : erasures) {
    if (out.format() == InspectFormat::kJson) {
      JsonRow row;
      row.text("kind", "erasure");
      if (erasure.topic.empty()) {
        row.text("file", path_in(shard, erasure.path));
        row.number("deadline_ms", erasure.deadline_ms);
      } else {
        row.text("segments_of", erasure.topic);
      }
      row.number("overdue_bytes", erasure.overdue_bytes);
      out.row(row.line());
    } else if (!erasure.topic.empty()) {
      out.row(space_columns({"", std::to_string(erasure.overdue_bytes)}, "segments of " + erasure.topic));
    } else {
      const std::int64_t left_seconds = erasure.deadline_ms / 1000 - now.milliseconds / 1000;
      out.row(space_columns({std::to_string(left_seconds), std::to_string(erasure.overdue_bytes)}, erasure.path));
    }
  }
}

void list_space(FileSystem& files, std::string_view path, protocol::WallTime now, InspectOutput& out) {
  const auto place = find_place(files, path, out);
  if (!place) return;
  const auto snapshot = ShardSnapshot::open(files, place->shard);
  if (snapshot.has_error()) {
    out.finding({.what = snapshot.error().message(), .path = place->shard});
    return;
  }
  const SpaceReport report = load_space((*snapshot)->store(), out);
  const std::vector<Erasure> erasures = load_erasures(files, place->shard, (*snapshot)->store(), report, now, out);
  if (out.format() == InspectFormat::kJson) {
    print_space_json(report, place->shard, out);
  } else {
    print_space_text(report, out);
  }
  print_erasures(erasures, place->shard, now, out);
}

}  // namespace

InspectSummary inspect_space(FileSystem& files, std::string_view path, InspectFormat format, protocol::WallTime now,
                             InspectSink& sink) {
  return inspect_directory(files, path, format, sink,
                           [&](FileSystem& view, InspectOutput& out) { list_space(view, path, now, out); });
}

}  // namespace braid::storage
