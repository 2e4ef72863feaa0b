#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/env/file_system.h"
#include "storage/types.h"

/// How far everything derived from the log is complete: docs/internals/formats/checkpoint.md.
namespace braid::storage {

struct CheckpointHeader {
  std::uint64_t sequence = 0;
  LogPosition position = {};
  std::int64_t append_time = 0;
  std::uint32_t incarnation = 0;

  bool operator==(const CheckpointHeader&) const = default;
};

/// The whole of a slot: the state as it is, `header` saying up to where. Lane.
protocol::Bytes encode_checkpoint(const CheckpointHeader& header, const protocol::Uuid& store, const ShardState& state);
/// The same from a whole payload of CheckpointEncoder.
protocol::Bytes assemble_checkpoint(const CheckpointHeader& header, const protocol::Uuid& store,
                                    protocol::ByteView payload);

/// What is wrong with a slot, looked for in this order.
enum class CheckpointFault {
  kNone,
  kShort,       // shorter than a header
  kNoMagic,     // no checkpoint
  kHeaderCrc,   // the header is damaged
  kNewer,       // of a version that we don't know
  kForeign,     // of another store
  kCut,         // shorter than its header says
  kPayloadCrc,  // the payload is damaged
};

struct ReadCheckpoint {
  CheckpointFault fault = CheckpointFault::kShort;
  CheckpointHeader header;  // true from kForeign on
};
ReadCheckpoint read_checkpoint(protocol::ByteView slot, const protocol::Uuid& store);

/// Header of a whole, undamaged slot of this store; nullopt for anything else.
std::optional<CheckpointHeader> read_checkpoint_header(protocol::ByteView slot, const protocol::Uuid& store);
/// The state; nullopt when the payload makes no sense though its CRC matches, or a slice map is damaged. Slice maps are
/// read from `files`; without it, the slices of sealed files are left out. With `uses_digests`, the maps that a digest
/// covers are not read, and so not checked either.
std::optional<ShardState> decode_checkpoint(protocol::ByteView slot, const LogGeometry& geometry,
                                            FileSystem* files = nullptr, bool uses_digests = false);

/// What the header of slot 0 or 1 says, kNone though its payload may be damaged: that is not read. nullopt when the
/// slot is missing, empty, unreadable, or larger than kCheckpointBytesMax.
std::optional<ReadCheckpoint> look_at_checkpoint_slot(FileSystem& files, int slot, const protocol::Uuid& store);
/// Slot 0 or 1 as it lies there; empty when it is missing or unreadable, or larger than kCheckpointBytesMax.
protocol::Bytes load_checkpoint_slot(FileSystem& files, int slot);
/// Writes the slot and syncs it. no_space_on_device: the other slot still counts.
Result<void> store_checkpoint(FileSystem& files, int slot, protocol::ByteView bytes);

/// A start deletes this file.
inline constexpr std::string_view kPartialCheckpointPath = "checkpoint/partial";

/// Writes a slot piece by piece. The file has another name meanwhile, so that a crash leaves no damaged slot, but keeps
/// its blocks, so that a full disk still has space for it. One thread at a time.
class PartialCheckpoint {
 public:
  /// The file system must outlive this object.
  PartialCheckpoint(FileSystem& files, int slot) : files_(files), slot_(slot) {}

  Result<void> append(protocol::ByteView piece);
  /// After the last piece. The slot is durable when this returns.
  Result<void> complete(const CheckpointHeader& header, const protocol::Uuid& store);
  /// After an error. Leaves the slot missing.
  Result<void> discard();

 private:
  FileSystem& files_;
  const int slot_;
  std::unique_ptr<File> file_;
  std::uint64_t payload_bytes_ = 0;
  std::uint32_t payload_crc_ = 0;
};

/// Fails with ENOSPC unless the disk has twice the space by which the slot would grow to hold `bytes`. A checkpoint
/// only saves time, so it leaves the other half to the log.
Result<void> check_space_for_checkpoint(FileSystem& files, int slot, std::uint64_t bytes);

/// Both slots, durably.
Result<void> remove_checkpoints(FileSystem& files);

}  // namespace braid::storage
