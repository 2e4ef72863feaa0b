#include "broker/replication/machine/offset_order.h"

#include <gtest/gtest.h>

#include <vector>

#include "broker/replication/machine/tracked_replica.h"
#include "storage/types.h"

namespace braid::broker::offset_order_test {

using storage::Offset;

constexpr Offset kPreviousHighWatermark{5};
constexpr Offset kBeyondEnd{11};

struct Violation {
  const char* message;
  void (*apply)(TrackedReplica&);
};

/// Returns a replica with the log [2, 10) that is valid both as a leader and as a follower.
TrackedReplica ordered_replica() {
  TrackedReplica replica;
  replica.state.isr = {1, 2};
  replica.state.leader_epoch = 3;
  replica.term.synced = true;
  replica.term.log_epoch = replica.epoch();
  replica.term.start = Offset{2};
  replica.term.durable_end = Offset{8};
  replica.term.end = Offset{10};
  replica.term.followers.push_back({.broker = 2, .sent_end = Offset{10}, .acked_end = Offset{6}});
  replica.watermarks = {Offset{6}, Offset{4}, Offset{2}, Offset{4}};
  return replica;
}

TEST(OffsetOrder, ALeaderAbortsOnEachViolation) {
  const std::vector<Violation> violations{
      {"low watermark", [](TrackedReplica& each) { each.watermarks.low_watermark = Offset{3}; }},
      {"log start is at most", [](TrackedReplica& each) { each.term.start = kBeyondEnd; }},
      {"epoch starts", [](TrackedReplica& each) { each.term.epoch_start = kBeyondEnd; }},
      {"durable end", [](TrackedReplica& each) { each.term.durable_end = kBeyondEnd; }},
      {"purges", [](TrackedReplica& each) { each.watermarks.purge_limit = Offset{5}; }},
      {"fully replicated", [](TrackedReplica& each) { each.watermarks.fully_replicated = Offset{7}; }},
      {"high watermark is at most", [](TrackedReplica& each) { each.watermarks.high_watermark = kBeyondEnd; }},
      {"never decreases", [](TrackedReplica& each) { each.watermarks.high_watermark = Offset{4}; }},
      {"holds what it commits", [](TrackedReplica& each) { each.term.synced = false; }},
      {"sends nothing", [](TrackedReplica& each) { each.term.followers[0].sent_end = kBeyondEnd; }},
      {"an acknowledged offset", [](TrackedReplica& each) { each.term.followers[0].acked_end = kBeyondEnd; }},
      {"every in-sync replica", [](TrackedReplica& each) { each.term.followers[0].acked_end = Offset{5}; }}};
  check_leader_order(ordered_replica(), kPreviousHighWatermark);
  for (const Violation& violation : violations) {
    TrackedReplica replica = ordered_replica();
    violation.apply(replica);
    EXPECT_DEATH(check_leader_order(replica, kPreviousHighWatermark), violation.message);
  }
}

TEST(OffsetOrder, AFollowerAbortsOnEachViolation) {
  const std::vector<Violation> violations{
      {"durable end", [](TrackedReplica& each) { each.term.durable_end = kBeyondEnd; }},
      {"purges", [](TrackedReplica& each) { each.watermarks.purge_limit = Offset{5}; }},
      {"fully replicated", [](TrackedReplica& each) { each.watermarks.fully_replicated = kBeyondEnd; }},
      {"incomplete copy", [](TrackedReplica& each) { each.term.copy = TrackedReplica::Copy::kReceiving; }},
      {"adopts", [](TrackedReplica& each) { ++each.state.leader_epoch; }},
      {"log start within", [](TrackedReplica& each) { each.term.leader_start = kBeyondEnd; }},
      {"high watermark", [](TrackedReplica& each) { each.watermarks.high_watermark = kBeyondEnd; }}};
  check_follower_order(ordered_replica());
  for (const Violation& violation : violations) {
    TrackedReplica replica = ordered_replica();
    violation.apply(replica);
    EXPECT_DEATH(check_follower_order(replica), violation.message);
  }
}

}  // namespace braid::broker::offset_order_test
