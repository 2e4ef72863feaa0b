#include "tools/bench/client/ledger.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

namespace braid::bench::ledger_test {

constexpr Fingerprint kFirst{.records = 2, .size_bytes = 100, .body_crc = 1};
constexpr Fingerprint kSecond{.records = 2, .size_bytes = 100, .body_crc = 2};

Ledger ledger_of(std::initializer_list<std::pair<std::int64_t, Fingerprint>> batches) {
  Ledger ledger(Offsets{10});
  for (const auto& [offset, batch] : batches) ledger.add(0, offset, batch);
  return ledger;
}

TEST(Ledger, AcceptsAcknowledgementsInAnyOrder) {
  const Ledger written = ledger_of({{12, kSecond}, {10, kFirst}});
  EXPECT_TRUE(written.verify(ledger_of({{10, kFirst}, {12, kSecond}}), 0).has_value());
  EXPECT_EQ(written.end_offset(0), 14);
}

TEST(Ledger, DetectsLostChangedAndReorderedBatches) {
  const Ledger written = ledger_of({{10, kFirst}, {12, kSecond}});
  const auto complaint = [&](const Ledger& read) { return written.verify(read, 0).error().message; };
  EXPECT_TRUE(complaint(ledger_of({{10, kFirst}})).ends_with("4 records were written and 2 read"));
  EXPECT_TRUE(complaint(ledger_of({{10, kFirst}, {12, kFirst}})).ends_with("differ from the bytes written"));
  EXPECT_TRUE(complaint(ledger_of({{10, kSecond}, {12, kFirst}})).ends_with("acknowledged offsets"));
}

TEST(Ledger, ComparesOnlyContentWithoutAcknowledgements) {
  const Ledger written = ledger_of({{Ledger::kUnknownOffset, kFirst}});
  EXPECT_TRUE(written.verify(ledger_of({{10, kFirst}}), 0).has_value());
  EXPECT_TRUE(written.verify(ledger_of({{10, kSecond}}), 0).has_error());
}

TEST(Ledger, KnowsWhichOffsetsWereAcknowledged) {
  const Ledger written = ledger_of({{20, kFirst}, {14, kFirst}, {10, kFirst}, {18, kFirst}});
  std::string covered;
  for (std::int64_t offset = 10; offset < 24; ++offset) covered += written.covers(0, offset) ? 'x' : '.';
  EXPECT_EQ(covered, "xx..xx..xxxx..");
  EXPECT_EQ(written.end_offset(0), 22);
}

TEST(EndToEnd, MatchesABatchThatArrivesBeforeItsAcknowledgement) {
  EndToEnd timing;
  ASSERT_TRUE(timing.report(0, 7, 5.25).has_value());
  ASSERT_TRUE(timing.report(1, 7, 9).has_value());
  ASSERT_TRUE(timing.report(0, 7, 5).has_value());
  EXPECT_EQ(timing.latencies().count(), 1U);
  EXPECT_DOUBLE_EQ(timing.latencies().percentile_ms(100), 250);
}

}  // namespace braid::bench::ledger_test
