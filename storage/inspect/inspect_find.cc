#include "storage/inspect/inspect_find.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "protocol/records/record_scanner.h"
#include "storage/errors.h"
#include "storage/index/key_lookup.h"
#include "storage/inspect/entry_text.h"
#include "storage/inspect/inspect_directory.h"
#include "storage/inspect/read_only_files.h"
#include "storage/inspect/record_rows.h"
#include "storage/inspect/stored_topic.h"

namespace braid::storage {
namespace {

constexpr std::size_t kFindReadBytes = 1 << 20;

class KeySearch {
 public:
  KeySearch(const FindOptions& options, InspectOutput& out) : options_(options), out_(out) {}

  void use_index(FileSystem& shard, const TopicId& topic) {
    auto found = look_up(shard, topic);
    if (found.has_value()) {
      matches_ = *std::move(found);
      if (!matches_.indexed())
        out_.note("this directory has no key index of the topic (see index.enable); scanning all records");
    } else if (found.error() == make_error_code(StorageErrc::too_large)) {
      out_.note("the key has too many index entries; scanning all records");
    } else {
      out_.note("cannot use the key index (" + found.error().message() + "); scanning all records");
    }
  }

  /// Returns false if the output is complete.
  bool search(const ReadablePartition& partition) {
    OffsetSpan span = partition.offsets;
    if (partition.queue == options_.from_partition) span.begin = std::max(span.begin, options_.from_offset);
    const auto visit = [&](const protocol::RecordBatch& batch) {
      return print_matches(partition.queue, span.begin, batch);
    };
    for (Offset next = span.begin; next < span.end && !complete_;) {
      const Candidates candidates = matches_.candidates(partition.queue, {next, span.end});
      const auto read = [&](std::size_t i) {
        return partition.read({candidates.ranges[i].begin, candidates.ranges[i].end, kFindReadBytes});
      };
      const auto visited = visit_candidates(candidates, read, visit, next);
      const std::string place =
          options_.topic + "-" + number(partition.queue.value) + " at offset " + number(next.value);
      if (visited.has_error()) {
        out_.finding({.what = "cannot read " + place + ": " + visited.error().message() +
                              "; skipping the rest of the partition"});
        break;
      }
      out_.progress(place + " of " + number(span.end.value));
    }
    return !complete_;
  }

 private:
  Result<KeyMatches> look_up(FileSystem& shard, const TopicId& topic) const {
    TRY(const IndexCheckpoint checkpoint, load_index_checkpoint(shard));
    return look_up_key(shard, checkpoint, {topic, options_.topic, options_.key, options_.since, options_.until});
  }

  Result<Visit> print_matches(QueueId queue, Offset from, const protocol::RecordBatch& batch) {
    if (batch.control() || batch.max_timestamp() < options_.since) return Visit::kContinue;
    const auto take = [&](const protocol::Record& record, ByteView /*encoded*/) {
      if (!record.key || protocol::as_text(*record.key) != options_.key || record.offset < from.value) return true;
      if (record.timestamp >= options_.since && record.timestamp <= options_.until) print(queue, record);
      return !complete_;
    };
    TRY_DO(records_.for_each(batch, take));
    return complete_ ? Visit::kStop : Visit::kContinue;
  }

  void print(QueueId queue, const protocol::Record& record) {
    complete_ = out_.summary().rows >= options_.rows_max;
    if (complete_)
      return out_.note("more records match; continue with --from " + number(queue.value) + ":" + number(record.offset));
    out_.row(options_.format == InspectFormat::kJson ? record_json(options_.topic, queue, record).line()
                                                     : record_text(queue, record));
    complete_ = out_.enough();
  }

  const FindOptions& options_;
  InspectOutput& out_;
  KeyMatches matches_;
  protocol::RecordScanner records_;
  bool complete_ = false;
};

void find_records(FileSystem& files, const std::string& path, const FindOptions& options, InspectOutput& out) {
  const std::string below = path_in(path, "shard-0");
  ReadOnlyFiles shard(files, files.list(below).has_value() ? below : path);
  const auto partitions = open_stored_topic(shard, options.topic);
  if (partitions.has_error()) {
    out.finding({.what = "not a readable Braid data directory: " + partitions.error().message(), .path = path});
  } else if (partitions->empty()) {
    out.finding({.what = "topic '" + options.topic + "' does not exist, or is a view; for a view, search its source"});
  } else {
    KeySearch search(options, out);
    if (!options.scan) search.use_index(shard, partitions->front().topic);
    for (const ReadablePartition& partition : *partitions)
      if (partition.queue >= options.from_partition && !search.search(partition)) break;
    if (out.summary().rows == 0) out.note("no record found");
  }
}

}  // namespace

InspectSummary inspect_find(FileSystem& files, const std::string& path, const FindOptions& options, InspectSink& sink) {
  return inspect_directory(files, path, options.format, sink,
                           [&](FileSystem& view, InspectOutput& out) { find_records(view, path, options, out); });
}

}  // namespace braid::storage
