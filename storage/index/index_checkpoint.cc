#include "storage/index/index_checkpoint.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"
#include "storage/index/limits.h"

namespace braid::storage {
namespace {

constexpr std::int64_t kIndexCheckpointMagic = 0x4252'4958'0000'0002;  // "BRIX", format version 2
constexpr std::int64_t kNotIndexed = -1;
/// In a change, the log start of a partition or the end offset in an IndexFile that is no longer listed.
constexpr Offset kUnlisted{-1};

class IndexCheckpointEncoder {
 public:
  Bytes encode(const IndexCheckpoint& checkpoint) && {
    put({kIndexCheckpointMagic, checkpoint.last_queue_id, std::ssize(checkpoint.partitions)});
    for (const auto& [id, partition] : checkpoint.partitions) {
      put_id(id);
      put_partition(*partition);
    }
    put({std::ssize(checkpoint.files)});
    for (const IndexFileInfo& file : checkpoint.files) {
      put({file.created_ms, file.next_entry, std::ssize(file.ends)});
      for (const auto& [id, end] : file.ends) {
        put_id(id);
        put({end.value});
      }
    }
    const std::uint32_t crc = protocol::crc32c(bytes_);
    grow(sizeof crc).u32(crc);
    return std::move(bytes_);
  }

 private:
  protocol::Writer grow(std::size_t count) {
    bytes_.resize(bytes_.size() + count);
    return protocol::Writer(MutableBytes(bytes_).last(count));
  }
  void put(std::initializer_list<std::int64_t> values) {
    for (const std::int64_t value : values) grow(sizeof value).i64(value);
  }
  void put_id(const IndexedId& id) {
    grow(id.topic.bytes.size()).uuid(id.topic);
    put({id.queue.value});
  }
  void put_partition(const IndexedPartition& partition) {
    put({partition.start.value, partition.epoch.value, partition.keys_end.value_or(Offset{kNotIndexed}).value,
         std::ssize(partition.tag_header)});
    grow(partition.tag_header.size()).bytes(protocol::as_bytes(partition.tag_header));
    if (const auto& checksums = partition.checksums) {
      put({checksums->covered.begin.value, checksums->covered.end.value, std::ssize(checksums->pages)});
      for (const std::uint64_t page : checksums->pages) grow(sizeof page).u64(page);
    } else {
      put({kNotIndexed});
    }
    put({std::ssize(partition.queues)});
    for (const TagQueue& queue : partition.queues) {
      put({queue.hash, queue.id, queue.end.value, queue.entry_count, queue.first_file, std::ssize(queue.file_ends)});
      for (const Offset end : queue.file_ends) put({end.value});
    }
  }

