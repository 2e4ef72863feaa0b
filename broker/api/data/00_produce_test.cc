// Produce as a client sees it: each kind of bad batch with its code, nothing stored of it and the next good batch
// stored; acks; names and ids; retries. That every byte is looked at is batch_validation_test's.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/testing/narrow_store.h"
#include "broker/testing/test_requests.h"
#include "protocol/messages/api.h"
#include "protocol/records/record_batch.h"
#include "protocol/testing/test_batches.h"
#include "protocol/wire/writer.h"

namespace braid::broker::produce_test {
namespace {

using protocol::Bytes;
using protocol::Codec;
using protocol::ErrorCode;
using protocol::RecordBatch;
namespace layout = protocol::batch_layout;

constexpr std::int32_t kInt32Max = 2147483647;
constexpr std::int16_t kVersions[] = {3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13};

void put16(Bytes& batch, std::size_t at, std::int16_t value) {
  protocol::Writer(protocol::MutableBytes(batch).subspan(at)).i16(value);
}
void put32(Bytes& batch, std::size_t at, std::int32_t value) {
  protocol::Writer(protocol::MutableBytes(batch).subspan(at)).i32(value);
}
void put64(Bytes& batch, std::size_t at, std::int64_t value) {
  protocol::Writer(protocol::MutableBytes(batch).subspan(at)).i64(value);
}
void set_attributes(Bytes& batch, int bits) {
  put16(batch, layout::kAttributes, static_cast<std::int16_t>(RecordBatch(batch).attributes() | bits));
}
void add_to_length(Bytes& batch, std::int32_t difference) {
  put32(batch, layout::kBatchLength, RecordBatch(batch).batch_length() + difference);
}

std::int64_t end_of(TestNode& node, const protocol::Uuid& topic) {
  return node.node().registry.find(topic, 0)->view().end.value;
}

struct BadCase {
  const char* name;
  ErrorCode expected;
  std::function<void(Bytes&)> spoil;  // a right batch of three records
  bool renew_crc = true;
};

const BadCase kBadBatches[] = {
    {"CrcWrong", ErrorCode::kCorruptMessage, [](Bytes& b) { b[layout::kCrc] ^= std::byte{1}; }, false},
    {"LengthOneTooSmall", ErrorCode::kCorruptMessage, [](Bytes& b) { add_to_length(b, -1); }, false},
    {"LengthOneTooLarge", ErrorCode::kInvalidRecord, [](Bytes& b) { add_to_length(b, 1); }, false},
    {"LengthNegative", ErrorCode::kCorruptMessage, [](Bytes& b) { put32(b, layout::kBatchLength, -1); }, false},
    {"LengthZero", ErrorCode::kCorruptMessage, [](Bytes& b) { put32(b, layout::kBatchLength, 0); }, false},
    {"LengthBelowHeader", ErrorCode::kCorruptMessage, [](Bytes& b) { put32(b, layout::kBatchLength, 48); }, false},
    {"LengthMax", ErrorCode::kInvalidRecord, [](Bytes& b) { put32(b, layout::kBatchLength, kInt32Max); }, false},
    {"BaseOffset", ErrorCode::kInvalidRecord, [](Bytes& b) { put64(b, layout::kBaseOffset, 1); }},
    {"CountZero", ErrorCode::kInvalidRecord, [](Bytes& b) { put32(b, layout::kRecordCount, 0); }},
    {"CountNegative", ErrorCode::kInvalidRecord, [](Bytes& b) { put32(b, layout::kRecordCount, -1); }},
    {"CountMax", ErrorCode::kInvalidRecord, [](Bytes& b) { put32(b, layout::kRecordCount, kInt32Max); }},
    {"CountIsNotTheDelta", ErrorCode::kInvalidRecord, [](Bytes& b) { put32(b, layout::kLastOffsetDelta, 3); }},
    {"TwoBatches", ErrorCode::kInvalidRecord,
     [](Bytes& b) {
       const Bytes again = b;
       b.insert(b.end(), again.begin(), again.end());
     },
     false},
    {"Empty", ErrorCode::kInvalidRecord, [](Bytes& b) { b.clear(); }, false},
    {"ControlBit", ErrorCode::kInvalidRecord, [](Bytes& b) { set_attributes(b, protocol::kControlBit); }},
    {"NoSequence", ErrorCode::kInvalidRecord, [](Bytes& b) { put64(b, layout::kProducerId, 5); }},
    {"TransactionalInARequestThatIsNot", ErrorCode::kTransactionalIdAuthorizationFailed,
     [](Bytes& b) { set_attributes(b, protocol::kTransactionalBit); }},
    {"Magic0", ErrorCode::kInvalidRecord, [](Bytes& b) { b[layout::kMagic] = std::byte{0}; }, false},
    {"Magic1", ErrorCode::kInvalidRecord, [](Bytes& b) { b[layout::kMagic] = std::byte{1}; }, false},
    {"Magic3", ErrorCode::kCorruptMessage, [](Bytes& b) { b[layout::kMagic] = std::byte{3}; }, false},
    {"MagicNegative", ErrorCode::kCorruptMessage, [](Bytes& b) { b[layout::kMagic] = std::byte{0xFF}; }, false},
    {"Codec5", ErrorCode::kUnsupportedCompressionType, [](Bytes& b) { put16(b, layout::kAttributes, 5); }},
    {"Codec6", ErrorCode::kUnsupportedCompressionType, [](Bytes& b) { put16(b, layout::kAttributes, 6); }},
    {"Codec7", ErrorCode::kUnsupportedCompressionType, [](Bytes& b) { put16(b, layout::kAttributes, 7); }},
    {"AnotherCodecThanItSays", ErrorCode::kInvalidRecord,
     [](Bytes& b) { put16(b, layout::kAttributes, RecordBatch(b).attributes() == 1 ? 3 : 1); }},
};

class ProduceBadBatch : public testing::TestWithParam<BadCase> {};

TEST_P(ProduceBadBatch, IsRefusedInEveryCodecAndVersionAndNothingIsStored) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  std::int64_t end = 0;
  for (const Codec codec : protocol::kAllCodecs) {
    Bytes bad = protocol::plain_batch(codec, 3);
    GetParam().spoil(bad);
    if (GetParam().renew_crc) protocol::renew_crc(bad);
    for (const std::int16_t version : kVersions) {
      const bool too_early = codec == Codec::kZstd && version < 7;
      if (too_early) continue;
      const ProduceTo to{.version = version, .id = topic};
      const Produced refused = produce(node, bad, to);
      ASSERT_EQ(refused.error, GetParam().expected) << static_cast<int>(codec) << " v" << version;
      EXPECT_EQ(refused.base_offset, -1);
      ASSERT_EQ(end_of(node, topic), end);
    }
    EXPECT_TRUE(std::holds_alternative<Refusal>(node.exchange(produce_frame(bad, {.acks = 0}))));
    ASSERT_EQ(produce(node, protocol::plain_batch(codec, 3)).base_offset, end);
    end += 3;
  }
}

INSTANTIATE_TEST_SUITE_P(Kinds, ProduceBadBatch, testing::ValuesIn(kBadBatches),
                         [](const auto& each) { return std::string(each.param.name); });

struct BadRecordCase {
  const char* name;
  std::function<void(protocol::LooseRecord&)> spoil;
  int length_difference = 0;  // between what the record says and what it has
};

const BadRecordCase kBadRecords[] = {
    {"AttributesMissing", [](protocol::LooseRecord& r) { r.attributes.clear(); }},
    {"VarintOfSix", [](protocol::LooseRecord& r) { r.key = "\x82\x80\x80\x80\x80" + std::string(1, '\0') + "k"; }},
    {"TimestampDeltaOfEleven",
     [](protocol::LooseRecord& r) { r.timestamp_delta = std::string(10, '\x80') + std::string(1, '\0'); }},
    {"BytesAfterTheHeaders", [](protocol::LooseRecord& r) { r.headers += 'x'; }},
    {"LengthOneTooSmall", [](protocol::LooseRecord&) {}, -1},
    {"LengthOneTooLarge", [](protocol::LooseRecord&) {}, 1},
    {"LengthPastTheBatch", [](protocol::LooseRecord&) {}, 1000},
    {"HeaderCountNegative", [](protocol::LooseRecord& r) { r.headers = protocol::varint_text(-1); }},
    {"HeaderCountTooLarge", [](protocol::LooseRecord& r) { r.headers = protocol::varint_text(1000); }},
    {"HeaderKeyNull",
     [](protocol::LooseRecord& r) { r.headers = protocol::varint_text(1) + protocol::varint_text(-1); }},
    {"HeaderKeyPastTheEnd",
     [](protocol::LooseRecord& r) { r.headers = protocol::varint_text(1) + protocol::varint_text(9) + "h"; }},
    {"HeaderValueMinusTwo",
     [](protocol::LooseRecord& r) {
       r.headers = protocol::varint_text(1) + protocol::varint_text(1) + "h" + protocol::varint_text(-2);
     }},
    {"OffsetDelta", [](protocol::LooseRecord& r) { r.offset_delta = protocol::varint_text(7); }},
    {"KeyLengthMinusTwo", [](protocol::LooseRecord& r) { r.key = protocol::varint_text(-2); }},
    {"ValueLengthMinusTwo", [](protocol::LooseRecord& r) { r.value = protocol::varint_text(-2); }},
    {"ValuePastTheEnd", [](protocol::LooseRecord& r) { r.value = protocol::varint_text(99) + "v"; }},
};

class ProduceBadRecord : public testing::TestWithParam<BadRecordCase> {};

TEST_P(ProduceBadRecord, FirstMiddleOrLastIsRefusedWithItsBatch) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  for (const Codec codec : protocol::kAllCodecs) {
    for (std::size_t bad = 0; bad < 3; ++bad) {
      std::string records;
      for (std::size_t i = 0; i < 3; ++i) {
        protocol::LooseRecord record;
        record.offset_delta = protocol::varint_text(static_cast<int>(i));
        if (i == bad) GetParam().spoil(record);
        const int difference = i == bad ? GetParam().length_difference : 0;
        records += protocol::varint_text(static_cast<int>(record.content().size()) + difference) + record.content();
      }
      const Bytes batch = protocol::batch_around(codec, records, 3);
      ASSERT_EQ(produce(node, batch).error, ErrorCode::kInvalidRecord) << static_cast<int>(codec) << " " << bad;
      ASSERT_EQ(end_of(node, topic), 0);
    }
  }
  EXPECT_EQ(produce(node, protocol::plain_batch(Codec::kNone, 3)).base_offset, 0);
}

