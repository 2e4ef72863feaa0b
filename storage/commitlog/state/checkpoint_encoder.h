#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "protocol/base/bytes.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/types.h"

namespace braid::storage {

/// In place of a file's slice count: the CRC of a slice map follows.
inline constexpr std::uint32_t kSealedFileMark = UINT32_MAX;
inline constexpr std::size_t kCheckpointRunBytes = 4 + 8 + 4 + 8 + 8;

/// What the queues of a shard hold in memory.
struct WaitingQueues {
  std::size_t bytes = 0;
  std::size_t count = 0;  // of the queues that hold anything
};

/// Encodes the payload of a checkpoint in pieces, so that the lane can go on between them. The payload describes the
/// state at the encoder's construction, provided that preserve() is called before an entry changes a partition.
class CheckpointEncoder {
 public:
  /// The state must outlive this object.
  explicit CheckpointEncoder(const ShardState& state);

  /// Encodes the partition now, unless that has been done.
  void preserve(const ShardPartition& partition);
  /// Returns about `bytes` of the payload. The last piece also has the slices of the unsealed files.
  protocol::Bytes next_piece(std::size_t bytes);
  bool is_done() const { return is_done_; }
  /// Of the partitions that have been encoded.
  WaitingQueues waiting_queues() const { return waiting_; }

 private:
  struct Preserved {
    protocol::Bytes bytes;
    std::vector<Slice> unsealed;
    bool is_compact = false;
  };
  struct FileSlices {
    std::uint32_t count = 0;
    protocol::Bytes bytes;
  };

  void append_partition(const ShardPartition& partition, protocol::Bytes& to);
  /// Adds what the sections after the partitions say about the next one, and counts it.
  template <class Slices>
  void list_partition(const Slices& unsealed, bool is_compact);
  void append_sections(protocol::Bytes& to) const;

  const ShardState& state_;
  const std::map<LogPosition, std::uint32_t> sealed_;
  const LogPosition unsealed_from_;
  const std::uint32_t partition_count_;
  const PartitionId last_;  // later partitions were created after the checkpoint's position
  const protocol::Bytes removals_;
  PartitionId next_ = {};
  std::uint32_t encoded_count_ = 0;
  std::map<PartitionId, Preserved> preserved_;
  std::map<LogPosition, FileSlices> files_;
  std::vector<std::uint32_t> compact_;  // partition numbers
  WaitingQueues waiting_;
  bool is_done_ = false;
};

}  // namespace braid::storage
