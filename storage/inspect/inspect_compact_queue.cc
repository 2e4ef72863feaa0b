#include "storage/inspect/inspect_compact_queue.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/consumequeue/compact_file.h"
#include "storage/consumequeue/compact_queue_files.h"
#include "storage/errors.h"
#include "storage/inspect/json_row.h"
#include "storage/inspect/read_only_files.h"

namespace braid::storage {
namespace {

class BatchRows {
 public:
  BatchRows(const QueueInspection& options, InspectOutput& out) : options_(options), out_(out) {
    out_.heading(line({"index", "count", "position", "size", "max_timestamp"}));
  }

  bool wants_more() const { return !out_.enough() && std::cmp_less(out_.summary().rows, options_.rows_max); }

  /// Returns wants_more().
  bool add(const CompactEntry& entry) {
    if (entry.end.value <= options_.first_index || !wants_more()) return wants_more();
    const std::int64_t count = entry.end.value - entry.first.value;
    if (entry.size_bytes == 0) {
      out_.finding({.what = "index " + std::to_string(entry.first.value) + " to " +
                            std::to_string(entry.end.value - 1) + ": the records are lost"});
    } else if (out_.format() == InspectFormat::kJson) {
      JsonRow row;
      row.number("index", entry.first.value);
      row.number("count", count);
      row.number("position", entry.position.value);
      row.number("size", entry.size_bytes);
      row.number("max_timestamp", entry.timestamp_max);
      out_.row(row.line());
    } else {
      out_.row(line({std::to_string(entry.first.value), std::to_string(count), std::to_string(entry.position.value),
                     std::to_string(entry.size_bytes), std::to_string(entry.timestamp_max)}));
    }
    return wants_more();
  }

 private:
  static std::string line(const std::array<std::string, 5>& cells) {
    constexpr std::array<std::size_t, 5> kWidths{12, 12, 21, 12, 21};
    std::string text;
    for (std::size_t i = 0; i < cells.size(); ++i)
      text.append(kWidths[i] - std::min(kWidths[i], cells[i].size()), ' ').append(cells[i]);
    return text;
  }

  const QueueInspection& options_;
  InspectOutput& out_;
};

/// A file does not name its topic, so its seed is the one on which most of its first entries agree.
Result<std::uint32_t> infer_seed(File& file) {
  std::array<std::byte, 256 * kCompactEntryBytes> bytes{};
  TRY(const std::size_t size, file.read(0, bytes));
  std::map<std::uint32_t, int> votes;
  std::uint32_t best = 0;
  for (std::size_t index = 0; index < size / kCompactEntryBytes; ++index) {
    const auto entry = ByteView(bytes).subspan(index * kCompactEntryBytes).first<kCompactEntryBytes>();
    const std::uint32_t seed = implied_seed(entry, static_cast<std::int64_t>(index));
    if (const int count = ++votes[seed]; count > votes[best]) best = seed;
  }
  return best;
}

Result<void> list_compact_file(FileSystem& files, const std::string& path, Offset begin, BatchRows& rows,
                               InspectOutput& out) {
  constexpr auto kBytes = std::int64_t{kCompactEntryBytes};
  TRY(const std::unique_ptr<File> opened, files.open(path, {.mode = OpenMode::kRead}));
  TRY(const std::uint64_t size_bytes, opened->size());
  TRY(const std::uint32_t seed, infer_seed(*opened));
  CompactFile file(*opened, {begin, seed}, size_bytes);
  if (const std::int64_t rest = static_cast<std::int64_t>(size_bytes) - file.entry_count() * kBytes; rest > 0)
    out.finding(
        {.what = "the file ends with a partial entry", .path = path, .at = file.entry_count() * kBytes, .bytes = rest});
  for (std::int64_t index = 0; index < file.entry_count() && rows.wants_more(); ++index) {
    TRY(const std::optional<CompactEntry> entry, file.load(index));
    if (entry) {
      rows.add(*entry);
    } else {
      out.finding({.what = "invalid entry", .path = path, .at = index * kBytes, .bytes = kBytes});
    }
  }
  return protocol::ok();
}

}  // namespace

bool list_compact_files(FileSystem& files, std::string_view path, const QueueInspection& options, InspectOutput& out) {
  std::map<Offset, std::string> paths;
  if (const auto begin = parse_compact_file_name(path.substr(path.find_last_of('/') + 1))) {
    paths.emplace(*begin, path);
  } else if (const auto entries = files.list(path); entries.has_value()) {
    for (const DirectoryEntry& entry : *entries)
      if (const auto first = parse_compact_file_name(entry.name)) paths.emplace(*first, path_in(path, entry.name));
  }
  if (paths.empty()) return false;
  BatchRows rows(options, out);
  for (const auto& [begin, file] : paths) {
    if (!rows.wants_more() || begin.value + kCompactFileOffsets <= options.first_index) continue;
    if (const auto listed = list_compact_file(files, file, begin, rows, out); listed.has_error())
      out.finding({.what = listed.error().message(), .path = file});
  }
  return true;
}

void list_compact_partition(FileSystem& files, const std::string& queues, const ShardPartition& partition,
                            const QueueInspection& options, InspectOutput& out) {
  const ConsumeQueue& queue = partition.queue;
  const QueueName name = partition.identity->queue_name();
  OpenFiles open_files(files, 1);
  CompactQueueFiles compact(files, open_files, queues);
  BatchRows rows(options, out);
  Offset at = std::max(queue.begin(), Offset{options.first_index});
  while (at < queue.written_end() && rows.wants_more()) {
    const Offset end = std::min(queue.written_end(), Offset{compact_file_begin(at).value + kCompactFileOffsets});
    const auto listed = compact.for_each(name, at, end, [&](const CompactEntry& entry) {
      at = entry.end;
      return rows.add(entry);
    });
    if (listed.has_error()) {
      const bool is_corrupt = listed.error() == make_error_code(StorageErrc::corrupt);
      out.finding({.what = "index " + std::to_string(at.value) + " to " + std::to_string(end.value - 1) + ": " +
                           (is_corrupt ? "the entries are missing or corrupt" : listed.error().message()),
                   .path = compact.path(name, at)});
    }
    at = end;
  }
  while (at < queue.end() && rows.wants_more()) {
    const auto [run, end] = *queue.find(at);
    rows.add({0, at, end, run.position, run.size_bytes, run.timestamp_max});
    at = end;
  }
}

}  // namespace braid::storage
