#include "broker/metadata/cluster_records.h"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "broker/metadata/config_rules.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/partition_changes.h"
#include "broker/metadata/service/cluster_decisions.h"
#include "broker/metadata/state.h"
#include "broker/metadata/topics/replica_assignment.h"
#include "protocol/base/hex.h"
#include "protocol/testing/document_example.h"

namespace braid::broker::cluster_records_test {
namespace {

const protocol::Uuid kTopic = protocol::uuid_from_halves(7, 1);

class ClusterRecords : public testing::Test {
 protected:
  void SetUp() override {
    for (const BrokerId id : {1, 2, 3}) set_alive(id, true);
  }

  /// Returns the size of the records.
  std::size_t apply(const std::vector<MetadataRecord>& records) {
    EXPECT_TRUE(state_.replay_all(records).has_value());
    std::size_t bytes = 0;
    for (const MetadataRecord& record : records) bytes += record.size();
    return bytes;
  }
  void set_alive(BrokerId id, bool alive) { apply({record_of_broker({.id = id, .status = {id, id, id, alive}})}); }
  const TopicImage& topic() const { return *state_.image()->find(kTopic); }

  std::size_t create(std::string_view name, std::int32_t count, const OwnConfigs& configs = {}) {
    apply(records_of_topic(kTopic, name, count, configs));
    std::vector<MetadataRecord> records;
    append_new_partitions(*state_.image(), topic(), {0, count, 3, {}}, records);
    return apply(records);
  }

  MetadataRecord record_of(const PartitionState& state, const std::vector<std::int32_t>& indexes) const {
    PartitionChanges changes;
    for (const std::int32_t index : indexes) changes.set(topic(), index, state);
    return changes.records().front();
  }