  Bytes bytes_;
};

/// Reads a count and calls `item` so many times, or until the input ends.
template <class Item>
void decode_list(protocol::Reader& in, const Item& item) {
  for (std::int64_t left = in.i64(); left > 0 && in.ok(); --left) item();
}

IndexedId decode_indexed_id(protocol::Reader& in) { return {in.uuid(), QueueId{static_cast<std::int32_t>(in.i64())}}; }

IndexedPartition decode_indexed_partition(protocol::Reader& in) {
  IndexedPartition partition{Offset{in.i64()}, LeaderEpoch{static_cast<std::int32_t>(in.i64())}};
  if (const std::int64_t end = in.i64(); end != kNotIndexed) partition.keys_end = Offset{end};
  partition.tag_header = protocol::as_text(in.bytes(in.u64()));
  if (const std::int64_t begin = in.i64(); begin != kNotIndexed) {
    partition.checksums = TagChecksums{{Offset{begin}, Offset{in.i64()}}};
    decode_list(in, [&] { partition.checksums->pages.push_back(in.u64()); });
  }
  decode_list(in, [&] {
    TagQueue queue{in.i64(), in.i64(), Offset{in.i64()}, in.i64(), in.i64()};
    decode_list(in, [&] { queue.file_ends.push_back(Offset{in.i64()}); });
    partition.queues.push_back(std::move(queue));
  });
  return partition;
}

/// Decodes the checkpoint or change with which `bytes` begin, and sets its base_bytes.
Result<IndexCheckpoint> decode_index_checkpoint(ByteView bytes) {
  protocol::Reader in(bytes);
  if (in.i64() != kIndexCheckpointMagic) return make_error_code(StorageErrc::corrupt);
  IndexCheckpoint checkpoint{in.i64()};
  decode_list(in, [&] {
    const IndexedId id = decode_indexed_id(in);
    checkpoint.partitions[id] = std::make_shared<const IndexedPartition>(decode_indexed_partition(in));
  });
  decode_list(in, [&] {
    IndexFileInfo file{in.i64(), static_cast<std::int32_t>(in.i64())};
    decode_list(in, [&] {
      const IndexedId id = decode_indexed_id(in);
      file.ends[id] = Offset{in.i64()};
    });
    checkpoint.files.push_back(std::move(file));
  });
  const std::uint32_t crc = protocol::crc32c(bytes.first(bytes.size() - in.remaining()));
  if (in.u32() != crc || !in.ok()) return make_error_code(StorageErrc::corrupt);
  checkpoint.base_bytes = bytes.size() - in.remaining();
  return checkpoint;
}

/// The entries of `after` that `before` lacks or has with another value, and `unlisted` for the keys that are gone.
template <class Value>
std::map<IndexedId, Value> changed_entries(const std::map<IndexedId, Value>& before,
                                           const std::map<IndexedId, Value>& after, const Value& unlisted) {
  std::map<IndexedId, Value> changed;
  auto old = before.begin();
  for (const auto& [id, value] : after) {
    for (; old != before.end() && old->first < id; ++old) changed.emplace(old->first, unlisted);
    const bool is_known = old != before.end() && old->first == id;
    if (!is_known || old->second != value) changed.emplace(id, value);
    if (is_known) ++old;
  }
  for (; old != before.end(); ++old) changed.emplace(old->first, unlisted);
  return changed;
}

IndexCheckpoint checkpoint_change(const IndexCheckpoint& before, const IndexCheckpoint& after) {
  const auto unlisted = std::make_shared<const IndexedPartition>(IndexedPartition{.start = kUnlisted});
  IndexCheckpoint change{after.last_queue_id, changed_entries(before.partitions, after.partitions, unlisted)};
  for (const IndexFileInfo& file : after.files) {
    const auto old = std::ranges::find(before.files, file.created_ms, &IndexFileInfo::created_ms);
    change.files.push_back({file.created_ms, file.next_entry,
                            old == before.files.end() ? file.ends : changed_entries(old->ends, file.ends, kUnlisted)});
  }
  return change;
}

void apply_checkpoint_change(IndexCheckpoint change, IndexCheckpoint& checkpoint) {
  checkpoint.last_queue_id = change.last_queue_id;
  for (const auto& [id, partition] : change.partitions) {
    checkpoint.partitions[id] = partition;
    if (partition->start == kUnlisted) checkpoint.partitions.erase(id);
  }
  for (IndexFileInfo& file : change.files) {
    const auto old = std::ranges::find(checkpoint.files, file.created_ms, &IndexFileInfo::created_ms);
    if (old == checkpoint.files.end()) continue;
    for (const auto& [id, end] : std::exchange(file.ends, std::move(old->ends))) {
      file.ends[id] = end;
      if (end == kUnlisted) file.ends.erase(id);
    }
  }
  checkpoint.files = std::move(change.files);
}

/// Empty if the file should be replaced instead.
Bytes change_to_append(const IndexCheckpoint& previous, const IndexCheckpoint& checkpoint) {
  if (previous.file_bytes == 0 || previous.base_bytes < kIndexCheckpointAppendBytesMin) return {};
  Bytes change = IndexCheckpointEncoder().encode(checkpoint_change(previous, checkpoint));
  if (previous.file_bytes + change.size() > std::min(previous.base_bytes / 2 * 3, kIndexCheckpointBytesMax)) return {};
  return change;
}

}  // namespace

OffsetSpan IndexedPartition::ends() const {
  OffsetSpan span{Offset{INT64_MAX}, start};
  const auto include = [&](Offset end) { span = {std::min(span.begin, end), std::max(span.end, end)}; };
  if (keys_end) include(*keys_end);
  if (checksums) include(checksums->covered.end);
  for (const TagQueue& queue : queues) include(queue.end);
  return span;
}

void IndexedPartition::expire(Offset offset) {
  start = offset;
  if (keys_end) keys_end = std::max(*keys_end, start);
  if (checksums) checksums->expire(start);
  for (TagQueue& queue : queues) queue.expire(start);
}

Result<IndexCheckpoint> load_index_checkpoint(FileSystem& files) {
  const auto file = files.open(kIndexCheckpointPath, {});
  if (file.has_error() && is_missing(file.error())) return IndexCheckpoint{};
  if (file.has_error()) return file.error();
  TRY(const std::uint64_t size, (*file)->size());
  if (size > kIndexCheckpointBytesMax) return make_error_code(StorageErrc::corrupt);
  Bytes bytes(size);
  TRY_DO((*file)->read(0, bytes));
  TRY(IndexCheckpoint checkpoint, decode_index_checkpoint(bytes));
  for (ByteView rest = ByteView(bytes).subspan(checkpoint.base_bytes); !rest.empty();) {
    Result<IndexCheckpoint> change = decode_index_checkpoint(rest);
    if (change.has_error()) return checkpoint;  // a crash has torn it
    rest = rest.subspan(change->base_bytes);
    apply_checkpoint_change(*std::move(change), checkpoint);
  }
  checkpoint.file_bytes = size;
  return checkpoint;
}

Result<void> store_index_checkpoint(FileSystem& files, IndexCheckpoint& checkpoint, const IndexCheckpoint* previous) {
  const Bytes change = previous != nullptr ? change_to_append(*previous, checkpoint) : Bytes();
  if (previous != nullptr && !change.empty()) {
    checkpoint.base_bytes = previous->base_bytes;
    checkpoint.file_bytes = previous->file_bytes + change.size();
    TRY(const auto file, files.open(kIndexCheckpointPath, {.mode = OpenMode::kWrite}));
    TRY_DO(file->write(previous->file_bytes, change));
    return file->sync();
  }
  const Bytes bytes = IndexCheckpointEncoder().encode(checkpoint);
  checkpoint.base_bytes = checkpoint.file_bytes = bytes.size();
  return replace_whole_file(files, kIndexCheckpointPath, bytes);
}

}  // namespace braid::storage
