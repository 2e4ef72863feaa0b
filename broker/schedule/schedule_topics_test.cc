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
#include "broker/schedule/schedule_admission.h"
#include "broker/schedule/schedule_status.h"
#include "broker/schedule/waiting_messages.h"
#include "broker/testing/mirror_metadata.h"
#include "protocol/testing/test_batches.h"
#include "storage/env/split_mix.h"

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
        "2027-01-15T08:00:00[Europe/Paris]", "2027-01-15T08:00:00Z "})
    EXPECT_EQ(parse_due_time(text), std::nullopt) << text;
}

const ScheduleSettings kFixedDelay{"t", "at", 1000, 1000};

ScheduleVerdict verdict_on(const std::vector<OwnedRecord>& records, ScheduleAdmission admission,
                           const protocol::BatchProperties& properties = {.codec = protocol::Codec::kGzip}) {
  const protocol::Bytes batch = protocol::build_owned(properties, records);
  admission.now = {kNowMs};
  return judge_scheduled_batch(protocol::RecordBatch(batch), admission);
}

std::string refusal_of(const OwnedRecord& record, const ScheduleAdmission& admission = {kFixedDelay}) {
  const auto errors = verdict_on({{kNowMs, "k", "fine"}, record}, admission).refused;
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

TEST(DueTime, NotationsThatThePreviousReleaseWouldDropWaitForFeatureLevel6) {
  const ScheduleAdmission mixed{.schedule = kFixedDelay, .allows_level_6 = false};
  for (const char* const text : {"2027-01-15T13:30:00+0530", "2027-01-15 08:00:00+00", "2027-01-15T08:00Z[UTC]"}) {
    EXPECT_EQ(refusal_of({kNowMs, {}, "v", {{"at", text}}}), "none");
    EXPECT_NE(refusal_of({kNowMs, {}, "v", {{"at", text}}}, mixed).find("needs feature level 6"), std::string::npos);
  }
  for (const char* const text : {"2027-01-15T13:30:00+05:30", "1800000000000"})
    EXPECT_EQ(refusal_of({kNowMs, {}, "v", {{"at", text}}}, mixed), "none");
}

TEST(DueTime, TheNewerKeysHaveTheirOwnRefusals) {
  const ScheduleSettings settings{"t", "at", 0, 1000, 1000, false};
  const auto refuses = [&](const OwnedRecord& record, const char* cause) {
    return refusal_of(record, {settings}).find(cause) != std::string::npos;
  };
  EXPECT_TRUE(refuses({kNowMs, {}, {}}, "none"));
  EXPECT_TRUE(refuses({kNowMs, "k", {}, {{"at", "soon"}}}, "is neither"));
  EXPECT_TRUE(refuses({-1, "k", "v", {{"at", "1800000000000"}}}, "has no timestamp"));
  EXPECT_TRUE(refuses({kNowMs + 100'000, "k", "v", {{"at", "1800000000000"}}}, "plus schedule.min.delay.ms"));
}

TEST(ScheduleAdmissionTest, WhatTheTargetWouldRefuseIsRefusedAndNothingElse) {
  using protocol::Codec;
  storage::SplitMix random(1);
  std::string text;
  for (int i = 0; i < 3000; ++i) text += "{\"id\":" + std::to_string(random.below(1000)) + "},";
  const OwnedRecord large{kNowMs, "k", text};
  const OwnedRecord small{kNowMs, "k", "v"};
  const protocol::BatchProperties tight{.codec = Codec::kLz4, .level = 12};
  const std::string size = std::to_string(protocol::build_owned(tight, {large}).size());
  const std::string less = std::to_string(std::stoi(size) - 1);
  struct Case {
    OwnConfigs target;
    std::vector<OwnedRecord> records;
    const char* cause;
    bool allows_level_6 = true;
  };
  const std::vector<Case> cases{
      {{{"max.message.bytes", size}}, {large}, "none"},
      {{{"max.message.bytes", size}}, {large}, "max.message.bytes", false},
      {{{"max.message.bytes", less}}, {large}, "max.message.bytes"},
      {{{"max.message.bytes", size}}, {small, large}, "max.message.bytes"},
      {{{"max.message.bytes", "100"}}, std::vector(50, small), "none"},
      {{{"max.message.bytes", "100"}}, {{kNowMs, text, {}}}, "none"},
      {{{"segment.bytes", less}}, {large}, "segment.bytes"},
      {{{"max.decompressed.message.bytes", "20000"}}, {large}, "max.decompressed.message.bytes"},
      {{{"max.message.bytes", size}, {"compression.type", "uncompressed"}}, {large}, "compression.type"},
      {{{"max.message.bytes", size}, {"compression.type", "gzip"}}, {large}, "none"}};
  const MirrorMetadata metadata;
  for (const Case& each : cases) {
    const auto target = derive_topic_settings(each.target, metadata.config());
    const ScheduleVerdict verdict =
        verdict_on(each.records, {kFixedDelay, target.get(), {}, each.allows_level_6}, tight);
    const std::string refusal = verdict.refused.empty() ? "none" : verdict.refused.front().message;
    EXPECT_NE(refusal.find(each.cause), std::string::npos) << "case " << &each - cases.data() << ": " << refusal;
    EXPECT_EQ(verdict.error == protocol::ErrorCode::kMessageTooLarge, !verdict.refused.empty());
  }
}

TEST(ScheduleAdmissionTest, WarnsOfRecordsThatDoNotWaitAsTheirProducerMeans) {
  using enum ScheduleSurprise;
  const ScheduleSettings plain{"t", "deliver-at", 0, 9000};
  const ScheduleSettings fixed{"t", "deliver-at", 4000, 9000};
  const ScheduleSettings floored{"t", "deliver-at", 4000, 9000, 4000};
  const auto surprise = [](const ScheduleSettings& settings, const char* header, std::int64_t due_ms,
                           std::optional<std::string> value = "v") -> std::optional<ScheduleSurprise> {
    const auto warnings =
        verdict_on({{kNowMs, "k", std::move(value), {{header, std::to_string(due_ms)}}}}, {settings}).warnings;
    return warnings.empty() ? std::nullopt : std::optional(warnings.begin()->first);
  };
  for (const char* const name : {"Deliver-At", "deliver_at", "deliverAt", "X-Deliver-At", "deliver-at "}) {
    EXPECT_EQ(surprise(plain, name, kNowMs + 5), kMisspelledHeader) << name;
    EXPECT_EQ(surprise(fixed, name, kNowMs + 5), kMisspelledHeader) << name;
  }
  EXPECT_EQ(surprise(plain, "delivr-at", kNowMs + 5), kMissingHeader);
  EXPECT_EQ(surprise(fixed, "last-deliver-at", kNowMs + 5), std::nullopt);
  EXPECT_EQ(surprise(fixed, "deliver-at", kNowMs - 5), kPastDueTime);
  EXPECT_EQ(surprise(fixed, "deliver-at", kNowMs + 5), std::nullopt);
  EXPECT_EQ(surprise(plain, "deliver-at", kNowMs - 5), std::nullopt);
  EXPECT_EQ(surprise(floored, "deliver-at", kNowMs - 5), std::nullopt);
  EXPECT_EQ(surprise(plain, "deliver-at", kNowMs + 5, std::nullopt), kDelayedTombstone);
  EXPECT_EQ(surprise(plain, "other", kNowMs + 5, std::nullopt), std::nullopt);
}

TEST(ScheduleAdmissionTest, WarnsOfAnOldTimestampThatSkipsTheDelay) {
  const auto warns = [](const ScheduleSettings& settings, const char* header, std::int64_t age_ms) {
    const ScheduleVerdict verdict =
        verdict_on({{kNowMs - age_ms, "k", "v", {{header, std::to_string(kNowMs - 5)}}}}, {settings});
    EXPECT_TRUE(verdict.refused.empty());
    return verdict.warnings.contains(ScheduleSurprise::kOldTimestamp);
  };
  const ScheduleSettings plain{"t", "deliver-at", 0, 9000};
  const ScheduleSettings brief{"t", "deliver-at", 1, 9000};
  const ScheduleSettings fixed{"t", "deliver-at", 4000, 9000};
  const ScheduleSettings floored{"t", "deliver-at", 0, 9000, 4000};
  EXPECT_TRUE(warns(fixed, "other", 5000));
  EXPECT_TRUE(warns(floored, "deliver-at", 5000));
  EXPECT_FALSE(warns(fixed, "other", 3000));
  EXPECT_FALSE(warns(fixed, "deliver-at", 5000));  // the header decides
  EXPECT_FALSE(warns(brief, "other", 50));
  EXPECT_FALSE(warns(plain, "other", 5000));
}

TEST(ScheduleMessages, TheDescriptionOfThePreviousReleaseIsAPrefix) {
  const ScheduleDescription sent{.partitions = {{.waiting = 3, .transaction = BlockingTransaction{5, 7}}},
                                 .warnings = {"w"}};
  const protocol::Bytes body = encode_schedule_description(sent);
  const ScheduleDescription whole = decode_schedule_description(body).value();
  EXPECT_TRUE(whole.lists_waiting && whole.partitions == sent.partitions && whole.warnings == sent.warnings);
  const ScheduleDescription earlier = decode_schedule_description(protocol::ByteView(body).first(6 + 42)).value();
  EXPECT_FALSE(earlier.lists_waiting);
  EXPECT_EQ(earlier.partitions, std::vector{ScheduleStatus{.waiting = 3}});
}

TEST(ScheduleMessages, ARequestForWaitingRecordsIsBounded) {
  const auto decodes = [](const WaitingRequest& request) {
    return decode_waiting_request(encode_waiting_request(request)) == request;
  };
  EXPECT_TRUE(decodes({"t", "key", {-5, 1, 2}, 0}));
  EXPECT_TRUE(decodes({"t", std::nullopt, {}, kWaitingRecordsMax}));
  EXPECT_FALSE(decodes({"t", std::nullopt, {}, kWaitingRecordsMax + 1}));
  EXPECT_FALSE(decodes({"t", std::nullopt, {}, 0}));
  EXPECT_EQ(WaitingPosition::parse(WaitingPosition{-5, 1, 2}.text()), (WaitingPosition{-5, 1, 2}));
  for (const char* const text : {"", "5", "5:1", "5:-1:2", "5:1:2:3", "x:1:2"})
    EXPECT_EQ(WaitingPosition::parse(text), std::nullopt) << text;
}

TEST(ScheduleRules, AMinimumDelayCountsFromArrivalUnlessTheTopicSaysOtherwise) {
  const MirrorMetadata metadata;
  OwnConfigs configs{{"schedule.target", "t"}, {"schedule.min.delay.ms", "0"}};
  const auto type = [&] { return derive_topic_settings(configs, metadata.config())->rules.timestamp_type; };
  EXPECT_EQ(type(), protocol::TimestampType::kCreateTime);
  configs["schedule.min.delay.ms"] = "1";
  EXPECT_EQ(type(), protocol::TimestampType::kLogAppendTime);
  configs["message.timestamp.type"] = "CreateTime";
  EXPECT_EQ(type(), protocol::TimestampType::kCreateTime);
}

TEST(ScheduleRules, ATargetMustNotBeAMirrorUntilItIsPromoted) {
  MirrorMetadata metadata;
  metadata.add_mirror("t");
  const OwnConfigs configs{{"schedule.target", "t"}};
  EXPECT_NE(schedule_config_error(*metadata.image(), "s", configs).value_or("").text.find("mirror"), std::string::npos);
  metadata.promote("t");
  EXPECT_FALSE(schedule_config_error(*metadata.image(), "s", configs).has_value());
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
    return schedule_config_error(image, "s", OwnConfigs{{"schedule.target", "t"}}).value_or("none").text;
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
  EXPECT_GT(settings->cleaning.retention.ms, 0);
}

}  // namespace
}  // namespace braid::broker::schedule_topics_test