  const Config config_;
  MetadataState state_{config_};
};

TEST_F(ClusterRecords, PartitionsAreWrittenAsDocumented) {
  create("orders", 2);
  protocol::Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/metadata_log.md", "hex partitions"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  const PartitionState state{
      .replicas = {2, 3}, .isr = {2}, .broker_epoch = 9, .leader = 2, .leader_epoch = 4, .partition_epoch = 5};
  EXPECT_EQ(protocol::to_hex(record_of(state, {0, 1})), protocol::to_hex(documented));
}

TEST_F(ClusterRecords, ASnapshotKeepsEveryFieldAndTheEpochOfAnUnregisteredBroker) {
  create("orders", 2);
  const PartitionState state{{1, 2},
                             {3},
                             {4},
                             {5},
                             {6},
                             {7},
                             {{8, 9, 10}},
                             11,
                             12,
                             13,
                             14,
                             15,
                             16,
                             17,
                             ReplicationMode::kMajority,
                             false,
                             PartitionPhase::kElecting,
                             true,
                             {18},
                             19,
                             {20, 21, 22}};
  PartitionChanges changes;
  changes.add(topic(), 1, LeadershipChange{state, ElectionKind::kUnclean, 99});
  changes.set(topic(), 1, state);
  apply(changes.records({record_of_broker_removal(3)}));
  MetadataState restored(config_);
  ASSERT_TRUE(restored.replay_all(state_.all_records()).has_value());
  EXPECT_TRUE(*restored.image()->find(kTopic)->partitions.image(1) == (PartitionImage{state, {15, 99, true}}));
  EXPECT_EQ(restored.image()->cluster->active_brokers(), (BrokerIds{1, 2}));
  EXPECT_EQ(restored.image()->cluster->last_broker_epoch, 3);
}

TEST_F(ClusterRecords, TheQueueFormatAutoIsStoredOnlyFromLevelThree) {
  const auto error = [&](const char* format) {
    return feature_level_config_error(*state_.image(), {{"consumequeue.format", format}});
  };
  apply({record_of_feature_level(FeatureLevel::kMigration)});
  EXPECT_NE(error(" auto").value_or("").find("feature level 3"), std::string::npos);
  EXPECT_FALSE(error("compact"));
  apply({record_of_feature_level(FeatureLevel::kScheduling)});
  EXPECT_FALSE(error("auto"));
}

TEST_F(ClusterRecords, TheRelocationKeyIsStoredOnlyFromLevelFive) {
  const auto error = [&](const char* value) {
    return feature_level_config_error(*state_.image(), {{"commitlog.relocate", value}}).value_or("");
  };
  apply({record_of_feature_level(FeatureLevel::kTiering)});
  for (const char* const value : {"auto", "space"}) EXPECT_NE(error(value).find("feature level 5"), std::string::npos);
  apply({record_of_feature_level(FeatureLevel::kRelocation)});
  EXPECT_EQ(error("space"), "");
}

TEST_F(ClusterRecords, TheNewerScheduleKeysWaitForFeatureLevel6) {
  const auto error = [&](const char* key, const char* value) {
    return feature_level_config_error(*state_.image(), {{key, value}}).value_or("");
  };
  apply({record_of_feature_level(FeatureLevel::kRelocation)});
  EXPECT_NE(error("schedule.min.delay.ms", "0").find("feature level 6"), std::string::npos);
  EXPECT_NE(error("schedule.tombstones", "cancel").find("feature level 6"), std::string::npos);
  apply({record_of_feature_level(FeatureLevel::kScheduleRules)});
  EXPECT_EQ(error("schedule.min.delay.ms", "5") + error("schedule.tombstones", "deliver"), "");
}

TEST_F(ClusterRecords, TheFeatureLevelRisesOnceEveryRegisteredBrokerSupportsIt) {
  const auto announce = [&](BrokerId id, FeatureLevel level) {
    apply({record_of_broker({.id = id, .status = {id, id, id, true}, .supported_level = level})});
    apply(raise_feature_level(*state_.image()));
    return state_.image()->cluster->level;
  };
  set_alive(3, false);
  EXPECT_EQ(announce(1, kSupportedFeatureLevel), FeatureLevel::kInitial);
  EXPECT_EQ(announce(2, FeatureLevel{99}), FeatureLevel::kInitial);
  for (const MetadataRecord& record : state_.all_records())
    EXPECT_NE(protocol::Reader(record).i16(), static_cast<std::int16_t>(MetadataType::kFeatureLevel));
  EXPECT_EQ(announce(3, FeatureLevel{99}), kSupportedFeatureLevel);
  EXPECT_TRUE(raise_feature_level(*state_.image()).empty());

  MetadataState restored(config_);
  ASSERT_TRUE(restored.replay_all(state_.all_records()).has_value());
  EXPECT_TRUE(restored.image()->cluster->has_feature(kSupportedFeatureLevel));
  EXPECT_EQ(restored.image()->cluster->find(2)->supported_level, FeatureLevel{99});
  EXPECT_TRUE(restored.replay(record_of_feature_level(FeatureLevel{99})).has_error());
}

TEST_F(ClusterRecords, InvalidPartitionsAreRejectedAndChangeNothing) {
  create("orders", 2);
  const auto before = state_.all_records();
  for (const MetadataRecord& record :
       {record_of({.replicas = {1}}, {0, 2}), record_of({.replicas = {1}}, {-1}), record_of({}, {0}),
        record_of({.replicas = {1}, .mode = ReplicationMode{3}}, {0})})
    EXPECT_TRUE(state_.replay(record).has_error());
  EXPECT_TRUE(state_.all_records() == before);
}

TEST_F(ClusterRecords, APassOverAllPartitionsNeverGoesBack) {
  create("orders", 10'000);
  apply(reconcile_cluster(*state_.image()));  // the replication defaults
  set_alive(2, false);
  // The records are not applied, so a pass that began anew each time would never get beyond its first commit.
  PartitionCursor cursor;
  std::vector<std::vector<MetadataRecord>> commits;
  for (std::size_t done = 0; done < 10'000;) {
    commits.push_back(reconcile_cluster(*state_.image(), &cursor));
    done += kPartitionChangesPerCommitMax;
    EXPECT_EQ(cursor.index, done < 10'000 ? static_cast<std::int32_t>(done) : 0);
  }
  EXPECT_TRUE(cursor.at_start());
  for (const auto& records : commits) apply(records);
  EXPECT_TRUE(reconcile_cluster(*state_.image()).empty());
}

TEST_F(ClusterRecords, APassThatChangesNothingStillTakesShortSteps) {
  create("orders", 10'000);
  apply(reconcile_cluster(*state_.image()));  // the replication defaults
  for (const auto pass : {reconcile_cluster, balance_leaders}) {
    PartitionCursor cursor;
    EXPECT_TRUE(pass(*state_.image(), &cursor).empty());
    EXPECT_EQ(cursor.index, kPartitionsExaminedPerStepMax);
    EXPECT_TRUE(pass(*state_.image(), &cursor).empty());
    EXPECT_TRUE(cursor.at_start());
  }
}

TEST_F(ClusterRecords, ALargeTopicIsSpreadEvenly) {
  for (const BrokerId id : {4, 5, 6, 7}) set_alive(id, true);
  create("orders", 21'000);
  std::map<BrokerId, int> leaders;
  std::map<BrokerId, int> replicas;
  for (std::int32_t index = 0; index < topic().partition_count; ++index) {
    ++leaders[topic().partitions.find(index)->leader];
    for (const BrokerId id : topic().partitions.find(index)->replicas) ++replicas[id];
  }
  for (BrokerId id = 1; id <= 7; ++id) {
    EXPECT_EQ(leaders[id], 3'000);
    EXPECT_NEAR(replicas[id], 9'000, 21);  // by one for each repetition
  }
}

TEST_F(ClusterRecords, TenThousandPartitionsAndTheirFailoverStayCompact) {
  EXPECT_LT(create("orders", 10'000), 50'000U);
  set_alive(2, false);
  std::size_t bytes = 0;
  for (std::size_t commit = 0; commit < 2 + 10'000 / kPartitionChangesPerCommitMax; ++commit)
    bytes += apply(reconcile_cluster(*state_.image()));
  EXPECT_LT(bytes, 50'000U);
  EXPECT_TRUE(reconcile_cluster(*state_.image()).empty());
  std::set<const PartitionState*> states;
  for (std::int32_t index = 0; index < 10'000; ++index) states.insert(topic().partitions.find(index));
  EXPECT_LT(states.size(), 100U);
  for (const PartitionState* const state : states) EXPECT_TRUE(state->leader == 1 || state->leader == 3);
}

TEST_F(ClusterRecords, ThePolicyComesFromTheTopicAndThenFromTheController) {
  apply({record_of_replication_defaults({ReplicationMode::kAsync, 2, false, true})});
  create("orders", 1, {{"min.insync.replicas", "3"}});
  EXPECT_TRUE(record_of_replication_defaults(replication_policy(*state_.image(), topic())) ==
              record_of_replication_defaults({ReplicationMode::kAsync, 3, false, true}));
  apply({record_of_removal(kTopic)});
  create("__consumer_offsets", 1);
  EXPECT_EQ(topic().partitions.find(0)->mode, ReplicationMode::kSync);
}

}  // namespace
}  // namespace braid::broker::cluster_records_test
