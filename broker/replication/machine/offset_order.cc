#include "broker/replication/machine/offset_order.h"

#include "broker/cluster/model/partition_state.h"
#include "broker/replication/machine/ports.h"
#include "broker/replication/machine/tracked_replica.h"
#include "broker/replication/protocol/safety_rules.h"
#include "protocol/base/check.h"
#include "storage/types.h"

namespace braid::broker {

void check_leader_order(const TrackedReplica& replica, storage::Offset previous_high_watermark) {
  using protocol::check;
  const TrackedReplica::Term& term = replica.term;
  const ReplicaWatermarks& marks = replica.watermarks;
  check(marks.low_watermark <= term.start, "the low watermark is at most the leader's log start");
  check(term.start <= term.end, "a leader's log start is at most its log end");
  check(term.epoch_start <= term.end, "a leader's epoch starts within its log");
  check(term.durable_end <= term.end, "a leader's durable end is at most its log end");
  check(marks.purge_limit <= marks.fully_replicated, "a leader purges only what every replica holds");
  check(marks.fully_replicated <= marks.high_watermark, "the fully replicated offset is at most the high watermark");
  check(marks.high_watermark <= term.end, "a leader's high watermark is at most its log end");
  check(marks.high_watermark >= previous_high_watermark, "a leader's high watermark never decreases");

  // A high watermark that was inherited from an earlier epoch may be above every acknowledgement of this one.
  const bool has_advanced = marks.high_watermark > previous_high_watermark;
  if (has_advanced) check(marks.high_watermark <= replica.acknowledged_end(), "the leader holds what it commits");
  const bool needs_isr = has_advanced && replica.state.mode != ReplicationMode::kMajority;
  for (const FollowerProgress& follower : term.followers) {
    check(follower.sent_end <= term.end, "a leader sends nothing beyond its log end");
    check(follower.acked_end <= term.end, "an acknowledged offset is at most the leader's log end");
    if (needs_isr && counts_as_in_sync(replica.state, replica.proposal.isr, follower.broker))
      check(marks.high_watermark <= follower.acked_end, "every in-sync replica has acknowledged what is committed");
  }
}

void check_follower_order(const TrackedReplica& replica) {
  using protocol::check;
  const TrackedReplica::Term& term = replica.term;
  const ReplicaWatermarks& marks = replica.watermarks;
  check(term.durable_end <= term.end, "a follower's durable end is at most its log end");
  check(marks.purge_limit <= marks.fully_replicated, "a follower purges only what every replica holds");
  check(marks.fully_replicated <= term.end, "the fully replicated offset is at most a follower's log end");

  // Until the follower may acknowledge, `term.end` can be unset or describe a copy instead of the log.
  if (!term.synced) return;
  check(term.copy != TrackedReplica::Copy::kReceiving, "a follower acknowledges nothing of an incomplete copy");
  check(term.log_epoch == replica.epoch(), "a follower adopts the leader's epoch before it acknowledges");
  check(term.leader_start <= term.end, "a follower accepts only a log start within its log");
  check(marks.high_watermark <= term.end, "a follower's high watermark is at most its log end");
}

}  // namespace braid::broker
