// The transaction state of a partition, against a model that looks at the whole log every time.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/partition/partition_errc.h"
#include "broker/partition/transaction_guard.h"
#include "broker/testing/test_requests.h"
#include "protocol/base/hex.h"
#include "protocol/records/control_batch.h"
#include "protocol/testing/document_example.h"
#include "storage/env/split_mix.h"

namespace braid::broker::producer_transactions_test {
namespace {

using protocol::ControlType;
using protocol::ProducerId;
using storage::AbortedTransaction;
using storage::Offset;

constexpr protocol::WallTime kNow{1'700'000'000'000};

/// One offset of the log.
struct Write {
  std::int64_t producer = 0;
  std::optional<ControlType> marker = {};
  std::int16_t epoch = 0;

  void apply_to(ProducerTable& table, std::int64_t offset, bool reversible = false) const {
    const protocol::Bytes batch =
        marker
            ? protocol::build_end_txn_batch({*marker, producer, epoch, 3}, kNow)
            : batch_of_values(
                  {"v"}, {.producer_id = producer, .producer_epoch = epoch, .base_sequence = 0, .transactional = true});
    table.apply(protocol::RecordBatch(batch), Offset{offset}, {}, kNow, reversible);
  }
};

void expect_model(const ProducerTable& table, const std::vector<Write>& writes, Offset committed, Offset begin,
                  Offset end) {
  std::map<std::int64_t, Offset> open;
  std::vector<AbortedTransaction> aborted;
  for (Offset at{0}; at < committed; ++at.value) {
    const Write& write = writes[static_cast<std::size_t>(at.value)];
    const Offset first = open.try_emplace(write.producer, at).first->second;
    if (write.marker == ControlType::kAbort && first < at && first < end && at >= begin)
      aborted.push_back({write.producer, first, at});
    if (write.marker) open.erase(write.producer);
  }
  std::ranges::sort(aborted, {}, &AbortedTransaction::first);
  Offset stable = committed;
  for (const auto& [producer, first] : open) stable = std::min(stable, first);
  EXPECT_EQ(std::min(committed, table.first_unstable_offset().value_or(committed)), stable);
  EXPECT_TRUE(table.find_aborted(begin, end) == aborted) << "in [" << begin.value << ", " << end.value << ")";
}

TEST(ProducerTransactions, MatchTheModelThroughCommitsTruncationsSnapshotsAndDeletions) {
  storage::SplitMix random(22);
  const auto between = [&](std::int64_t first, std::int64_t last) {
    return first + static_cast<std::int64_t>(random.next() % static_cast<std::uint64_t>(last - first + 1));
  };
  ProducerTable table;
  std::vector<Write> writes;
  Offset start{0};
  Offset committed{0};
  for (int round = 0; round < 200 && !HasFailure(); ++round) {
    for (int i = 0; i < 20; ++i) {
      Write& write =
          writes.emplace_back(Write{between(0, 200) == 0 ? 9 : between(1, 4) << 40});  // 9 has long transactions
      if (between(0, 2) == 0) write.marker = between(0, 3) == 0 ? ControlType::kCommit : ControlType::kAbort;
      write.apply_to(table, std::ssize(writes) - 1, true);
    }
    table.commit(committed = Offset{between(committed.value, std::ssize(writes))});
    writes.resize(static_cast<std::size_t>(between(committed.value, std::ssize(writes))));
    ASSERT_TRUE(table.roll_back(Offset{std::ssize(writes)}));
    if (round % 3 == 0) {
      ASSERT_EQ(table.reversible_from().value_or(committed), committed);
      ASSERT_TRUE(table.decode(table.encode()));
      for (std::int64_t at = committed.value; at < std::ssize(writes); ++at)
        writes[static_cast<std::size_t>(at)].apply_to(table, at, true);
    }
    if (round % 40 == 0)
      table.prune(storage::AgeClock(protocol::WallTime{kNow.milliseconds + 1}), 0, start = Offset{committed.value / 3});
    const Offset begin{between(start.value, committed.value)};
    expect_model(table, writes, committed, begin, Offset{begin.value + between(1, 100)});
  }
  EXPECT_EQ(table.transaction_counts().aborted, table.find_aborted(start, committed).size());
  EXPECT_FALSE(table.roll_back(Offset{committed.value - 1})) << "a committed batch needs a rebuild";
}

TEST(ProducerTransactions, MatchTheDocument) {
  ProducerTable table;
  Write{7}.apply_to(table, 100);
  Write{7, ControlType::kAbort, 1}.apply_to(table, 102);
  Write{7, {}, 1}.apply_to(table, 103);
  Write{7, ControlType::kCommit, 2}.apply_to(table, 104);
  table.commit(Offset{104});
  protocol::Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/producer_state.md", "hex transactions"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  EXPECT_EQ(protocol::to_hex(table.encode()), protocol::to_hex(documented));
  EXPECT_TRUE(table.encode_below(Offset{104}).empty());
  EXPECT_FALSE(table.encode_below(Offset{105}).empty());
  for (std::size_t size = 1; size < documented.size(); ++size)
    EXPECT_FALSE(table.decode(protocol::ByteView(documented).first(size))) << size;
  ASSERT_TRUE(table.decode(documented));
  EXPECT_EQ(table.first_unstable_offset(), Offset{103});
}

class Guards : public testing::Test {
 protected:
  TransactionGuard guard(TransactionVersion version = TransactionVersion::kV1) const {
    return {partition, ProducerId{7}, version, skipped};
  }
  void append(const Write& write) {
    write.apply_to(partition.producers(), end);
    partition.raise_high_watermark(Offset{++end}, 0);
  }
  void reload() { ASSERT_TRUE(partition.producers().decode(partition.producers().encode())); }

