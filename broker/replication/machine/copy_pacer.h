#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <vector>

#include "broker/replication/machine/catch_up_throttle.h"
#include "broker/replication/machine/replica_table.h"

namespace braid::broker {

/// Decides when a follower acknowledges a chunk of catch-up traffic, which lets the leader send the next one. Replicas
/// outside the ISR copy only as fast as their log stores the chunks, so the writes that producers wait for find
/// only a short queue. No rate is assumed; follower.replication.throttled.rate adds one.
class CopyPacer {
 public:
  /// The context must outlive this object.
  explicit CopyPacer(ReplicatorContext& context) : context_(context) {}

  /// Whether a copying replica may append. It may not while its log is behind the chunks that were acknowledged.
  bool admits(const TrackedReplica& replica) const;
  /// A copying replica has appended a batch of its leader's current chunk, which ends at `position`.
  void appended(const TrackedReplica& replica, storage::LogPosition position);
  void chunk_ended(BrokerId peer, const StreamChunkEnd& chunk);
  void disconnected(BrokerId peer);
  /// Sends the acknowledgements that are due, and returns when the next one is, unless a log progresses first.
  protocol::Instant flush();

 private:
  /// What one chunk has appended to one log.
  struct Part {
    storage::LogPosition end = {};
    bool fsync = false;
    protocol::Instant received_at = {};
    bool is_alone = false;  // no other part was queued when it arrived
  };
  struct Log {
    std::deque<Part> unfinished;  // bounded, because further chunks wait or are not admitted
    std::size_t requested = 0;    // chunks that recent acknowledgements have asked for, and that have not arrived
    std::size_t window = 1;       // the most of both
    std::chrono::nanoseconds time_alone{0};
    protocol::Instant requested_at = {};
    protocol::Instant copied_at = protocol::Instant::min();
    bool is_behind = false;

    bool is_ready() const { return unfinished.size() + requested < window; }
  };
  struct Unacknowledged {
    BrokerId peer = kNoBroker;
    CatchUpClass traffic = CatchUpClass::kLagging;
    bool is_throttled = false;
    protocol::Instant received_at = {};
    std::vector<std::size_t> logs = {};
  };

  void finish_parts(Log& log) const;
  protocol::Instant due_time(const Unacknowledged& chunk);
  void acknowledge(const Unacknowledged& chunk);

  ReplicatorContext& context_;
  std::map<std::size_t, Log> logs_;                           // by number
  std::map<BrokerId, std::map<std::size_t, Part>> arriving_;  // by peer and log number
  std::vector<Unacknowledged> unacknowledged_;                // oldest first; at most one for each peer and class
  CatchUpThrottle throttle_;
};

}  // namespace braid::broker
