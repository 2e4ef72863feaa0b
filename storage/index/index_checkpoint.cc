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
  return checkpoint;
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
  return decode_index_checkpoint(bytes);
}

Result<void> store_index_checkpoint(FileSystem& files, const IndexCheckpoint& checkpoint) {
  return replace_whole_file(files, kIndexCheckpointPath, IndexCheckpointEncoder().encode(checkpoint));
}

}  // namespace braid::storage
