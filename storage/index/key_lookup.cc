#include "storage/index/key_lookup.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "protocol/wire/reader.h"
#include "storage/errors.h"
#include "storage/index/index_file.h"
#include "storage/index/limits.h"

namespace braid::storage {
namespace {

Result<IndexFileHeader> read_expected_header(File& file, const IndexFileInfo& info, const IndexGeometry& geometry) {
  TRY(const IndexFileHeader header, read_index_file_header(file, geometry));
  if (header.next_entry < info.next_entry) return make_error_code(StorageErrc::corrupt);
  return header;
}

// RocketMQ stops at the first entry before the time range. Kafka's timestamps are in no order, so this does not.
Result<void> follow_chain(File& file, const IndexFileHeader& header, const IndexGeometry& geometry,
                          const KeyQuery& query, std::int64_t& visits_left, std::vector<RecordAddress>& found) {
  const std::int32_t hash = IndexKeyHasher(query.topic_name)(query.key);
  const std::int32_t slot = hash % geometry.slots;
  std::array<std::byte, kIndexFileEntryBytes> bytes{};
  TRY_DO(file.read(IndexGeometry::slot_position(slot), bytes));
  std::int32_t newer = geometry.entries;
  for (std::int32_t number = protocol::Reader(bytes).i32(); number != 0;) {
    if (number < 0 || number >= newer) return make_error_code(StorageErrc::corrupt);
    if (--visits_left < 0) return make_error_code(StorageErrc::too_large);
    TRY_DO(file.read(geometry.entry_position(number), bytes));
    const IndexFileEntry entry = IndexFileEntry::decode(bytes);
    const auto address = RecordAddress::decode(entry.position);
    if (!address || entry.key_hash % geometry.slots != slot) return make_error_code(StorageErrc::corrupt);
    const bool in_time =
        entry.seconds >= header.seconds_of(query.since) && entry.seconds <= header.seconds_of(query.until);
    if (entry.key_hash == hash && in_time) found.push_back(*address);
    newer = std::exchange(number, entry.previous);
  }
  return protocol::ok();
}

}  // namespace

Candidates KeyMatches::candidates(QueueId queue, OffsetSpan span) const {
  const auto indexed_end = indexed_ends.find(queue);
  if (indexed_end == indexed_ends.end() || indexed_end->second <= span.begin) return Candidates::all(span);
  Candidates found{std::min(span.end, indexed_end->second)};
  auto next = std::ranges::lower_bound(addresses, RecordAddress{queue, span.begin});
  for (; next != addresses.end() && *next < RecordAddress{queue, found.end}; ++next)
    found.add({next->offset, Offset{next->offset.value + 1}});
  return found;
}

Result<KeyMatches> look_up_key(FileSystem& files, const IndexCheckpoint& checkpoint, const KeyQuery& query,
                               const IndexGeometry& geometry) {
  KeyMatches matches;
  for (auto next = checkpoint.partitions.lower_bound({query.topic, QueueId{0}});
       next != checkpoint.partitions.end() && next->first.topic == query.topic; ++next) {
    if (const auto& keys_end = next->second->keys_end)
      matches.indexed_ends[next->first.queue] = std::min(*keys_end, RecordAddress::kOffsetEnd);
  }
  std::int64_t visits_left = kKeyChainEntriesMax;
  for (const IndexFileInfo& info : checkpoint.files) {
    const auto first = info.ends.lower_bound({query.topic, QueueId{0}});
    if (first == info.ends.end() || first->first.topic != query.topic) continue;
    TRY(const auto file, files.open(index_file_path(info.created_ms), {.read_ahead = false}));
    TRY(const IndexFileHeader header, read_expected_header(*file, info, geometry));
    if (header.end_timestamp < query.since) continue;
    TRY_DO(follow_chain(*file, header, geometry, query, visits_left, matches.addresses));
  }
  std::ranges::sort(matches.addresses);
  return matches;
}

Result<void> check_index_files(FileSystem& files, const IndexCheckpoint& checkpoint, const IndexGeometry& geometry) {
  for (const IndexFileInfo& info : checkpoint.files) {
    TRY(const auto file, files.open(index_file_path(info.created_ms), {}));
    TRY_DO(read_expected_header(*file, info, geometry));
  }
  return protocol::ok();
}

}  // namespace braid::storage
