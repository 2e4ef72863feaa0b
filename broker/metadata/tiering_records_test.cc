// The configuration and the metadata of tiered topics.
#include "broker/metadata/tiering_records.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "broker/cluster/model/cluster_image.h"
#include "broker/cluster/model/partition_image.h"
#include "broker/metadata/state.h"
#include "broker/metadata/tiering_decisions.h"
#include "broker/metadata/topics/topic_validation.h"
#include "broker/partition/remote/limits.h"

namespace braid::broker::tiering_records_test {
namespace {

using storage::LeaderEpoch;
using storage::Offset;

constexpr protocol::Uuid kTopic{{1}};
constexpr protocol::Uuid kGeneration{{2}};
const OwnConfigs kTiered{{"remote.storage.enable", "true"}};

Config tiering_broker() {
  Config config;
  config.set({"remote.log.storage.system.enable", "true", ConfigOrigin::kFile, {}});
  config.set({"remote.storage.url", "file:///bucket", ConfigOrigin::kFile, {}});
  return config;
}

void replay(MetadataState& state, const std::vector<MetadataRecord>& records) {
  ASSERT_TRUE(state.replay_all(records).has_value());
}

MetadataState with_topic(const OwnConfigs& configs) {
  MetadataState state(tiering_broker());
  replay(state, {record_of_cluster("c")});
  replay(state, records_of_topic(kTopic, "t", 2, configs));
  return state;
}

RemotePartition state_after(std::int64_t uploads) {
  return {1,
          Offset{5},
          Offset{10 * uploads},
          LeaderEpoch{3},
          {uploads, LeaderEpoch{4}, UINT64_MAX, 6, 7},
          Offset{4},
          {8, 9, 10, 11, 12},
          Offset{2},
          Offset{3},
          1,
          13,
          14,
          {{15, 16, Offset{6}, true}}};
}

void set_remote(MetadataState& state, const RemotePartition& partition) {
  std::vector<MetadataRecord> records;
  append_remote_records(kTopic, kGeneration, 99, {&partition, 1}, records);
  replay(state, records);
}

RemotePartition remote_of(const MetadataState& state) { return remote_state_of(*state.image()->find("t"), 1); }

std::optional<std::string> config_error(const MetadataImage& image, std::string_view name, const OwnConfigs& configs) {
  const ApiError result = validate_topic(image, {name, configs, *image.broker, 2});
  return result.ok() ? std::nullopt : std::optional(result.message);
}

TEST(TieringConfig, FollowsKafkasRules) {
  const MetadataState state = with_topic(kTiered);
  const std::vector<std::pair<OwnConfigs, std::string>> cases = {
      {{}, "none"},
      {{{"cleanup.policy", ""}}, "none"},
      {{{"cleanup.policy", "delete,compact"}}, "cannot be compacted"},
      {{{"local.retention.ms", "604800000"}, {"local.retention.bytes", "5"}}, "none"},
      {{{"local.retention.ms", "604800001"}}, "local.retention.ms (604800001)"},
      {{{"local.retention.ms", "-1"}}, "local.retention.ms (-1)"},
      {{{"local.retention.ms", "-1"}, {"retention.ms", "-1"}}, "none"},
      {{{"local.retention.bytes", "6"}, {"retention.bytes", "5"}}, "local.retention.bytes (6)"},
      {{{"remote.log.copy.disable", "true"}}, "none"},
      {{{"remote.log.copy.disable", "true"}, {"local.retention.bytes", "5"}}, "must be -2 or equal"},
      {{{"remote.copy.lag.ms", "11"}, {"local.retention.ms", "10"}}, "remote.copy.lag.ms (11)"},
      {{{"remote.copy.lag.bytes", "11"}}, "none"},
      {{{"remote.storage.enable", "false"}}, "remote.log.delete.on.disable=true"},
      {{{"remote.storage.enable", "false"}, {"remote.log.delete.on.disable", "true"}, {"local.retention.ms", "-1"}},
       "none"}};
  for (auto [configs, expected] : cases) {
    configs.insert(kTiered.begin(), kTiered.end());
    const std::string error = config_error(*state.image(), "t", configs).value_or("none");
    EXPECT_NE(error.find(expected), std::string::npos) << expected << ": " << error;
  }
  EXPECT_TRUE(config_error(*state.image(), "t", {}));
  EXPECT_TRUE(config_error(*state.image(), "__consumer_offsets", kTiered));
  EXPECT_TRUE(config_error(*MetadataState(Config()).image(), "new", kTiered));
}

TEST(TieringConfig, AClusterNeedsFeatureLevel4) {
  const auto error_at = [](FeatureLevel level, const OwnConfigs& configs) {
    const auto cluster = std::make_shared<ClusterImage>();
    cluster->last_broker_epoch = 1;
    cluster->level = level;
    MetadataImage image = *with_topic({}).image();
    image.cluster = cluster;
    return config_error(image, "t", configs).value_or("none");
  };
  EXPECT_TRUE(error_at(FeatureLevel::kScheduling, kTiered).starts_with("Tiered storage needs feature level 4"));
  EXPECT_NE(error_at(FeatureLevel::kScheduling, {{"remote.upload.ms", "5"}}), "none");
  EXPECT_EQ(error_at(FeatureLevel::kTiering, kTiered), "none");
}

TEST(TieringRecords, TheStateSurvivesOtherChangesAndASnapshot) {
  MetadataState state = with_topic(kTiered);
  set_remote(state, state_after(2));
  replay(state, {record_of_config(ConfigResource::kTopic, "t", "retention.ms", "5"),
                 record_of_config(ConfigResource::kBroker, "", "log.retention.bytes", "7")});
  for (const auto& [now_ms, revision] : {std::pair(40, 40), std::pair(30, 41)}) {
    TieringDecision raise(*state.image(), now_ms);
    EXPECT_EQ(raise.raise_catalog_revision(), revision);
    replay(state, raise.records());
  }
  TieringDecision decision(*state.image(), 50);
  decision.register_writer(42);
  replay(state, decision.records());
  MetadataState copy(tiering_broker());
  replay(copy, state.all_records());
  EXPECT_EQ(remote_of(copy), state_after(2));
  EXPECT_EQ(copy.image()->tiering->store, state.image()->tiering->store);
  EXPECT_EQ(copy.image()->tiering->catalog_revision, 41);
  EXPECT_EQ(copy.all_records(), state.all_records());
}

TEST(TieringRecords, UntieringAndDeletionEndTheGeneration) {
  for (const MetadataRecord& ending :
       {record_of_removal(kTopic), record_of_config(ConfigResource::kTopic, "t", "remote.storage.enable", {})}) {
    MetadataState state = with_topic(kTiered);
    set_remote(state, state_after(2));
    replay(state, {ending});
    MetadataState copy(tiering_broker());
    replay(copy, state.all_records());
    EXPECT_EQ(copy.image()->tiered.size(), 0U);
    ASSERT_NE(copy.image()->tiering->ended.find(kGeneration), nullptr);
    EXPECT_EQ(copy.image()->tiering->ended.find(kGeneration)->sequence_max, 2);
  }
}

TEST(TieringRecords, MetadataWithoutATieredTopicHasNoNewRecordType) {
  for (const MetadataRecord& record : with_topic({}).all_records())
    EXPECT_LT(protocol::Reader(record).i16(), static_cast<std::int16_t>(MetadataType::kRemoteTopic));
}

TEST(TieringRecords, OnlyTheCurrentLeaderCommits) {  // fault 12
  MetadataImage image = *with_topic(kTiered).image();
  TopicImage topic = *image.find("t");
  const auto is_led = [&](BrokerId leader, std::int32_t epoch) {
    auto partition = std::make_shared<PartitionImage>();
    partition->state = {.leader = leader, .leader_epoch = epoch};
    topic.partitions.set(1, partition);
    image.by_id.put(std::make_shared<const TopicImage>(topic));
    return TieringDecision(image, 0).find_led(kTopic, 1, LeaderEpoch{4}) != nullptr;
  };
  EXPECT_TRUE(is_led(image.node_id, 4));
  EXPECT_FALSE(is_led(image.node_id, 5));
  EXPECT_FALSE(is_led(image.node_id + 1, 4));
}

TEST(TieringRecords, ANewWriterRetiresTheBrokersLastOneAndTheListIsBounded) {
  MetadataState state = with_topic(kTiered);
  RemoteStoreChange many;
  for (WriterId id = 10; id < 10 + kRemoteWritersMax; ++id)
    many.writers.push_back({id, state.image()->node_id, static_cast<std::int64_t>(id), id == 10 ? INT64_MAX : 0});
  std::vector<MetadataRecord> records;
  append_store_records(many, records);
  replay(state, records);
  TieringDecision decision(*state.image(), 9000);
  decision.register_writer(5);
  replay(state, decision.records());
  const RemoteWriters& writers = state.image()->tiering->writers;
  EXPECT_EQ(writers.size(), kRemoteWritersMax);
  EXPECT_NE(writers.find(5), nullptr);
  EXPECT_EQ(writers.find(10), nullptr);  // once retired, it is the oldest
}

TEST(TieringRecords, ABrokerAddsBackWhatRestoredMetadataLacks) {
  MetadataState own = with_topic(kTiered);
  set_remote(own, state_after(5));
  const auto lost = [&](const MetadataState& restored) {
    std::vector<MetadataRecord> records;
    append_lost_remote_state(*own.image()->find("t"), *restored.image(), records);
    return records;
  };
  MetadataState older = with_topic(kTiered);
  set_remote(older, state_after(2));
  for (MetadataState restored : {older, with_topic(kTiered), with_topic({})}) {
    replay(restored, lost(restored));
    EXPECT_EQ(remote_of(restored), state_after(5));
    EXPECT_TRUE(lost(restored).empty());
  }
  set_remote(older, state_after(6));
  EXPECT_TRUE(lost(older).empty());
  replay(older, {record_of_config(ConfigResource::kTopic, "t", "remote.storage.enable", {})});
  EXPECT_TRUE(lost(older).empty());
}

TEST(TieringDecision, AStateThatGoesBackOrCannotBeReplayedFailsACheck) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  MetadataState state = with_topic(kTiered);
  set_remote(state, state_after(2));
  const auto image = state.image();
  const auto decide = [&](Offset RemotePartition::* member, std::int64_t value) {
    RemotePartition changed = state_after(2);
    changed.*member = Offset{value};
    TieringDecision(*image, 0).set_state(*image->find("t"), changed);
  };
  EXPECT_DEATH(decide(&RemotePartition::start, 4), "log start never decreases");
  EXPECT_DEATH(decide(&RemotePartition::end, 19), "remote end never decreases");
  EXPECT_DEATH(decide(&RemotePartition::manifest_start, 6), "covers the log start");
  EXPECT_DEATH(decide(&RemotePartition::start, 21), "does not pass the remote end");
}

}  // namespace
}  // namespace braid::broker::tiering_records_test
