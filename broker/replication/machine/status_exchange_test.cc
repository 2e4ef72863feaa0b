// What a broker concludes from the reports of its peers, in the cases that the simulation does not single out.
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <vector>

#include "broker/replication/machine/metadata_freshness.h"
#include "broker/replication/machine/replicator.h"
#include "broker/replication/testing/replicator_fixture.h"

namespace braid::broker::status_exchange_test {

using namespace std::chrono_literals;
using Fixture = ReplicatorFixture;

constexpr BrokerId kWitness = 3;

TEST(StatusExchange, AnOverdueBrokerIsPresumedDeadOnlyIfAWitnessAgreesAndItIsNotKnownToRun) {
  struct Case {
    const char* name;
    std::optional<StreamStatus> of_witness;
    BrokerId isolated;
    BrokerIds expected;
  };
  const std::vector<Case> cases{
      {"the witness agrees", StreamStatus{.overdue = {Fixture::kPeer}}, kNoBroker, {Fixture::kPeer}},
      {"the witness misses another broker", StreamStatus{.overdue = {4}}, kNoBroker, {}},
      {"no witness", std::nullopt, kNoBroker, {}},
      {"it has registered as isolated", StreamStatus{.overdue = {Fixture::kPeer}}, Fixture::kPeer, {}}};
  for (const Case& each : cases) {
    Fixture broker;
    broker.isolated = each.isolated;
    broker.start(Fixture::kPeer);
    broker.replicator.connected(kWitness, 1);
    for (auto time = 500ms; time <= 4s; time += 500ms) {
      EXPECT_TRUE(!each.of_witness || broker.replicator.receive(kWitness, *each.of_witness));
      broker.wait(500ms);
      if (time == 1s) continue;  // either answer is right
      EXPECT_EQ(broker.replicator.health().presumed_dead, time < 1s ? BrokerIds{} : each.expected)
          << each.name << " after " << time.count() << " ms";
    }
  }
}

TEST(StatusExchange, AReplacedLeaderWithoutEtcdKeepsTheLatestReportUntilItIsFenced) {
  Fixture broker;
  broker.replicator.report_membership({.metadata_version = 8, .lease_may_have_expired = true, .has_peers = true});
  broker.start(Fixture::kSelf);
  broker.deliver(StreamNewEpoch{{{}, 7, 0}, 10, kWitness});
  broker.deliver(StreamNewEpoch{{{}, 6, 0}, 9, Fixture::kPeer});
  EXPECT_EQ(broker.replicator.health().freshness, Freshness::kAmended);
  EXPECT_EQ(broker.replicator.health().report_count, 1U);
  EXPECT_EQ(broker.replicator.reported_leaders().at(0).leader, kWitness);
  broker.deliver(StreamStatus{11, true});
  EXPECT_EQ(broker.replicator.health().freshness, Freshness::kOutdated);
}

TEST(MetadataFreshness, TheGracePeriodBeginsAgainWhenEtcdReturns) {
  const protocol::Instant start{1h};
  MetadataFreshness freshness;
  freshness.report({.metadata_version = 8, .lease_may_have_expired = true});
  freshness.replaced_in(9);
  for (const auto time : {0s, 60s}) freshness.advance(start + time, true, 3s, false);
  freshness.report({.metadata_version = 8});
  freshness.advance(start + 61s, true, 3s, false);
  EXPECT_EQ(freshness.state(), Freshness::kCurrent);
  freshness.advance(start + 63s, true, 3s, false);
  EXPECT_EQ(freshness.state(), Freshness::kOutdated);
}

TEST(MetadataFreshness, ASlowBrokerThatWasReplacedIsOutdatedOnlyMuchLater) {
  const protocol::Instant start{1h};
  MetadataFreshness freshness;
  freshness.report({.metadata_version = 8});
  freshness.replaced_in(9);
  for (const auto time : {0s, 29s, 30s}) {
    freshness.advance(start + time, true, 3s, true);
    EXPECT_EQ(freshness.state(), time < 30s ? Freshness::kAmended : Freshness::kOutdated);
  }
}

TEST(StallWatch, AStallIsSharedOnlyWhileThePeerReportsOneToo) {
  struct Case {
    const char* name;
    StreamMessage heartbeat;
    std::chrono::milliseconds alone_after;
  };
  const auto with_fsync = [](std::int32_t wait_ms, std::int32_t age_ms) {
    return StreamStatus{.latencies = {.fsync_ms = wait_ms, .fsync_age_ms = age_ms}};
  };
  const std::vector<Case> cases{{"the peer is stalled", with_fsync(2000, 60'000), 1min},
                                {"its first fsync is stalled", with_fsync(2000, -1), 1min},
                                {"it completes fsyncs", with_fsync(5, 5), 500ms},
                                {"it is slow, but completes fsyncs", with_fsync(2000, 1000), 3500ms},
                                {"it is idle, and does not probe", StreamStatus{}, 2500ms},
                                {"it sends no status", StreamHeartbeat{}, 500ms}};
  for (const Case& each : cases) {
    Fixture broker;
    broker.start(Fixture::kSelf);
    std::chrono::milliseconds stall{0};
    while (stall < 1min && !broker.replicator.health().stalls_alone) {
      broker.deliver(each.heartbeat);
      broker.replicator.report_stall(stall += 500ms);
      broker.wait(500ms);
      broker.deliver(each.heartbeat);
    }
    EXPECT_EQ(stall, each.alone_after) << each.name;
  }
}

TEST(StallWatch, AnIdleBrokerProbesItsDiskOnlyWhileAPeerIsStalled) {
  Fixture broker;
  broker.start(Fixture::kPeer);
  broker.wait(2s);
  EXPECT_EQ(broker.probes, 0);
  const StreamStatus stalled{.latencies = {.fsync_ms = 600}};
  for (int heartbeat = 0; heartbeat < 4; ++heartbeat) {
    broker.deliver(stalled);
    broker.wait(500ms);
  }
  EXPECT_EQ(broker.probes, 1);
  EXPECT_EQ(std::get<StreamStatus>(broker.sent.back()).latencies.fsync_ms, 2000);
  broker.replicator.probe_finished();
  broker.deliver(StreamStatus{});
  broker.wait(2s);
  EXPECT_EQ(broker.probes, 1);
}

}  // namespace braid::broker::status_exchange_test
