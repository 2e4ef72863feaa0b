// Due times, and the rules for the configuration of schedule topics.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/topics/schedule_rules.h"
#include "broker/schedule/due_time.h"
#include "broker/testing/mirror_metadata.h"
#include "protocol/testing/test_batches.h"

namespace braid::broker::schedule_topics_test {
namespace {

using protocol::OwnedRecord;

constexpr std::int64_t kNowMs = 1'800'000'000'000;  // 2027-01-15T08:00:00Z

TEST(DueTime, ReadsMillisecondsAndRfc3339AndRoundsUp) {
  const std::vector<std::pair<std::string, std::int64_t>> cases = {{"1800000000000", 0},
                                                                   {"1800000000000.0", 0},
                                                                   {"1800000000000.25", 1},
                                                                   {"2027-01-15T08:00:00Z", 0},
                                                                   {"2027-01-15t08:00:00.5z", 500},
                                                                   {"2027-01-15 08:00:00.123000+00:00", 123},
                                                                   {"2027-01-15T08:00:00.123000001Z", 124},
                                                                   {"2027-01-15T13:30+05:30", 0},
                                                                   {"2027-01-14T23:59:60-08:00", 0}};
  for (const auto& [text, after_ms] : cases) EXPECT_EQ(parse_due_time(text), kNowMs + after_ms) << text;
  for (const char* const text :
       {"", "-1", "+1800000000000", " 1800000000000", "1.8e12", "1800000000000.", "99999999999999999999", "10m",
        "2027-01-15", "2027-01-15T08:00:00", "2027-02-29T08:00:00Z", "2027-01-15T24:00:00Z", "2027-1-15T08:00:00Z",
        "2027-01-15T08:00:00+01", "2027-01-15T08:00:00Z "})
    EXPECT_EQ(parse_due_time(text), std::nullopt) << text;
}

std::string refusal_of(const OwnedRecord& record) {
  const protocol::Bytes batch =
      protocol::build_owned({.codec = protocol::Codec::kGzip}, {{kNowMs, "k", "fine"}, record});
  const auto errors = find_due_time_errors(protocol::RecordBatch(batch), {"t", "at", 1000, 1000}, {kNowMs});
  return errors.empty() ? "none" : std::to_string(errors.front().index) + ": " + errors.front().message;
}

TEST(DueTime, ARefusalNamesTheRecordAndTheCause) {
  const auto with = [](std::optional<std::string> text) {
    return OwnedRecord{kNowMs, {}, "v", {{"at", std::move(text)}}};
  };
  const std::vector<std::pair<OwnedRecord, std::string>> cases = {
      {with("1800000001000"), "none"},
      {with("1971-01-01T00:00:00Z"), "none"},
      {{kNowMs, {}, "v", {{"at", "soon"}, {"at", "1800000000000"}}}, "none"},
      {{kNowMs + 500, {}, "v"}, "none"},
      {{kNowMs, "k", {}, {{"at", "ignored"}}}, "none"},
      {with("1800000001001"), "1: The header 'at' has the value '1800000001001', which is 1001 ms ahead"},
      {with("1800000000"), "looks like seconds"},
      {with("1800000000.5"), "looks like seconds"},
      {with("soon"), "is neither decimal milliseconds"},
      {with(std::nullopt), "is neither decimal milliseconds"},
      {with(std::string("\0\0\1\2\3\4\5\6", 8)), "has a binary value"},
      {{kNowMs + 100'000, {}, "v"}, "timestamp plus schedule.delay.ms is 101000 ms ahead"},
      {{-1, {}, "v"}, "nor a timestamp"},
      {{kNowMs, {}, {}}, "needs a key"}};
  for (const auto& [record, cause] : cases) {
    const std::string refusal = refusal_of(record);
    EXPECT_NE(refusal.find(cause), std::string::npos) << refusal;
  }
}

TEST(ScheduleRules, ATargetMustNotBeAMirrorUntilItIsPromoted) {
  MirrorMetadata metadata;
  metadata.add_mirror("t");
  const OwnConfigs configs{{"schedule.target", "t"}};
  EXPECT_NE(schedule_config_error(*metadata.image(), "s", configs).value_or("").find("mirror"), std::string::npos);
  metadata.promote("t");
  EXPECT_EQ(schedule_config_error(*metadata.image(), "s", configs), std::nullopt);
}

TEST(ScheduleRules, AClusterNeedsFeatureLevel3) {
  MirrorMetadata metadata;
  metadata.add_topic("t");
  const auto error_at = [&](FeatureLevel level) {
    const auto cluster = std::make_shared<ClusterImage>();
    cluster->last_broker_epoch = 1;
    cluster->level = level;
    MetadataImage image = *metadata.image();
    image.cluster = cluster;
    return schedule_config_error(image, "s", OwnConfigs{{"schedule.target", "t"}}).value_or("none");
  };
  EXPECT_TRUE(error_at(FeatureLevel::kMigration).starts_with("Schedule topics need feature level 3"));
  EXPECT_EQ(error_at(FeatureLevel::kScheduling), "none");
}

TEST(ScheduleRules, TheBrokersDefaultOfCompactionDoesNotApply) {
  const MirrorMetadata metadata(OwnConfigs{{"log.cleanup.policy", "compact"}});
  EXPECT_TRUE(derive_topic_settings({}, metadata.config())->cleaning.compacts);
  const auto settings = derive_topic_settings({{"schedule.target", "t"}}, metadata.config());
  EXPECT_FALSE(settings->cleaning.compacts);
  EXPECT_FALSE(settings->rules.compacted);
  EXPECT_GT(settings->cleaning.retention_ms, 0);
}

}  // namespace
}  // namespace braid::broker::schedule_topics_test