INSTANTIATE_TEST_SUITE_P(Kinds, ProduceBadRecord, testing::ValuesIn(kBadRecords),
                         [](const auto& each) { return std::string(each.param.name); });

TEST(Produce, CapsMinInSyncReplicasAtTheReplicaCount) {
  TestNode node(TestNode::Settings{{"min.insync.replicas", "2"}});
  create_topic(node, "t");
  EXPECT_EQ(produce(node, batch_of_values({"v"}), {.acks = -1}).error, ErrorCode::kNone);
}

TEST(Produce, RefusesNullRecords) {
  TestNode node;
  create_topic(node, "t");
  EXPECT_EQ(produce(node, std::nullopt).error, ErrorCode::kInvalidRecord);
}

TEST(Produce, RefusesZstdBeforeVersionSeven) {
  TestNode node;
  create_topic(node, "t");
  const Bytes batch = protocol::plain_batch(Codec::kZstd, 3);
  for (std::int16_t version = 3; version < 7; ++version)
    EXPECT_EQ(produce(node, batch, {.version = version}).error, ErrorCode::kUnsupportedCompressionType);
  EXPECT_EQ(produce(node, batch, {.version = 7}).base_offset, 0);
}

TEST(Produce, NamesTheRecordWithoutAKeyOnACompactedTopic) {
  for (const char* const policy : {"compact", "compact,delete", "delete, compact"}) {
    SCOPED_TRACE(policy);
    TestNode node;
    create_topic(node, "t", 1, {{"cleanup.policy", policy}});
    const Bytes batch = batch_of_values({"a", "b"});
    EXPECT_EQ(produce(node, batch, {.version = 7}).error, ErrorCode::kInvalidRecord);
    const Produced refused = produce(node, batch, {.version = 8});
    EXPECT_EQ(refused.error, ErrorCode::kInvalidRecord);
    ASSERT_FALSE(refused.record_errors.empty());
    EXPECT_EQ(refused.record_errors[0].first, 0);
    EXPECT_FALSE(refused.record_errors[0].second.empty());
    EXPECT_FALSE(refused.message.empty());
  }
}

