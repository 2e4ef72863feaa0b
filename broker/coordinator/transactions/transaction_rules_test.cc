// What the comparison with Kafka cannot reach: prepared states, exhausted epochs and the stored bytes.
#include "broker/coordinator/transactions/transaction_rules.h"

#include <gtest/gtest.h>

#include "protocol/base/hex.h"
#include "protocol/testing/document_example.h"

namespace braid::broker::transaction_rules_test {
namespace {

using protocol::ErrorCode;
using protocol::ProducerId;
using enum TransactionVersion;

constexpr ProducerIdentity kExhausted{ProducerId{7}, 32766};
constexpr ProducerIdentity kRotated{ProducerId{8}, 0};

TransactionMetadata ongoing(ProducerIdentity producer) {
  return {.producer = producer,
          .state = TransactionState::kOngoing,
          .timeout_ms = 60'000,
          .started_at_ms = 1'700'000'000'000,
          .partitions = {{"t", 0}, {"t", 2}}};
}
TransactionInput in(const TransactionMetadata& current) { return {&current, 1'700'000'000'001, kRotated.id}; }

TEST(TransactionRules, APreparedTransactionTakesNoOtherDecision) {
  const ProducerIdentity producer{ProducerId{7}, 4};
  for (const TransactionVersion version : {kV1, kV2}) {
    const TransactionMetadata prepared = *decide_end(in(ongoing(producer)), producer, version, true).next;
    for (const TransactionDecision& decision :
         {decide_end(in(prepared), producer, version, true), decide_init(in(prepared), 1, {}),
          decide_add(in(prepared), prepared.producer, version, {}), decide_verify(in(prepared), prepared.producer, {})})
      EXPECT_TRUE(decision.error == ErrorCode::kConcurrentTransactions && !decision.next);
    EXPECT_EQ(decide_end(in(prepared), producer, version, false).error, ErrorCode::kInvalidTxnState);
  }
}

TEST(TransactionRules, ACommitInTheLastEpochWritesMarkersForTheOldIdAndReturnsANewOne) {
  const TransactionMetadata before = ongoing(kExhausted);
  EXPECT_TRUE(decide_end({&before}, kExhausted, kV2, true).needs_id);
  const TransactionDecision decision = decide_end(in(before), kExhausted, kV2, true);
  EXPECT_EQ(decision.producer, kRotated);
  EXPECT_EQ(decision.next->producer, (ProducerIdentity{kExhausted.id, 32767}));
  EXPECT_EQ(decide_add(in(*decision.next), kRotated, kV2, {}).error, ErrorCode::kConcurrentTransactions);
  const TransactionMetadata reloaded = *decode_transaction_value(*transaction_record("id", &*decision.next).value);
  const TransactionMetadata complete = complete_transaction(reloaded, 0);
  EXPECT_EQ(decide_end(in(complete), kExhausted, kV2, true).producer, kRotated) << "a retry";
  EXPECT_EQ(decide_add(in(complete), kRotated, kV2, {}).error, ErrorCode::kNone);
}

TEST(TransactionRules, NoClientGetsTheEpochThatATimeoutUsedUp) {
  const TransactionMetadata aborted = complete_transaction(fence_transaction(ongoing(kExhausted), 0), 0);
  EXPECT_EQ(decide_add(in(aborted), aborted.producer, kV2, {}).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(decide_end(in(aborted), kExhausted, kV2, false).producer, kRotated);
  EXPECT_EQ(decide_init(in(aborted), 1, kExhausted).producer, kRotated);
  EXPECT_EQ(decide_init(in(aborted), 1, {}).producer, kRotated);
}

TEST(TransactionRules, AnInitThatRotatesTheIdCanBeRetriedUntilAnotherInstanceStarts) {
  TransactionMetadata current{.producer = kExhausted};
  for (int attempt = 0; attempt < 3; ++attempt) {
    const TransactionDecision decision = decide_init(in(current), 1, kExhausted);
    ASSERT_EQ(decision.producer, kRotated);
    current = *decision.next;
  }
  EXPECT_EQ(decide_init(in(*decide_init(in(current), 1, {}).next), 1, kExhausted).error, ErrorCode::kProducerFenced);
}

constexpr ProducerIdentity kTheirs{ProducerId{3}, 4};
constexpr ProducerIdentity kTheirsBumped{kTheirs.id, 5};
constexpr std::int64_t kRenewMs = 1000;

TransactionMetadata on_source(ProducerIdentity producer, TransactionState state) {
  return {.producer = producer, .state = state, .timeout_ms = 3'600'000};
}
/// As the next coordinator loads it.
TransactionMetadata reload(const TransactionMetadata& metadata) {
  return *decode_transaction_value(*transaction_record("id", &metadata).value);
}
TransactionMetadata copy_of(ProducerIdentity producer, TransactionState state) {
  return reload(*decide_copy({nullptr, 1'700'000'000'001}, on_source(producer, state), kRenewMs).next);
}

TEST(TransactionCopy, ARepeatedCommitGetsTheResponseOfTheSource) {
  using enum TransactionState;
  struct Case {
    const char* name;
    ProducerIdentity described;
    TransactionState state;
    TransactionVersion version;
    ErrorCode expected;
  };
  const std::vector<Case> cases = {
      {"committed in version 1", kTheirs, kCompleteCommit, kV1, ErrorCode::kNone},
      {"committed in version 2", kTheirsBumped, kCompleteCommit, kV2, ErrorCode::kNone},
      {"committed in version 2, repeated in 1", kTheirsBumped, kCompleteCommit, kV1, ErrorCode::kProducerFenced},
      {"prepared", kTheirs, kPrepareCommit, kV1, ErrorCode::kNone},
      {"aborted in version 1", kTheirs, kCompleteAbort, kV1, ErrorCode::kInvalidTxnState},
      {"aborted in version 2", kTheirsBumped, kPrepareAbort, kV2, ErrorCode::kProducerFenced},
      {"open in version 1", kTheirs, kOngoing, kV1, ErrorCode::kProducerFenced},
      {"open in version 2", kTheirs, kOngoing, kV2, ErrorCode::kProducerFenced},
      {"initialized again", kTheirsBumped, kEmpty, kV2, ErrorCode::kProducerFenced},
      {"another producer", {ProducerId{9}, 0}, kCompleteCommit, kV2, ErrorCode::kInvalidProducerIdMapping}};
  for (const Case& each : cases) {
    const TransactionDecision decision =
        decide_end(in(copy_of(each.described, each.state)), kTheirs, each.version, true);
    EXPECT_EQ(decision.error, each.expected) << each.name;
    EXPECT_FALSE(decision.next) << each.name;
  }
  EXPECT_EQ(decide_end(in(copy_of({ProducerId{9}, 0}, kCompleteCommit)), kExhausted, kV2, true).error,
            ErrorCode::kNone);
}

TEST(TransactionCopy, NoProducerWritesWithTheIdOfTheSource) {
  const TransactionMetadata copy = copy_of(kTheirs, TransactionState::kCompleteCommit);
  EXPECT_EQ(decide_add(in(copy), kTheirs, kV2, {}).error, ErrorCode::kInvalidProducerIdMapping);
  EXPECT_TRUE(decide_init({&copy}, 1, {}).needs_id);
  const ProducerIdentity local{kRotated.id, 5};
  EXPECT_EQ(decide_init(in(copy), 1, {}).producer, local);
  TransactionMetadata current = copy;
  for (int attempt = 0; attempt < 3; ++attempt) {
    const TransactionDecision decision = decide_init(in(current), 1, kTheirs);
    ASSERT_EQ(decision.producer, local);
    current = *decision.next;
  }
  current = reload(*decide_add(in(current), local, kV2, {}).next);
  for (const ProducerIdentity stale : {kTheirs, kTheirsBumped}) {
    EXPECT_EQ(decide_end(in(current), stale, kV1, true).error, ErrorCode::kProducerFenced);
    EXPECT_EQ(decide_end(in(current), stale, kV2, true).error, ErrorCode::kProducerFenced);
    EXPECT_EQ(decide_init(in(current), 1, stale).error, ErrorCode::kProducerFenced);
  }
}

TEST(TransactionCopy, ItFollowsTheSourceUntilALocalProducerHasTheId) {
  const TransactionMetadata before = on_source(kTheirs, TransactionState::kCompleteCommit);
  const TransactionMetadata after = on_source(kTheirsBumped, TransactionState::kCompleteCommit);
  const TransactionMetadata copy = copy_of(kTheirs, before.state);
  EXPECT_FALSE(decide_copy(in(copy), before, kRenewMs).next);
  EXPECT_TRUE(decide_copy({&copy, copy.updated_at_ms + kRenewMs}, before, kRenewMs).next);
  EXPECT_EQ(decide_copy(in(copy), after, kRenewMs).next->producer, kTheirsBumped);

  const TransactionMetadata taken = reload(*decide_init(in(copy), 1, {}).next);
  const TransactionMetadata aborted = reload(*decide_abort_copy(in(copy)).next);
  for (const TransactionMetadata& local : {taken, aborted}) {
    EXPECT_FALSE(decide_copy(in(local), before, 0).is_in_use);
    EXPECT_TRUE(decide_copy(in(local), after, 0).is_in_use);
    EXPECT_FALSE(decide_copy(in(local), before, 0).next || decide_copy(in(local), after, 0).next);
    EXPECT_FALSE(decide_abort_copy(in(local)).next);
    EXPECT_EQ(decide_end(in(local), kTheirs, kV1, true).error, ErrorCode::kProducerFenced);
  }
  EXPECT_TRUE(decide_copy(in(before), before, 0).is_in_use) << "Braid has issued the same producer id";
}

TEST(TransactionRecord, TheIdentityOnTheSourceFollowsKafkasValue) {
  TransactionMetadata metadata = ongoing(kRotated);
  std::string documented = protocol::to_hex(*transaction_record("id", &metadata).value);
  for (const auto& line :
       protocol::hex_examples("docs/internals/formats/transaction_records.md", "hex source identity"))
    documented += protocol::to_hex(line.bytes);
  metadata.source = kTheirs;
  EXPECT_EQ(protocol::to_hex(*transaction_record("id", &metadata).value), documented);
  EXPECT_EQ(reload(metadata), metadata);
}

TEST(TransactionRules, ANewInstanceGetsANewIdIfAPartitionMayKnowLaterEpochs) {
  const TransactionMetadata current{.producer = {ProducerId{7}, 3}};
  TransactionInput input = in(current);
  input.epoch_may_repeat = true;
  EXPECT_EQ(decide_init(input, 1, {}).producer, (ProducerIdentity{kRotated.id, 4}));
  EXPECT_EQ(decide_init(input, 1, current.producer).producer, (ProducerIdentity{ProducerId{7}, 4}));
  input.unused_id.reset();
  EXPECT_TRUE(decide_init(input, 1, {}).needs_id);
}

TEST(TransactionRules, AnInstanceWhoseIdWasReplacedIsFenced) {
  const ProducerIdentity replaced{ProducerId{7}, 3};
  const TransactionMetadata before{.producer = replaced};
  TransactionInput input = in(before);
  input.epoch_may_repeat = true;
  const TransactionMetadata renewed = *decide_init(input, 1, {}).next;
  EXPECT_EQ(decide_init(in(renewed), 1, replaced).error, ErrorCode::kProducerFenced);
  const TransactionDecision added = decide_add(in(renewed), renewed.producer, kV1, {});
  ASSERT_TRUE(added.next.has_value());
  const TransactionMetadata reloaded = *decode_transaction_value(*transaction_record("id", &*added.next).value);
  EXPECT_EQ(decide_end(in(reloaded), replaced, kV1, true).error, ErrorCode::kProducerFenced);
  EXPECT_EQ(decide_add(in(reloaded), replaced, kV1, {}).error, ErrorCode::kProducerFenced);
}

TEST(TransactionRecord, MatchesTheDocument) {
  const ProducerIdentity producer{ProducerId{7}, 4};
  const TransactionMetadata prepared = *decide_end(in(ongoing(producer)), producer, kV2, true).next;
  const CoordinatorRecord record = transaction_record("id", &prepared);
  std::string documented;
  for (const auto& line :
       protocol::hex_examples("docs/internals/formats/transaction_records.md", "hex prepared commit"))
    documented += protocol::to_hex(line.bytes);
  EXPECT_EQ(protocol::to_hex(record.key) + protocol::to_hex(*record.value), documented);
  for (std::size_t size = 0; size < record.value->size(); ++size)
    EXPECT_TRUE(decode_transaction_value(record.value_view()->first(size)).has_error()) << size;
}

}  // namespace
}  // namespace braid::broker::transaction_rules_test
