#include "storage/index/tag_queue.h"

#include <algorithm>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/aligned_buffer.h"
#include "storage/env/io_scheduler.h"
#include "storage/errors.h"
#include "storage/index/limits.h"
#include "storage/index/record_tag.h"

namespace braid::storage {
namespace {

constexpr std::size_t kTagEntryBytes = 16;
constexpr std::size_t kTagEntryCrcAt = 12;

/// The seed makes an entry invalid at any other place.
std::uint32_t tag_entry_crc(const TagQueue& queue, std::int64_t number, ByteView entry) {
  return protocol::crc32c(entry.first(kTagEntryCrcAt), static_cast<std::uint32_t>(queue.id + number));
}

std::uint64_t tag_entry_position(std::int64_t number) {
  return static_cast<std::uint64_t>(number % kTagQueueFileEntries) * kTagEntryBytes;
}

/// Reads the entries [first, end) of one file.
Result<std::vector<OffsetSpan>> read_tag_entries(File& file, const TagQueue& queue, std::int64_t first,
                                                 std::int64_t end) {
  Bytes bytes(static_cast<std::size_t>(end - first) * kTagEntryBytes);
  TRY_DO(file.read(tag_entry_position(first), bytes));
  std::vector<OffsetSpan> entries;
  for (std::int64_t number = first; number < end; ++number) {
    const ByteView entry = ByteView(bytes).subspan(entries.size() * kTagEntryBytes);
    protocol::Reader in(entry);
    const std::int64_t begin = in.i64();
    const std::int32_t count = in.i32();
    if (count <= 0 || in.u32() != tag_entry_crc(queue, number, entry)) return make_error_code(StorageErrc::corrupt);
    entries.push_back({Offset{begin}, Offset{protocol::add_delta(begin, count)}});
  }
  return entries;
}

/// Some of the entries that end after `from`, starting with the first. None only if there is none.
Result<std::vector<OffsetSpan>> read_tag_queue(FileSystem& files, const TagQueue& queue, Offset from) {
  const auto index = std::ranges::upper_bound(queue.file_ends, from) - queue.file_ends.begin();
  if (index == std::ssize(queue.file_ends)) return std::vector<OffsetSpan>{};
  TRY(const auto file, files.open(queue.path(static_cast<std::size_t>(index)), {}));
  std::int64_t low = (queue.first_file + index) * kTagQueueFileEntries;
  const std::int64_t end = std::min(low + kTagQueueFileEntries, queue.entry_count);
  for (std::int64_t high = end - 1; low < high;) {
    const std::int64_t middle = low + (high - low) / 2;
    TRY(const auto probed, read_tag_entries(*file, queue, middle, middle + 1));
    if (probed.front().end > from) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  if (low >= end) return make_error_code(StorageErrc::corrupt);
  return read_tag_entries(*file, queue, low, std::min(end, low + std::int64_t{kCandidateRangesMax}));
}

/// Appends entries that fit into the current file.
Result<void> write_tag_entries(FileSystem& files, TagQueue& queue, std::span<const OffsetSpan> entries) {
  if (queue.entry_count % kTagQueueFileEntries == 0) queue.file_ends.emplace_back();
  queue.file_ends.back() = entries.back().end;
  const std::uint64_t position = tag_entry_position(queue.entry_count);
  Bytes bytes(entries.size() * kTagEntryBytes);
  protocol::Writer out(bytes);
  for (const OffsetSpan& entry : entries) {
    const ByteView encoded = ByteView(bytes).subspan(out.position());
    out.i64(entry.begin.value);
    out.i32(static_cast<std::int32_t>(entry.size()));
    out.u32(tag_entry_crc(queue, queue.entry_count++, encoded));
  }
  TRY(const auto file, files.open(queue.path(queue.file_ends.size() - 1), {.mode = OpenMode::kCreate}));
  if (bytes.size() >= kDirectAlignmentBytes) return file->write(position, bytes);
  const UnpacedIo unpaced("small appends share a page, which the next index checkpoint writes under a permit");
  return file->write(position, bytes);
}

}  // namespace

std::string TagQueue::path(std::size_t index) const {
  return std::string(kTagQueueDirectory) + "/" + std::to_string(id) + "-" +
         std::to_string(first_file + static_cast<std::int64_t>(index));
}

Result<void> TagQueue::append(FileSystem& files, Offset first, std::span<const std::int64_t> hashes,
                              std::set<std::string>& written) {
  std::vector<OffsetSpan> entries;
  for (; end.value - first.value < std::ssize(hashes); ++end.value) {
    const std::int64_t found = hashes[static_cast<std::size_t>(end.value - first.value)];
    if (found != hash && found != kControlTagHash) continue;
    if (entries.empty() || entries.back().end != end) entries.push_back({end, end});
    ++entries.back().end.value;
  }
  for (std::span<const OffsetSpan> rest = entries; !rest.empty();) {
    const auto space = static_cast<std::size_t>(kTagQueueFileEntries - entry_count % kTagQueueFileEntries);
    const std::size_t count = std::min(rest.size(), space);
    TRY_DO(write_tag_entries(files, *this, rest.first(count)));
    written.insert(path(file_ends.size() - 1));
    rest = rest.subspan(count);
  }
  return protocol::ok();
}

void TagQueue::expire(Offset start) {
  end = std::max(end, start);
  const auto live = std::ranges::upper_bound(file_ends, start);
  first_file += live - file_ends.begin();
  file_ends.erase(file_ends.begin(), live);
  entry_count = std::max(entry_count, first_file * kTagQueueFileEntries);
}

Result<Candidates> find_in_tag_queues(FileSystem& files, std::span<const TagQueue> queues, OffsetSpan span) {
  std::vector<OffsetSpan> merged;
  for (const TagQueue& queue : queues) {
    TRY(const auto entries, read_tag_queue(files, queue, span.begin));
    const bool has_more = !entries.empty() && entries.back().end < queue.file_ends.back();
    span.end = std::min(span.end, has_more ? entries.back().end : queue.end);
    merged.insert(merged.end(), entries.begin(), entries.end());
  }
  std::ranges::sort(merged, {}, &OffsetSpan::begin);
  Candidates found{span.end};
  for (const OffsetSpan& entry : merged) found.add(entry.within(span));
  return found;
}

}  // namespace braid::storage
