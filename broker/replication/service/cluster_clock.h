#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "broker/cluster/model/cluster_image.h"
#include "broker/replication/protocol/stream_message.h"
#include "storage/clock/age_clock.h"

namespace braid::broker {

/// Makes a gap in time the cluster's instead of one broker's: it compares this broker's AgeClock with the reports of
/// its peers, and ends or takes over waits. Only a peer whose clock agrees with this one is believed, so a wrong clock
/// affects no other broker. See docs/internals/decisions/time.md.
///
/// It has no I/O except the log. Each call takes the broker's clock, advanced to the present.
class ClusterClock {
 public:
  ClusterClock(BrokerId self, const storage::AgeClock& ages) : self_(self), started_at_(ages.instant()) {}

  /// Call it periodically. Returns the report for all peers if one is due. There is none while `is_holding`,
  /// because a directory whose saved clock is lost or not loaded yet may have had any gap.
  std::optional<StreamClock> tick(storage::AgeClock& ages, const ClusterImage& cluster, bool is_holding);
  void receive(storage::AgeClock& ages, const ClusterImage& cluster, BrokerId peer, const StreamClock& report);

 private:
  struct Heard {
    StreamClock report;
    bool agrees = false;
  };

  bool was_absent_alone(const storage::AgeClock& ages, const StreamClock& witness) const;
  void join_peers(storage::AgeClock& ages, const ClusterImage& cluster);

  const BrokerId self_;
  const protocol::Instant started_at_;
  protocol::Instant report_due_;
  std::int64_t agreed_ms_ = INT64_MIN;  // when this clock last had no gap, and agreed with a peer's
  std::map<BrokerId, Heard> heard_;     // while the clock awaits its peers
};

}  // namespace braid::broker