  Partition partition{std::make_shared<PartitionedTopic>(), nullptr, {}, Offset{0}, storage::LeaderEpoch{0}};
  SkippedMarkers skipped;
  std::int64_t end = 0;
  const boost::system::error_code ended = make_error_code(PartitionErrc::invalid_transaction_state);
  const boost::system::error_code retriable = make_error_code(PartitionErrc::not_leader);
};

TEST_F(Guards, FailOnlyIfTheirOwnTransactionHasEnded) {
  const TransactionGuard version1 = guard();
  const TransactionGuard version2 = guard(TransactionVersion::kV2);
  append({8, ControlType::kAbort});
  EXPECT_TRUE(version1.check(partition, 1).has_value());
  append({7, ControlType::kAbort, 1});
  EXPECT_EQ(version1.check(partition, 1).error(), ended);
  EXPECT_EQ(version2.check(partition, 0).error(), make_error_code(PartitionErrc::old_producer_epoch));
  EXPECT_TRUE(version2.check(partition, 1).has_value());
  const TransactionGuard next = guard();
  skipped.add(partition, ProducerId{8});
  EXPECT_TRUE(next.check(partition, 1).has_value());
  skipped.add(partition, ProducerId{7});
  reload();
  EXPECT_EQ(next.check(partition, 1).error(), ended);
}

TEST_F(Guards, AreIndependentOfAReload) {
  append({7});
  append({7, ControlType::kCommit});
  const TransactionGuard before_first = guard();
  reload();
  EXPECT_TRUE(before_first.check(partition, 0).has_value());
  append({7});
  const TransactionGuard while_open = guard();
  reload();
  EXPECT_TRUE(before_first.check(partition, 0).has_value());
  EXPECT_TRUE(while_open.check(partition, 0).has_value());
  append({7, ControlType::kCommit});
  reload();
  EXPECT_EQ(before_first.check(partition, 0).error(), ended);
  append({7});
  EXPECT_EQ(while_open.check(partition, 0).error(), ended) << "the next transaction is not the guarded one";
}

TEST_F(Guards, IgnoreTheOldMarkerOfAProducerThatAReloadBringsBack) {
  append({7, ControlType::kCommit});
  const protocol::Bytes saved = partition.producers().encode();
  partition.producers().clear();
  const TransactionGuard taken = guard();
  ASSERT_TRUE(partition.producers().decode(saved));
  EXPECT_TRUE(taken.check(partition, 0).has_value());
}

TEST_F(Guards, AskForARetryIfTheyCannotTell) {
  append({7});
  const TransactionGuard overtaken = guard();
  for (int count = 0; count < 5000; ++count) skipped.add(partition, ProducerId{8});
  EXPECT_EQ(overtaken.check(partition, 0).error(), retriable);
  const TransactionGuard forgotten = guard();
  partition.producers().clear();
  EXPECT_EQ(forgotten.check(partition, 0).error(), retriable);
}

TEST(ProducerTransactions, ABatchCannotOvertakeAFirstOneThatMustBeRetried) {
  ProducerTable table;
  table.expect_retry({ProducerId{7}, 0, 3, 4}, kNow);
  table.expect_retry({ProducerId{7}, 0, 5, 5}, kNow);
  EXPECT_TRUE(table.judge({ProducerId{7}, 0, 5, 5}).has_error());
  EXPECT_TRUE(table.judge({ProducerId{7}, 0, 3, 4}).has_value());
  table.prune(storage::AgeClock(protocol::WallTime{kNow.milliseconds + 1}), 0, Offset{0});
  EXPECT_TRUE(table.empty());
}

}  // namespace
}  // namespace braid::broker::producer_transactions_test