TEST(Produce, RefusesTimestampsOutOfRange) {
  TestNode node;
  create_topic(node, "t", 1, {{"message.timestamp.before.max.ms", "1000"}});
  EXPECT_EQ(produce(node, batch_of_values({"old"})).error, ErrorCode::kInvalidTimestamp);
  create_topic(node, "later", 1, {{"message.timestamp.after.max.ms", "1000"}});
  constexpr std::int64_t kYear2096 = 4'000'000'000'000;
  const Bytes late = protocol::build_owned({}, {{.timestamp = kYear2096, .value = "late"}});
  EXPECT_EQ(produce(node, late, {.topic = "later"}).error, ErrorCode::kInvalidTimestamp);
  create_topic(node, "append", 1, {{"message.timestamp.type", "LogAppendTime"}});
  Bytes batch = batch_of_values({"v"});
  set_attributes(batch, protocol::kLogAppendTimeBit);
  protocol::renew_crc(batch);
  EXPECT_EQ(produce(node, batch, {.topic = "append"}).error, ErrorCode::kInvalidTimestamp);
  EXPECT_GT(produce(node, batch_of_values({"v"}), {.topic = "append"}).log_append_time_ms, 0);
}

TEST(Produce, TellsWhereTheLogStartsWhenItRefusesWhatIsInABatch) {
  TestNode node;
  create_topic(node, "t", 1, {{"cleanup.policy", "compact"}, {"max.message.bytes", "200"}});
  EXPECT_EQ(produce(node, batch_of_values({"without a key"})).log_start_offset, 0);
  EXPECT_EQ(produce(node, batch_of_values({std::string(201, 'x')})).log_start_offset, -1) << "nobody looked into it";
  EXPECT_EQ(produce(node, std::nullopt).log_start_offset, -1);
}

