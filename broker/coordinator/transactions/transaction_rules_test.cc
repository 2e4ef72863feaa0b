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

TEST(TransactionRecord, MatchesTheDocument) {
  const ProducerIdentity producer{ProducerId{7}, 4};
  const TransactionMetadata prepared = *decide_end(in(ongoing(producer)), producer, kV2, true).next;
  const CoordinatorRecord record = transaction_record("id", &prepared);
  std::string documented;
  for (const auto& line : protocol::hex_examples("docs/formats/transaction_records.md", "hex prepared commit"))
    documented += protocol::to_hex(line.bytes);
  EXPECT_EQ(protocol::to_hex(record.key) + protocol::to_hex(*record.value), documented);
  for (std::size_t size = 0; size < record.value->size(); ++size)
    EXPECT_TRUE(decode_transaction_value(record.value_view()->first(size)).has_error()) << size;
}

}  // namespace
}  // namespace braid::broker::transaction_rules_test
