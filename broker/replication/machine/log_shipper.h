#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "broker/replication/machine/catch_up_throttle.h"
#include "broker/replication/machine/replica_table.h"

namespace braid::broker {

/// Sends the logs of this broker's leaders to their followers. A follower that has the whole log gets each batch as it
/// is appended. The others take turns at catch-up, which has one chunk in flight for each peer and CatchUpClass.
class LogShipper {
 public:
  explicit LogShipper(ReplicatorContext& context) : context_(context) {}

  /// A new leader's log is readable once `position` is written.
  void epoch_started(storage::LogPosition position) { note_append(position); }
  /// Begins to send at `from`, or with a reset if that is outside the log.
  void start(TrackedReplica& replica, FollowerProgress& follower, storage::Offset from);
  /// Continues with a paused follower if its disk has space again, or all its records have been deleted.
  void resume(TrackedReplica& replica, FollowerProgress& follower);
  void appended(TrackedReplica& replica, const ReplicaBatch& batch, storage::LogPosition position);
  void read_finished(std::uint64_t read_id, std::span<const CatchUpBatches> results);
  void chunk_acknowledged(BrokerId peer, CatchUpClass traffic);
  void disconnected(BrokerId peer);
  /// Starts the reads that are due, and returns when the next one is.
  protocol::Instant flush();

 private:
  struct Transfer {
    CatchUpRange range;
    std::uint32_t session = 0;
  };
  struct Channel {
    enum class Stage : std::uint8_t { kIdle, kPlanned, kReading, kSent };

    Stage stage = Stage::kIdle;
    std::deque<Transfer> queue;
    std::vector<Transfer> chunk;
    std::vector<storage::LogPosition> readable_at;  // the chunk's ranges are written when the logs are
    std::uint64_t read_id = 0;
    std::size_t buffered_bytes = 0;
    protocol::Instant retry_at;
  };
  using ChannelId = std::pair<BrokerId, CatchUpClass>;
  using Recipient = std::pair<TrackedReplica*, FollowerProgress*>;

  void note_append(storage::LogPosition position);
  /// Returns nulls if the transfer's session has ended.
  Recipient find_recipient(BrokerId peer, const Transfer& transfer);
  bool is_full(BrokerId peer) const { return context_.brokers.status(peer).disk_full; }
  bool must_pause(const TrackedReplica& replica, const FollowerProgress& follower) const;
  /// Makes the follower live if it was sent the whole log, and queues it otherwise.
  void proceed(TrackedReplica& replica, FollowerProgress& follower);
  void plan_chunk(BrokerId peer, Channel& channel);
  void read_chunk(CatchUpClass traffic, Channel& channel);
  void send_chunk(const ChannelId& id, Channel& channel, std::span<const CatchUpBatches> results);
  /// Returns the size of the batches that it sent.
  std::size_t send_range(const TrackedReplica& replica, FollowerProgress& follower, const CatchUpRange& range,
                         const CatchUpBatches& read);
  /// Replaces send_range() for a full follower, which can free a log that ends below the log start.
  std::size_t send_log_start(const TrackedReplica& replica, FollowerProgress& follower);
  void send_reset(const TrackedReplica& replica, FollowerProgress& follower, storage::EpochStart next);
  void send_epochs(const TrackedReplica& replica, FollowerProgress& follower, const ReplicaLogView& log,
                   storage::Offset up_to);
  void send_advance(const TrackedReplica& replica, FollowerProgress& follower, storage::EpochStart next);
  void send_batch(const TrackedReplica& replica, FollowerProgress& follower, ReplicaBatch batch);

  ReplicatorContext& context_;
  std::map<ChannelId, Channel> channels_;
  CatchUpThrottle throttle_;
  std::vector<storage::LogPosition> appended_;  // by log number
  std::uint64_t last_read_id_ = 0;
};

}  // namespace braid::broker