TEST(Produce, RefusesABatchAboveMaxMessageBytes) {
  TestNode node;
  const Bytes batch = batch_of_values({std::string(200, 'x')});
  create_topic(node, "t", 1, {{"max.message.bytes", std::to_string(batch.size())}});
  EXPECT_EQ(produce(node, batch_of_values({std::string(201, 'x')})).error, ErrorCode::kMessageTooLarge);
  EXPECT_EQ(produce(node, batch).base_offset, 0);
}

TEST(Produce, StoresTheTrueMaximumOfTimestamps) {
  TestNode node;
  create_topic(node, "t");
  Bytes batch = batch_of_values({"a", "b"});
  put64(batch, layout::kMaxTimestamp, protocol::kExampleTimestamp + 5);
  protocol::renew_crc(batch);
  ASSERT_EQ(produce(node, batch).error, ErrorCode::kNone);
  const Bytes found = stored(node);
  EXPECT_EQ(RecordBatch(found).max_timestamp(), protocol::kExampleTimestamp);
  EXPECT_TRUE(RecordBatch(found).crc_matches());
}

TEST(Produce, PacksWithTheCodecOfTheTopic) {
  TestNode node;
  const Bytes batch = protocol::plain_batch(Codec::kLz4, 3);
  for (const auto& [name, bits] : {std::pair("producer", 3), std::pair("uncompressed", 0), std::pair("gzip", 1),
                                   std::pair("snappy", 2), std::pair("lz4", 3), std::pair("zstd", 4)}) {
    create_topic(node, name, 1, {{"compression.type", name}});
    ASSERT_EQ(produce(node, batch, {.topic = name}).error, ErrorCode::kNone);
    const Bytes found = stored(node, name);
    EXPECT_EQ(RecordBatch(found).codec_bits(), bits) << name;
    EXPECT_EQ(protocol::read_owned(found), protocol::read_owned(batch)) << name;
  }
}

/// One batch for each partition of t from 0 on, in one request.
std::vector<ErrorCode> produce_together(TestNode& node, const std::vector<Bytes>& batches,
                                        std::optional<std::string_view> transactional_id = std::nullopt) {
  constexpr std::int16_t kVersion = 12;
  BatchesByPartition partitions;
  for (const Bytes& batch : batches) partitions.emplace_back(static_cast<std::int32_t>(partitions.size()), batch);
  const Bytes frame = joined(std::get<Reply>(
      node.exchange(produce_frame_for_each(partitions, {.version = kVersion, .transactional_id = transactional_id}))));
  const auto body = protocol::ByteView(frame).subspan(reply_header_bytes({protocol::find_api(0), kVersion}));
  std::vector<ErrorCode> errors;
  for (const Produced& result : decode_each_produced(body, kVersion)) errors.push_back(result.error);
  return errors;
}

