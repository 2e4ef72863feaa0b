#include "tools/rebalance/plan/planner.h"

#include <gtest/gtest.h>

#include <cmath>
#include <cstdio>
#include <ctime>
#include <set>

#include "storage/testing/random_seed.h"
#include "tools/rebalance/plan/health.h"
#include "tools/rebalance/testing/example_cluster.h"

namespace braid::rebalance {
namespace {

using Numbers = std::vector<std::int64_t>;

/// The everyday seeds are fixed, because some properties are statistical.
void for_seeds(std::uint64_t count, const std::function<void(ExampleCluster&)>& test) {
  const std::uint64_t total = storage::test_scale(count, count * 20);
  for (std::uint64_t seed = 1; seed <= total && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    ExampleCluster example(seed);
    test(example);
  }
}

Numbers column(const ClusterState& state, std::int64_t BrokerUsage::* member, const BrokerIds& excluded = {}) {
  Numbers numbers;
  for (const auto& [id, usage] : broker_usage(state))
    if (!has(excluded, id)) numbers.push_back(usage.*member);
  return numbers;
}

std::int64_t spread(const Numbers& numbers) { return std::ranges::max(numbers) - std::ranges::min(numbers); }

std::int64_t sum(const Numbers& numbers) {
  std::int64_t total = 0;
  for (const std::int64_t each : numbers) total += each;
  return total;
}

/// The least that must leave the bins for them to differ by at most 1.
std::int64_t least_moved(Numbers numbers) {
  std::ranges::sort(numbers, std::greater());
  const std::int64_t total = sum(numbers);
  const std::int64_t bins = std::ssize(numbers);
  std::int64_t moved = 0;
  std::int64_t index = 0;
  for (const std::int64_t each : numbers)
    moved += std::max<std::int64_t>(each - total / bins - (index++ < total % bins), 0);
  return moved;
}

Numbers directory_counts(const ClusterState& state, BrokerId id) {
  const std::vector<DirectoryState>& directories = state.brokers.at(id).directories;
  Numbers counts(directories.size());
  for (const auto& [name, topic] : state.topics) {
    for (const PartitionState& partition : topic.partitions)
      for (std::size_t i = 0; i < directories.size(); ++i)
        if (const StoredReplica* stored = partition.stored_on(id))
          counts[i] += stored->directory == directories[i].path;
  }
  return counts;
}

std::size_t rack_count(const ClusterState& state, const BrokerIds& ids) {
  std::set<std::string> racks;
  for (const BrokerId id : ids) racks.insert(state.brokers.at(id).rack);
  return racks.size();
}

/// What holds for every plan.
void expect_valid(const ClusterState& state, const Plan& plan) {
  std::map<std::pair<BrokerId, std::string>, std::int64_t> received;
  for (const Move& move : plan.moves) {
    SCOPED_TRACE(move.partition.text());
    EXPECT_EQ(std::set(move.to.begin(), move.to.end()).size(), move.to.size());
    for (const BrokerId id : move.to)
      EXPECT_TRUE(move.from == move.to || (!state.brokers.at(id).is_cordoned() && state.brokers.at(id).registered));
    for (const BrokerId id : move.receivers()) {
      ASSERT_TRUE(state.brokers.at(id).alive);
      const auto named = std::ranges::find(move.directories, id, &DirectoryMove::broker);
      if (named == move.directories.end() && state.brokers.at(id).directories.size() > 1) continue;
      const std::string path = named == move.directories.end() ? "/d0" : named->to;
      const DirectoryState& directory = *state.brokers.at(id).find_directory(path);
      EXPECT_TRUE(directory.online && !directory.cordoned);
      const std::int64_t bytes = received[{id, path}] += move.partition_bytes;
      EXPECT_LE(bytes, directory.usable_bytes);
    }
  }
}

Plan run(ExampleCluster& example, const Outcome<Plan>& plan) {
  if (plan.has_error()) {
    ADD_FAILURE() << plan.error().message;
    return {};
  }
  expect_valid(example.state, *plan);
  example.apply(*plan);
  return *plan;
}

/// Also checks that a second plan is empty.
Plan balance(ExampleCluster& example) {
  Plan plan = run(example, plan_balance(example.state));
  EXPECT_EQ(plan_balance(example.state)->moves.size(), 0);
  return plan;
}

std::string refusal(const Outcome<Plan>& plan) { return plan.has_error() ? plan.error().message : "no refusal"; }

bool mentions(const std::vector<std::string>& sentences, std::string_view text) {
  return std::ranges::any_of(sentences, [&](const std::string& each) { return each.find(text) != std::string::npos; });
}

std::int64_t skewed_size(ExampleCluster& example) {
  return example.between(0, 4) == 0 ? 0 : std::llround(std::pow(1.01, example.between(0, 600))) * kMebibyte;
}

TEST(Balance, EqualPartitionsEndWithinOneWithTheFewestMoves) {
  for_seeds(40, [](ExampleCluster& example) {
    const int brokers = example.between(3, 7);
    const std::int64_t bytes = example.between(0, 2) * kMebibyte;
    example.add_brokers(brokers);
    const int factor = example.between(1, 3);
    // This bound is exact only for one topic. topic_leveling_test.cc has that for several.
    for (int part = 0; part < 3; ++part)
      example.add_topic("a", example.between(1, 30), factor, bytes, example.between(0, 1) == 1);
    example.add_brokers(example.between(0, 3));
    const std::int64_t least = least_moved(column(example.state, &BrokerUsage::replicas));
    std::int64_t moved = 0;
    for (const Move& move : balance(example).moves) moved += std::ssize(move.receivers());
    EXPECT_EQ(moved, least);
    EXPECT_LE(spread(column(example.state, &BrokerUsage::replicas)), 1);
    EXPECT_LE(spread(column(example.state, &BrokerUsage::leaders)), 1);
  });
}

TEST(Balance, NearlyEqualPartitionsWithMixedFactorsEndWithinOneAcrossRacks) {
  for_seeds(40, [](ExampleCluster& example) {
    example.add_brokers(3 * example.between(1, 2), 3);
    const auto size = [&] { return example.between(1000, 1080) * kMebibyte; };
    for (const char* name : {"a", "b", "c"})
      example.add_topic(name, example.between(10, 40), example.between(1, 3), size);
    example.add_brokers(3, 3);
    const std::int64_t least = least_moved(column(example.state, &BrokerUsage::bytes));
    const Plan plan = balance(example);
    for (const Move& move : plan.moves) EXPECT_EQ(rack_count(example.state, move.to), move.to.size());
    EXPECT_LE(plan.copied_bytes(), least * 12 / 10);
    EXPECT_LE(spread(column(example.state, &BrokerUsage::replicas)), 1);
  });
}

TEST(Balance, UnequalPartitionsEvenOutBytesAndCountsAtLittleCost) {
  for_seeds(15, [](ExampleCluster& example) {
    example.add_brokers(example.between(3, 5), 1, example.between(1, 3));
    for (const char* name : {"a", "b", "c"})
      example.add_topic(name, 150, example.between(1, 3), [&] { return skewed_size(example); });
    balance(example);
    example.add_brokers(example.between(1, 2), 1, 2);
    const std::int64_t least = least_moved(column(example.state, &BrokerUsage::bytes));
    EXPECT_LE(balance(example).copied_bytes(), least * 12 / 10);
    const Numbers bytes = column(example.state, &BrokerUsage::bytes);
    EXPECT_LE(spread(bytes), sum(bytes) / std::ssize(bytes) * 15 / 100);
    EXPECT_LE(spread(column(example.state, &BrokerUsage::replicas)), 1);
  });
}

TEST(Balance, ReplicasLeaveTheFullestDirectoriesSoFewMoveBetweenDirectories) {
  std::int64_t least = 0;
  std::int64_t copied = 0;
  for_seeds(10, [&](ExampleCluster& example) {
    example.add_brokers(5, 1, 3);
    for (const char* name : {"a", "b", "c"}) example.add_topic(name, 150, 1, [&] { return skewed_size(example); });
    run(example, plan_balance(example.state));
    example.add_brokers(1);
    least += least_moved(column(example.state, &BrokerUsage::bytes));
    copied += balance(example).copied_bytes();
  });
  EXPECT_LE(copied, least * 11 / 10);
}

TEST(Balance, AnyClusterGetsAValidPlanAndThenAnEmptyOne) {
  for_seeds(100, [](ExampleCluster& example) {
    const int brokers = example.between(4, 9);
    for (int i = 0; i < brokers; ++i) example.add_broker(std::to_string(example.between(0, 2)), example.between(1, 3));
    for (const char* name : {"a", "b", "__consumer_offsets"})
      example.add_topic(
          name, example.between(1, 25), example.between(1, 4), [&] { return skewed_size(example); }, true);
    example.state.topics["__consumer_offsets"].internal = true;
    example.add_broker(std::to_string(example.between(0, 3)), 2);
    example.state.brokers[example.between(1, brokers)].directories.back().cordoned = true;
    if (example.between(0, 2) == 0) example.stop_broker(example.between(1, brokers));
    for (const Move& move : balance(example).moves) {
      EXPECT_EQ(move.to.size(), move.from.size());
      EXPECT_GE(rack_count(example.state, move.to), rack_count(example.state, move.from));
      EXPECT_TRUE(move.partition.topic != "__consumer_offsets" || move.directories.empty());
    }
  });
}

TEST(Balance, RacksComeBeforeEvenCounts) {
  ExampleCluster example;
  example.add_brokers(3);
  example.add_topic("a", 30, 2, kMebibyte);
  example.add_broker("other");
  balance(example);
  EXPECT_EQ(column(example.state, &BrokerUsage::replicas), (Numbers{10, 10, 10, 30}));
  EXPECT_LE(spread(column(example.state, &BrokerUsage::leaders)), 1);
}

TEST(Balance, AReplicaThatCannotMoveDirectlyIsReplacedAlongAChain) {
  ExampleCluster example;
  for (const char* rack : {"a", "b", "b", "c"}) example.add_broker(rack);
  for (const BrokerIds& replicas : {BrokerIds{1, 2}, {1, 2}, {1, 2}, {4}, {4}, {4}, {1, 3}})
    example.add_partition("a", replicas, kMebibyte);
  balance(example);
  EXPECT_LE(spread(column(example.state, &BrokerUsage::replicas)), 1);
}

TEST(Balance, AHugePartitionStaysAndTinyOnesAreSpreadByCount) {
  ExampleCluster example;
  example.add_brokers(2);
  example.add_partition("huge", {1}, kMebibyte << 20);
  example.add_topic("tiny", 29, 1, kMebibyte);
  example.add_brokers(1);
  EXPECT_EQ(balance(example).copied_bytes(), 10 * kMebibyte);
  EXPECT_EQ(column(example.state, &BrokerUsage::replicas), (Numbers{10, 10, 10}));
}

TEST(Balance, BytesAreEvenedOutWhenTheCountsAlreadyAre) {
  ExampleCluster example;
  example.add_brokers(2);
  for (int i = 0; i < 20; ++i) example.add_partition("a", {i % 2 + 1}, i % 2 == 0 ? 100 * kMebibyte : 0);
  EXPECT_EQ(balance(example).copied_bytes(), 500 * kMebibyte);
  EXPECT_EQ(column(example.state, &BrokerUsage::replicas), (Numbers{10, 10}));
}

TEST(Balance, ANewDirectoryAndANewBrokerAreFilledWithoutExtraMoves) {
  ExampleCluster example;
  example.add_brokers(3, 1, 3);
  example.add_topic("a", 72, 2, kMebibyte);
  example.add_broker("rack0", 3);
  EXPECT_EQ(balance(example).copied_bytes(), 36 * kMebibyte);
  example.add_directory(1);
  EXPECT_EQ(balance(example).copied_bytes(), 9 * kMebibyte);
  EXPECT_EQ(directory_counts(example.state, 1), (Numbers{9, 9, 9, 9}));
  EXPECT_EQ(directory_counts(example.state, 4), (Numbers{12, 12, 12}));
}

TEST(Balance, ASmallDiskGetsOnlyWhatFits) {
  ExampleCluster example;
  example.add_brokers(2);
  example.add_topic("a", 30, 1, 10 * kMebibyte);
  example.state.brokers[example.add_broker()].directories[0] = {"/d0", true, false, 100 * kMebibyte, 45 * kMebibyte};
  const Plan plan = run(example, plan_balance(example.state));
  EXPECT_EQ(plan.after.at(3).replicas, 3);
  EXPECT_TRUE(mentions(plan.warnings, "/d0 of broker 3 has too little free space"));
}

TEST(Balance, PartitionsOnBrokersThatAreDownOrCordonedStayAndAreNamed) {
  ExampleCluster example;
  example.add_brokers(5);
  for (int i = 0; i < 4; ++i) example.add_partition("a", {1, 2 + i % 2}, kMebibyte);
  example.stop_broker(2);
  example.state.brokers[3].directories[0].cordoned = true;
  const Plan plan = balance(example);
  EXPECT_TRUE(plan.moves.empty());
  EXPECT_TRUE(mentions(plan.warnings, "broker 2 is down (drain it if it is gone for good): a-0, a-2."));
  EXPECT_TRUE(mentions(plan.warnings, "broker 3 is cordoned"));
}

TEST(Balance, ARunningMoveCountsAsMadeAndIsWaitedFor) {
  ExampleCluster example;
  example.add_brokers(2);
  example.add_partition("a", {1}, kMebibyte);
  PartitionState& moving = example.add_partition("a", {1}, kMebibyte);
  moving.replicas = {2, 1};
  moving.adding = {2};
  moving.removing = {1};
  const Plan plan = balance(example);
  ASSERT_EQ(plan.moves.size(), 1);
  EXPECT_TRUE(plan.moves[0].running);
  EXPECT_EQ(plan.moves[0].to, BrokerIds{2});
}

TEST(Balance, ALeaderThatIsNotThePreferredOneOnlyNeedsAnElection) {
  ExampleCluster example;
  example.add_brokers(2);
  example.add_topic("a", 2, 2, kMebibyte);
  example.state.topics["a"].partitions[0].leader = example.state.topics["a"].partitions[0].replicas[1];
  const Plan plan = balance(example);
  ASSERT_EQ(plan.moves.size(), 1);
  EXPECT_EQ(plan.moves[0].to, plan.moves[0].from);
}

TEST(Drain, MovesOnlyTheBrokersReplicasAndSpreadsThemEvenly) {
  for_seeds(30, [](ExampleCluster& example) {
    const int brokers = example.between(4, 8);
    example.add_brokers(brokers, 1, example.between(1, 2));
    example.add_topic("a", brokers * example.between(1, 8), example.between(1, 3), kMebibyte);
    const BrokerId id = example.between(1, brokers);
    const std::int64_t held = broker_usage(example.state)[id].bytes;
    EXPECT_EQ(run(example, plan_drain(example.state, {{id}})).copied_bytes(), held);
    EXPECT_EQ(broker_usage(example.state)[id].replicas, 0);
    EXPECT_LE(spread(column(example.state, &BrokerUsage::replicas, {id})), 1);
    EXPECT_TRUE(plan_drain(example.state, {{id}})->moves.empty());
  });
}

TEST(Drain, KeepsRacksApartOrSaysThatItCannot) {
  ExampleCluster example;
  for (const char* rack : {"a", "b", "b", "a"}) example.add_broker(rack);
  for (int i = 0; i < 6; ++i) example.add_partition("a", {1, 2}, kMebibyte);
  EXPECT_EQ(plan_drain(example.state, {{1}})->after.at(4).replicas, 6);
  EXPECT_TRUE(mentions(plan_drain(example.state, {{1, 4}})->warnings, "in fewer racks"));
}

TEST(Drain, AnImpossiblePlanSaysWhy) {
  ExampleCluster example;
  example.add_brokers(3);
  example.add_partition("a", {1, 2, 3}, 10 * kMebibyte);
  EXPECT_TRUE(refusal(plan_drain(example.state, {{1}})).starts_with("a-0 needs 3 brokers, but only brokers 2,3 can"));
  example.state.brokers[example.add_broker()].directories[0].usable_bytes = kMebibyte;
  EXPECT_EQ(refusal(plan_drain(example.state, {{1}})),
            "a-0 needs 10.0 MiB, and no directory of broker 4 has that much free space left");
  EXPECT_EQ(refusal(plan_drain(example.state, {{9}})), "the cluster has no broker 9");
  EXPECT_EQ(refusal(plan_drain(example.state, {{1}, "/x"})), "broker 1 has no directory /x");
  example.state.gaps = {Failure{"a reason"}};
  EXPECT_TRUE(refusal(plan_drain(example.state, {{1}})).ends_with("a reason"));
}

TEST(Drain, DirectoriesOfOneVolumeShareItsFreeSpace) {
  ExampleCluster example;
  example.add_brokers(3, 1, 2);
  for (int i = 0; i < 2; ++i) example.add_partition("a", {1}, 600 * kMebibyte);
  const auto set_free = [&](BrokerId id, std::size_t index, std::int64_t mebibytes) {
    example.state.brokers[id].directories[index].total_bytes = 2000 * kMebibyte;
    example.state.brokers[id].directories[index].usable_bytes = mebibytes * kMebibyte;
  };
  const auto fits = [&] { return plan_drain(example.state, {{1}}).has_value(); };
  for (const std::size_t index : {0U, 1U}) set_free(3, index, 0);
  set_free(2, 0, 1000);
  set_free(2, 1, 1001);
  EXPECT_TRUE(mentions({refusal(plan_drain(example.state, {{1}}))}, "count as one volume"));
  set_free(2, 1, 1100);
  EXPECT_TRUE(fits()) << "different volumes";

  set_free(2, 1, 0);
  set_free(3, 0, 1000);
  example.state.brokers[2].address = "left:9092";
  example.state.brokers[3].address = "right:9092";
  EXPECT_TRUE(fits()) << "different machines";
  example.state.brokers[3].address = "left:9093";
  EXPECT_FALSE(fits());
  for (const BrokerId id : {2, 3}) example.add_partition("b", {id}, 900 * kMebibyte);
  EXPECT_TRUE(fits()) << "they store more than one volume has in use";
}

TEST(Drain, ADeadBrokerIsReplacedExceptWhereItHadTheOnlyReplica) {
  ExampleCluster example;
  example.add_brokers(5);
  example.add_partition("a", {1, 2, 3}, kMebibyte);
  example.add_partition("a", {1}, kMebibyte);
  example.stop_broker(1);
  example.state.brokers[2].directories[0].cordoned = true;
  EXPECT_TRUE(mentions(losses_without(example.state, 1), "all records: a-1."));
  const Plan plan = run(example, plan_drain(example.state, {{1}}));
  ASSERT_EQ(plan.moves.size(), 1);
  EXPECT_TRUE(same_brokers(plan.moves[0].to, {3, 4, 5}));
  EXPECT_EQ(plan.stranded, (std::vector<PartitionId>{{"a", 1}}));
  EXPECT_TRUE(mentions(plan.warnings, "also leave broker 2"));
}

TEST(Drain, ADirectoryGoesToItsNeighboursAndThenToOtherBrokers) {
  ExampleCluster example;
  example.add_brokers(2, 1, 2);
  for (int i = 0; i < 10; ++i) example.add_partition("a", {1}, 10 * kMebibyte);
  example.state.brokers[1].directories[1] = {"/d1", true, false, 100 * kMebibyte, 45 * kMebibyte};
  run(example, plan_drain(example.state, {{1}, "/d0/"}));
  EXPECT_EQ(directory_counts(example.state, 1), (Numbers{0, 8}));
  EXPECT_EQ(directory_counts(example.state, 2), (Numbers{1, 1}));
}

TEST(ReplicationFactor, RisesAndFallsEvenlyAcrossRacks) {
  for_seeds(15, [](ExampleCluster& example) {
    example.add_brokers(6, 3);
    example.add_topic("a", 6 * example.between(1, 6), 1, kMebibyte);
    example.add_topic("other", 6, 1, kMebibyte);
    for (const std::size_t factor : {3U, 2U}) {
      const Plan plan = run(example, plan_replication_factor(example.state, "a", factor));
      EXPECT_EQ(plan.moves.size(), example.state.topics["a"].partitions.size());
      for (const Move& move : plan.moves) EXPECT_EQ(rack_count(example.state, move.to), factor);
      EXPECT_EQ(plan.copied_bytes(), factor == 3 ? 2 * std::ssize(plan.moves) * kMebibyte : 0);
      EXPECT_EQ(mentions(plan.warnings, "This deletes"), factor == 2);
      EXPECT_LE(spread(column(example.state, &BrokerUsage::replicas)), factor == 3 ? 1 : 2);
      EXPECT_TRUE(plan_replication_factor(example.state, "a", factor)->moves.empty());
    }
  });
}

TEST(ReplicationFactor, DropsWhatIsNotInSyncAndRefusesViews) {
  ExampleCluster example;
  example.add_brokers(3);
  example.add_partition("a", {1, 2, 3}, kMebibyte).isr = {1, 3};
  example.state.views["paid"] = "a";
  EXPECT_TRUE(same_brokers(plan_replication_factor(example.state, "a", 2)->moves.at(0).to, {1, 3}));
  EXPECT_EQ(refusal(plan_replication_factor(example.state, "paid", 2)), "paid is a view, which has the replicas of a");
  EXPECT_NE(refusal(plan_replication_factor(example.state, "a", 4)).find("from 1 to 3"), std::string::npos);
}

TEST(ClusterHealth, ANewReplicaIsNoProblemButALaggingOneIs) {
  ExampleCluster example;
  example.add_brokers(2);
  PartitionState& partition = example.add_partition("a", {1, 2}, 0);
  partition.isr = {1};
  partition.adding = {2};
  EXPECT_TRUE(assess_health(example.state).problems.empty());
  partition.adding = {};
  EXPECT_EQ(assess_health(example.state).under_replicated.size(), 1);
  example.stop_broker(1);
  example.state.brokers[2].directories[0].usable_bytes = 0;
  EXPECT_EQ(assess_health(example.state).problems,
            (std::vector<std::string>{"Broker 1 is down.", "Directory /d0 of broker 2 has only 0 B free.",
                                      "These partitions are offline: a-0."}));
}

TEST(ClusterHealth, APartitionThatWaitsForItsAsyncLeaderIsNamed) {
  ExampleCluster example;
  example.add_brokers(2);
  PartitionState& partition = example.add_partition("a", {1, 2}, 0);
  example.stop_broker(1);
  partition.leader = 2;
  partition.isr = {1, 2};
  const Health health = assess_health(example.state);
  EXPECT_EQ(health.under_replicated.size(), 1);
  EXPECT_TRUE(mentions(health.problems, "Writes to these partitions wait for a broker that is down: a-0."));
}

TEST(ClusterHealth, TheUsersTopicsAreListedBeforeInternalOnes) {
  ExampleCluster example;
  example.add_brokers(2);
  for (const char* name : {"__consumer_offsets", "orders"}) example.add_partition(name, {1, 2}, 0);
  example.stop_broker(2);
  const Health health = assess_health(example.state);
  EXPECT_EQ(health.under_replicated.front().topic, "orders");
  EXPECT_TRUE(mentions(health.problems, "orders-0, __consumer_offsets-0."));
}

/// With BRAID_FULL it plans 100,000 partitions. It prints the times, and does not judge them.
TEST(PlannerScale, PlansLargeClusters) {
  const auto topics = static_cast<int>(storage::test_scale(20, 1000));
  for (const int brokers : {3, 99}) {
    ExampleCluster example;
    example.add_brokers(brokers, 3, 2);
    for (int i = 0; i < topics; ++i)
      example.add_topic(std::to_string(i), 100, 2 + i % 2, [&] { return skewed_size(example); });
    example.add_brokers(brokers / 3, 2, 2);
    const std::clock_t begin = std::clock();
    const Outcome<Plan> plan = plan_balance(example.state);
    const double seconds = static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
    EXPECT_GT(plan->moves.size(), topics * 10);
    std::printf("counted: %d partitions on %zu brokers planned in %.2f s of CPU\n", topics * 100,
                example.state.brokers.size(), seconds);
  }
}

}  // namespace
}  // namespace braid::rebalance
