#include "storage/consumequeue/compact_queue_files.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/consumequeue/compact_file.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

/// Encodes [first, end) as the entries from `index` on. Runs that differ only in their tags become one entry.
protocol::Bytes encode_compact_runs(const QueueWrite& units, Offset first, Offset end, const CompactFileId& file,
                                    std::int64_t index) {
  protocol::Bytes bytes;
  auto run = std::prev(std::ranges::upper_bound(units.runs, first, {}, &QueueRun::first));
  for (Offset at = first; at < end; ++index) {
    const QueueRun& batch = *run;
    while (run != units.runs.end() && run->position == batch.position) ++run;
    const Offset batch_end = run == units.runs.end() ? end : std::min(end, run->first);
    bytes.resize(bytes.size() + kCompactEntryBytes);
    encode({index, at, batch_end, batch.position, batch.size_bytes, batch.timestamp_max}, file,
           MutableBytes(bytes).last<kCompactEntryBytes>());
    at = batch_end;
  }
  return bytes;
}

}  // namespace

std::string CompactQueueFiles::directory(const QueueName& name) const {
  return directory_ + "/" + std::string(name.topic) + "/" + std::to_string(name.queue.value) +
         std::string(kCompactDirectorySuffix);
}

std::string CompactQueueFiles::path(const QueueName& name, Offset offset) const {
  return directory(name) + "/" + compact_file_name(offset) + std::string(name.is_staged ? kStagedSuffix : "");
}

Result<void> CompactQueueFiles::write(const QueueName& name, const QueueWrite& units) {
  for (Offset first = units.first; first < units.end;) {
    const Offset end = std::min(units.end, Offset{compact_file_begin(first).value + kCompactFileOffsets});
    TRY_DO(write_in_one_file(name, units, first, end));
    first = end;
  }
  return protocol::ok();
}

protocol::Bytes CompactQueueFiles::encode_file(const QueueName& name, const QueueWrite& units) {
  return encode_compact_runs(units, units.first, units.end, compact_file_id(name.topic_id, name.queue, units.first), 0);
}

Result<void> CompactQueueFiles::write_in_one_file(const QueueName& name, const QueueWrite& units, Offset first,
                                                  Offset end) {
  const std::string file_path = path(name, first);
  auto opened = files_.open(file_path, {.mode = OpenMode::kCreate});
  if (opened.has_error() && is_missing(opened.error())) {
    TRY_DO(files_.make_directory(directory(name)));
    opened = files_.open(file_path, {.mode = OpenMode::kCreate});
  }
  TRY(const std::unique_ptr<File> file, std::move(opened));
  open_files_.forget(file_path);  // readers may hold a predecessor that was deleted from outside
  const CompactFileId id = compact_file_id(name.topic_id, name.queue, first);
  TRY(const std::uint64_t size_bytes, file->size());
  std::int64_t kept = 0;
  if (first > id.begin && !units.begins_queue) {
    TRY(kept, CompactFile(*file, id, size_bytes).count_below(first, first));
  }
  const std::uint64_t at = static_cast<std::uint64_t>(kept) * kCompactEntryBytes;
  if (size_bytes > at) TRY_DO(file->truncate(at));
  return file->write(at, encode_compact_runs(units, first, end, id, kept));
}

Result<void> CompactQueueFiles::for_each(const QueueName& name, Offset from, Offset end, const Visitor& visit) {
  while (from < end) {
    TRY(from, visit_one_file(name, from, end, visit));
  }
  return protocol::ok();
}

Result<Offset> CompactQueueFiles::visit_one_file(const QueueName& name, Offset from, Offset end, const Visitor& visit) {
  const auto opened = open_files_.open_to_read(path(name, from));
  if (opened.has_error()) return is_missing(opened.error()) ? make_error_code(StorageErrc::corrupt) : opened.error();
  const CompactFileId id = compact_file_id(name.topic_id, name.queue, from);
  const Offset stop = std::min(end, id.end());
  TRY(const std::uint64_t size_bytes, (*opened)->size());
  CompactFile file(**opened, id, size_bytes);
  TRY(const std::int64_t preceding, file.count_below(Offset{from.value + 1}, stop));
  TRY(std::optional<CompactEntry> entry, file.load(preceding - 1));
  while (from < stop) {
    if (!entry || entry->first > from || entry->end <= from) return make_error_code(StorageErrc::corrupt);
    TRY(const std::optional<CompactEntry> next, file.load(entry->index + 1));
    // A write may begin inside the entry before it, and then overrides the rest of that entry.
    if (next && next->first > from) entry->end = std::min(entry->end, next->first);
    entry->first = from;
    from = entry->end = std::min(entry->end, stop);
    if (!visit(*entry)) return end;
    entry = next;
  }
  return stop;
}

Result<void> CompactQueueFiles::commit_staged(const QueueName& name) {
  const std::string prefix = directory(name) + "/";
  TRY(const std::vector<DirectoryEntry> entries, files_.list(directory(name)));
  for (const DirectoryEntry& entry : entries) {
    const std::string_view current = without_staged_suffix(entry.name);
    if (current == entry.name || !parse_compact_file_name(current)) continue;
    TRY_DO(files_.rename(prefix + entry.name, prefix + std::string(current)));
    open_files_.forget(prefix + std::string(current));
  }
  return protocol::ok();
}

Result<void> CompactQueueFiles::trim(const QueueName& name, Offset begin) {
  const auto entries = files_.list(directory(name));
  if (entries.has_error()) return is_missing(entries.error()) ? protocol::ok() : entries.error();
  for (const DirectoryEntry& entry : *entries) {
    const std::optional<Offset> file_begin = parse_compact_file_name(without_staged_suffix(entry.name));
    if (!file_begin || file_begin->value + kCompactFileOffsets > begin.value) continue;
    const std::string file_path = directory(name) + "/" + entry.name;
    TRY_DO(files_.remove_file(file_path));
    open_files_.forget(file_path);
  }
  return protocol::ok();
}

}  // namespace braid::storage
