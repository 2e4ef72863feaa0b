#include "broker/metadata/etcd/etcd_backend.h"

#include <gtest/gtest.h>
#include <algorithm>
#include <array>
#include <memory>
#include <string>

#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/etcd/history_start.h"
#include "broker/partition/store_set.h"
#include "broker/testing/test_metadata.h"
#include "storage/testing/memory_store.h"

namespace braid::broker::etcd_backend_test {

using Fault = MemoryEtcd::Fault;

/// Every payload has several parts, and every fourth entry causes a snapshot.
constexpr HistoryLimits kTiny{.inline_bytes_max = 0, .entries_per_read = 2, .part_bytes = 10, .snapshot_interval = 4};

class EtcdBackendTest : public testing::Test {
 protected:
  TestMetadata& create(int id, bool clustered = true) {
    auto& broker = brokers.at(static_cast<std::size_t>(id));
    broker.reset();
    options.node_id = id;
    broker = std::make_unique<TestMetadata>(store(id), clustered ? &server : nullptr, options);
    return *broker;
  }
  TestMetadata& start(int id, bool clustered = true) {
    TestMetadata& broker = create(id, clustered);
    EXPECT_EQ(broker.start(), "");
    EXPECT_FALSE(broker.catch_up());
    return broker;
  }
  storage::MemoryStore& store(int id) { return stores.at(static_cast<std::size_t>(id)); }
  bool has_replica(int id, int topic) {
    return store(id).find(TestMetadata::topic_id(topic), storage::QueueId{0}).has_value();
  }
  std::ptrdiff_t keys(std::string_view prefix) const {
    return std::ranges::count_if(server.entries, [&](const auto& each) { return each.first.starts_with(prefix); });
  }
  /// Lets each snapshot finish before the next entry.
  static void append(TestMetadata& broker, int count) {
    for (int i = 0; i < count; ++i) {
      ASSERT_FALSE(broker.commit(broker.increment()));
      broker.loop.context().poll();
    }
  }
  void expect_refusal(int id, std::string_view text) {
    const std::string problem = create(id).start();
    EXPECT_NE(problem.find(text), std::string::npos) << problem;
    EXPECT_TRUE(has_replica(id, 1));
  }
  void restore_from(TestMetadata& broker) {
    server.entries.clear();
    const std::optional<HistoryHead> none;
    const HistoryHead head{broker.metadata.state().cluster_id(), {.generation = 1, .index = 100, .hash = 1}};
    const auto records = records_of_restore(broker.metadata.state());
    ASSERT_FALSE(broker.finish(broker.submit(broker.history->replace(none, head, records))));
  }