TEST(Produce, StoresGoodBatchesBesideBadOnes) {
  TestNode node;
  create_topic(node, "t", 3);
  const Bytes good = batch_of_values({"v"});
  Bytes bad = good;
  bad[layout::kCrc] ^= std::byte{1};
  EXPECT_EQ(produce_together(node, {good, bad, good}),
            (std::vector{ErrorCode::kNone, ErrorCode::kCorruptMessage, ErrorCode::kNone}));
  EXPECT_EQ(produce_together(node, {bad, good, bad}),
            (std::vector{ErrorCode::kCorruptMessage, ErrorCode::kNone, ErrorCode::kCorruptMessage}));
  for (std::int32_t partition = 0; partition < 3; ++partition)
    EXPECT_EQ(produce(node, good, {.partition = partition}).base_offset, 1) << partition;
}

TEST(Produce, RefusesTheWholeRequestForATransactionalBatchWithoutAnId) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t", 2);
  const Bytes good = batch_of_values({"v"});
  Bytes transactional = good;  // and of no producer
  set_attributes(transactional, protocol::kTransactionalBit);
  protocol::renew_crc(transactional);
  EXPECT_EQ(produce_together(node, {good, transactional}),
            std::vector(2, ErrorCode::kTransactionalIdAuthorizationFailed));
  EXPECT_EQ(end_of(node, topic), 0);
  EXPECT_EQ(produce_together(node, {good, transactional}, "id"),
            (std::vector{ErrorCode::kNone, ErrorCode::kInvalidRecord}));
}

TEST(Produce, AnswersEachKindOfAcks) {
  TestNode node;
  create_topic(node, "t");
  const Bytes batch = batch_of_values({"v"});
  EXPECT_EQ(produce(node, batch, {.acks = 1}).base_offset, 0);
  EXPECT_EQ(produce(node, batch, {.acks = -1}).base_offset, 1);
  EXPECT_EQ(produce(node, batch, {.acks = 2}).error, ErrorCode::kInvalidRequiredAcks);
  EXPECT_TRUE(std::holds_alternative<NoReply>(node.exchange(produce_frame(batch, {.acks = 0}))));
  EXPECT_EQ(produce(node, batch).base_offset, 3) << "acks=0 was stored, acks=2 not";
}

TEST(Produce, ClosesTheConnectionOnAnyErrorWithoutAcks) {
  TestNode node;
  create_topic(node, "t");
  Bytes bad = batch_of_values({"v"});
  bad[layout::kCrc] ^= std::byte{1};
  EXPECT_TRUE(std::holds_alternative<Refusal>(node.exchange(produce_frame(bad, {.acks = 0}))));
  const Bytes good = batch_of_values({"v"});
  EXPECT_TRUE(std::holds_alternative<Refusal>(node.exchange(produce_frame(good, {.topic = "none", .acks = 0}))));
}

