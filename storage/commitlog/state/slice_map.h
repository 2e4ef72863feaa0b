#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/env/file_system.h"

namespace braid::storage {

// A slice map lists what each partition has in one complete log file. It is written once, and checkpoints refer to it
// by its CRC. The format is in docs/internals/formats/checkpoint.md.

inline constexpr std::size_t kEncodedSliceBytes = 8 + 4 + 8 + 8 + 8;
void encode_slice(const Slice& slice, protocol::Writer& out);
Slice decode_slice(LogPosition file, protocol::Reader& in);

struct MappedSlice {
  TopicId topic;
  QueueId queue;
  Slice slice;
};

std::string slice_map_path(LogPosition file);
protocol::Bytes encode_slice_map(const ShardState& state, LogPosition file);
/// Writes the map and makes it durable.
Result<void> store_slice_map(FileSystem& files, LogPosition file, ByteView bytes);
/// Fails if the map is unreadable or has another CRC. A map that was deleted together with its log file is empty.
Result<std::vector<MappedSlice>> load_slice_map(FileSystem& files, LogPosition file, std::uint32_t crc);
/// Deletes the maps that a crash left behind after their log files were deleted, the digests that are not in use, and
/// an unfinished checkpoint.
Result<void> remove_orphaned_slice_maps(FileSystem& files, const ShardState& state);

}  // namespace braid::storage