  TestMetadata::Options options{.limits = kTiny};
  MemoryEtcdServer server;
  std::array<storage::MemoryStore, 3> stores;
  std::array<std::unique_ptr<TestMetadata>, 3> brokers;
};

TEST_F(EtcdBackendTest, TheWatchCreatesAndRemovesOnlyAssignedReplicas) {
  TestMetadata& one = start(1);
  TestMetadata& two = start(2);
  ASSERT_FALSE(one.commit(one.create_topic(1, {2})));
  while (!has_replica(2, 1)) two.loop.context().run_one();
  EXPECT_FALSE(has_replica(1, 1));
  ASSERT_FALSE(one.commit(one.create_topic(1, {1})));
  while (has_replica(2, 1)) two.loop.context().run_one();
  EXPECT_TRUE(has_replica(1, 1));
}

TEST_F(EtcdBackendTest, ABrokerThatMissedEntriesDecidesAgain) {
  TestMetadata& one = start(1);
  TestMetadata& two = start(2);
  server.watches.clear();
  append(one, 1);
  append(two, 1);
  EXPECT_EQ(two.counter(), 2);
  ASSERT_FALSE(one.catch_up());
  EXPECT_EQ(one.counter(), 2);
}

TEST_F(EtcdBackendTest, QueuedDecisionsShareAnEntry) {
  TestMetadata& one = start(1);
  TestMetadata::Outcome last;
  for (int i = 0; i < 20; ++i) last = one.submit(one.metadata.commit(one.increment()));
  ASSERT_FALSE(one.finish(last));
  EXPECT_LE(one.metadata.applied().membership()->position.index, 3);
}

TEST_F(EtcdBackendTest, AFaultAtAnyRequestNeitherLosesNorRepeatsADecision) {
  options.limits.snapshot_interval = 1000;
  TestMetadata& one = start(1);
  std::int64_t expected = 0;
  for (const Fault fault : {Fault::kLostRequest, Fault::kLostResponse, Fault::kDelayedRequest}) {
    for (const int request : {0, 1}) {  // a part, and the append
      one.etcd->faults[one.etcd->requests + request] = fault;
      append(one, 1);
      ASSERT_FALSE(one.catch_up());
      EXPECT_EQ(one.counter(), ++expected);
    }
  }
  EXPECT_EQ(start(2).counter(), expected);
}

TEST_F(EtcdBackendTest, ALostResponseIsResolvedEvenAfterItsEntryWasDeleted) {
  TestMetadata& one = start(1);
  one.etcd->faults[one.etcd->requests + 1] = Fault::kLostResponse;
  const auto outcome = one.submit(one.metadata.commit(one.increment()));
  while (!one.backend->error()) one.loop.context().run_one();
  append(start(2), 20);
  ASSERT_FALSE(one.finish(outcome));
  ASSERT_FALSE(one.catch_up());
  EXPECT_EQ(one.counter(), 21);
}

TEST_F(EtcdBackendTest, ATimedOutCommitIsSettledBeforeTheNextDecision) {
  options.commit_timeout_ms = 100;
  TestMetadata& one = create(1);
  ASSERT_EQ(one.start(), "");
  const auto cut_off = [&] {
    one.etcd->reachable = false;
    return one.increment()();
  };
  while (one.etcd->reachable) EXPECT_EQ(one.commit(cut_off), make_error_code(MetadataErrc::unavailable));
  one.etcd->reachable = true;
  while (one.catch_up()) continue;
  EXPECT_EQ(one.counter(), 1);
}

TEST_F(EtcdBackendTest, AFailedConditionRejectsOnlyItsOwnCommit) {
  TestMetadata& one = start(1);
  const auto deposed = one.submit(one.backend->commit_if({{"/braid/brokers/1", std::int64_t{5}}}, one.increment()));
  EXPECT_FALSE(one.commit(one.increment()));
  EXPECT_EQ(one.finish(deposed), make_error_code(MetadataErrc::lease_lost));
  EXPECT_EQ(one.counter(), 1);
}

TEST_F(EtcdBackendTest, SnapshotsBoundTheLogAndALaggingBrokerLoadsOne) {
  TestMetadata& one = start(1);
  TestMetadata& two = start(2);
  ASSERT_FALSE(two.commit(two.create_topic(1, {2})));
  ASSERT_FALSE(one.commit([] { return MetadataDecision{record_of_removal(TestMetadata::topic_id(1))}; }));
  ASSERT_FALSE(one.commit(one.create_topic(2, {2})));
  append(one, 60);
  EXPECT_LE(keys("/braid/log/"), 8);
  EXPECT_LE(keys("/braid/parts/"), 60);
  EXPECT_GT(server.compacted_revision, 0);
  ASSERT_FALSE(two.catch_up());
  EXPECT_EQ(two.metadata.state().all_records(), one.metadata.state().all_records());
  EXPECT_FALSE(has_replica(2, 1));
  EXPECT_TRUE(has_replica(2, 2));
}

TEST_F(EtcdBackendTest, ARestoredHistoryIsRefusedHoweverFarItHasGrownSince) {
  start(2);
  const auto backup = server.entries;
  TestMetadata& one = start(1);
  ASSERT_FALSE(one.commit(one.create_topic(1)));
  const auto original = server.entries;
  server.entries = backup;
  for (const int entries : {0, 1, 1, 20}) {  // shorter, as long, longer, and with the differing entry deleted
    append(*brokers[2], entries);
    expect_refusal(1, "etcd lacks metadata entry 2");
    const auto forked = std::exchange(server.entries, original);
    TestMetadata& running = start(1);
    server.entries = forked;
    const auto outcome = running.submit(running.metadata.catch_up());
    while (!running.backend->error() && !*outcome) running.loop.context().run_one();
    EXPECT_EQ(running.backend->error(), make_error_code(MetadataErrc::diverged));
    EXPECT_TRUE(has_replica(1, 1));
  }
}

TEST_F(EtcdBackendTest, AHistoryThatCannotBeVerifiedIsRefused) {
  options.limits.hashes_max = 4;
  TestMetadata& one = start(1);
  ASSERT_FALSE(one.commit(one.create_topic(1)));
  append(start(2), 30);
  expect_refusal(1, "too far behind");
  server.entries.clear();
  expect_refusal(1, "etcd has no metadata");
  EXPECT_TRUE(server.entries.empty());
  start(0);
  expect_refusal(1, "but etcd holds cluster");
}

TEST_F(EtcdBackendTest, ADamagedValueIsNotApplied) {
  TestMetadata& two = start(2);
  append(start(1), 1);
  server.entries.lower_bound("/braid/parts/00000000000000000002")->second.value.back() ^= 1;
  while (!two.backend->error() && two.counter() == 0) two.loop.context().run_one();
  EXPECT_EQ(two.backend->error(), make_error_code(MetadataErrc::corrupt));
}

TEST_F(EtcdBackendTest, ASingleBrokerRecognisesTheHistoryThatItStarted) {
  options.limits = {};
  TestMetadata& single = start(1, false);
  ASSERT_FALSE(single.commit(single.create_topic(1)));
  TestMetadata& first = create(1);
  first.etcd->faults[1] = Fault::kLostResponse;
  ASSERT_EQ(first.start(), "");
  EXPECT_TRUE(has_replica(1, 1));
  EXPECT_EQ(start(2).metadata.image()->find("t1")->partitions.find(0)->replicas, BrokerIds{1});
}

TEST_F(EtcdBackendTest, ARestoreFromAnOlderCopyKeepsEveryBrokersReplicas) {
  TestMetadata& one = start(1);
  TestMetadata& two = start(2);
  ASSERT_FALSE(one.commit(one.create_topic(1, {1})));
  ASSERT_FALSE(two.commit(two.create_topic(1, {2})));  // a reassignment and a topic that broker 1 never sees
  ASSERT_FALSE(two.commit(two.create_topic(2, {2})));
  restore_from(one);
  const auto image = start(2).metadata.image();
  EXPECT_TRUE(has_replica(2, 1));
  ASSERT_TRUE(has_replica(2, 2));
  EXPECT_EQ(image->find("t1")->partitions.find(0)->recovering, (BrokerIds{1, 2}));
  EXPECT_GE(image->find("t2")->partitions.find(0)->leader_epoch, kRestoreEpochMargin);
  EXPECT_GE(start(1).counter(), kRestoreProducerIdMargin);
}

TEST_F(EtcdBackendTest, ARestoredTopicOfTheSameNameDoesNotReplaceALocalOne) {
  TestMetadata& two = start(2);
  ASSERT_FALSE(two.commit([] { return records_of_topic(TestMetadata::topic_id(9), "t1", 1, {}); }));
  TestMetadata& one = start(1);
  ASSERT_FALSE(one.commit([] { return MetadataDecision{record_of_removal(TestMetadata::topic_id(9))}; }));
  ASSERT_FALSE(one.commit(one.create_topic(1)));
  restore_from(two);
  expect_refusal(1, "a different topic");
}

}  // namespace braid::broker::etcd_backend_test