TEST(Produce, DoesNotKnowOtherTopicsAndPartitions) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  const Bytes batch = batch_of_values({"v"});
  EXPECT_EQ(produce(node, batch, {.topic = "none"}).error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(produce(node, batch, {.partition = 1}).error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(produce(node, batch, {.partition = -1}).error, ErrorCode::kUnknownTopicOrPartition);
  EXPECT_EQ(produce(node, batch, {.version = 13, .id = protocol::uuid_from_halves(7, 7)}).error,
            ErrorCode::kUnknownTopicId);
  EXPECT_EQ(produce(node, batch, {.version = 13, .id = topic}).base_offset, 0);
}

TEST(Produce, AnswersARetryWithTheFirstOffsetAndStoresItOnce) {
  TestNode node;
  const protocol::Uuid topic = create_topic(node, "t");
  const auto batch_at = [](std::int32_t sequence, std::int16_t epoch) {
    return batch_of_values({"a", "b"}, {.producer_id = 9, .producer_epoch = epoch, .base_sequence = sequence});
  };
  EXPECT_EQ(produce(node, batch_at(0, 1)).base_offset, 0);
  const Produced again = produce(node, batch_at(0, 1));
  EXPECT_EQ(again.base_offset, 0);
  EXPECT_EQ(again.log_append_time_ms, protocol::kExampleTimestamp) << "as Kafka: the batch's own";
  EXPECT_EQ(end_of(node, topic), 2);
  EXPECT_EQ(produce(node, batch_at(3, 1)).error, ErrorCode::kOutOfOrderSequenceNumber);
  EXPECT_EQ(produce(node, batch_at(2, 0)).error, ErrorCode::kInvalidProducerEpoch);
  EXPECT_EQ(produce(node, batch_at(2, 1)).base_offset, 2);
}

TEST(Produce, AnswersARetryOnlyWhenTheFirstTryIsDurable) {
  NarrowStore disk;
  TestNode node({}, &disk);
  create_topic(node, "t");
  const auto batch_at = [](std::int32_t sequence) {
    return batch_of_values({"a", "b"}, {.producer_id = 9, .producer_epoch = 0, .base_sequence = sequence});
  };
  disk.stuck_at = disk.progress().synced.value;
  for (const char* const attempt : {"first", "second"})
    EXPECT_EQ(produce(node, batch_at(0), {.timeout_ms = 1}).error, ErrorCode::kRequestTimedOut) << attempt;
  disk.stuck_at = -1;
  EXPECT_EQ(produce(node, batch_at(0)).base_offset, 0);
  EXPECT_EQ(produce(node, batch_at(2)).base_offset, 2) << "it was stored once";
}

struct SentBatch {
  std::int32_t sequence;
  std::size_t records;
  ErrorCode error;
  std::int64_t base_offset;
};
constexpr ErrorCode kOut = ErrorCode::kOutOfOrderSequenceNumber;

struct SequenceCase {
  const char* name;
  std::vector<SentBatch> batches;
};

class ProduceSequence : public testing::TestWithParam<SequenceCase> {};

TEST_P(ProduceSequence, IsJudgedAlikeWithARestartBeforeEachBatch) {
  for (const bool restarted : {false, true}) {
    storage::MemoryStore store;
    std::optional<TestNode> node;
    node.emplace(TestNode::Settings{}, &store);
    create_topic(*node, "t");
    for (const SentBatch& sent : GetParam().batches) {
      if (restarted) node.emplace(TestNode::Settings{}, &store);
      const std::vector<std::string> values(sent.records, "v");
      const Bytes batch =
          batch_of_values(values, {.producer_id = 9, .producer_epoch = 0, .base_sequence = sent.sequence});
      const Produced told = produce(*node, batch);
      EXPECT_EQ(told.error, sent.error) << sent.sequence << " restarted: " << restarted;
      EXPECT_EQ(told.base_offset, sent.base_offset) << sent.sequence << " restarted: " << restarted;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(
    Table, ProduceSequence,
    testing::Values(
        SequenceCase{"counts_records", {{0, 3, ErrorCode::kNone, 0}, {3, 1, ErrorCode::kNone, 3}, {5, 1, kOut, -1}}},
        SequenceCase{"goes_on_with_zero_after_the_largest",
                     {{kInt32Max - 1, 3, ErrorCode::kNone, 0}, {1, 1, ErrorCode::kNone, 3}}},
        SequenceCase{"begins_anywhere", {{7, 1, ErrorCode::kNone, 0}, {8, 1, ErrorCode::kNone, 1}}},
        SequenceCase{
            "waits_for_what_is_missing",
            {{0, 1, ErrorCode::kNone, 0}, {2, 1, kOut, -1}, {1, 1, ErrorCode::kNone, 1}, {2, 1, ErrorCode::kNone, 2}}},
        SequenceCase{"remembers_five",
                     {{0, 1, ErrorCode::kNone, 0},
                      {1, 1, ErrorCode::kNone, 1},
                      {2, 1, ErrorCode::kNone, 2},
                      {3, 1, ErrorCode::kNone, 3},
                      {4, 1, ErrorCode::kNone, 4},
                      {5, 1, ErrorCode::kNone, 5},
                      {6, 1, ErrorCode::kNone, 6},
                      {6, 1, ErrorCode::kNone, 6},
                      {2, 1, ErrorCode::kNone, 2},
                      {1, 1, kOut, -1},
                      {0, 1, kOut, -1}}}),
    [](const auto& each) { return std::string(each.param.name); });

}  // namespace
}  // namespace braid::broker::produce_test
