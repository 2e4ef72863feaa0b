// What a client may see of a partition: the visible end, aborted transactions, and views.
#include "broker/partition/read/visible_reader.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/indexing/view_read.h"
#include "broker/partition/hosted_store.h"
#include "broker/testing/test_requests.h"
#include "protocol/records/control_batch.h"
#include "protocol/records/record_batch_iterator.h"
#include "storage/batches/gap_batch.h"
#include "storage/errors.h"
#include "storage/testing/memory_store.h"

namespace braid::broker::visible_reader_test {
namespace {

using protocol::ControlType;
using storage::Offset;
using Offsets = std::vector<std::int64_t>;
using Aborted = std::vector<storage::AbortedTransaction>;
using enum Isolation;

constexpr std::size_t kBytesMax = 1 << 20;
constexpr protocol::WallTime kNow{1'700'000'000'000};

/// Reads on a worker, and reports the log start and the compacted end that a test sets.
class ChangingStore final : public storage::MemoryStore {
 public:
  storage::PartitionView view(storage::PartitionId id) const override {
    storage::PartitionView changed = MemoryStore::view(id);
    changed.start.value += start;
    changed.compacted_end.value = compacted_end;
    return changed;
  }
  storage::Result<storage::ReadPlan> plan_read(storage::PartitionId id, const storage::ReadRequest& request) override {
    if (is_trimming) return make_error_code(storage::StorageErrc::offset_out_of_range);
    TRY(storage::ReadPlan plan, MemoryStore::plan_read(id, request));
    plan.from_memory = false;
    return plan;
  }
  std::int64_t start = 0;
  std::int64_t compacted_end = 0;
  bool is_trimming = false;
};

Offsets base_offsets(const VisibleReader::Outcome& outcome) {
  Offsets offsets;
  protocol::RecordBatchIterator batches(outcome.batches.copied);
  while (const auto batch = *batches.next()) offsets.push_back(batch->base_offset());
  return offsets;
}

/// Offsets: 0 is plain and has the tag "a", 1 is aborted by 2, 3 is plain, and 4 belongs to an open transaction.
class VisibleReads : public testing::Test {
 protected:
  VisibleReads() {
    append(tagged("a", {}));
    append(tagged("a", transactional(7)));
    append(protocol::build_end_txn_batch({ControlType::kAbort, 7, 0, 0}, kNow));
    append(tagged("b", {}));
    append(tagged("a", transactional(8)));
  }

  static protocol::BatchProperties transactional(std::int64_t producer) {
    return {.producer_id = producer, .producer_epoch = 0, .base_sequence = 0, .transactional = true};
  }
  static protocol::Bytes tagged(std::string_view tag, const protocol::BatchProperties& properties) {
    const protocol::RecordHeader header{std::as_bytes(std::span(std::string_view("tag"))),
                                        std::as_bytes(std::span(tag))};
    const protocol::NewRecord record{.timestamp = kNow.milliseconds, .headers = {&header, 1}};
    protocol::Compressor compressor;
    return *protocol::build_batch(properties, {&record, 1}, compressor, kBytesMax);
  }
  void append(const protocol::Bytes& batch) {
    const Offset end = partition_.store().append_internal(partition_, batch, kNow, storage::Purpose::kProduce)->end;
    node_.run_until([&] { return partition_.high_watermark() == end; });
  }

  /// Calls `meanwhile` between the plan and the end of the read.
  VisibleReader::Outcome read(std::int64_t from, Isolation isolation, const std::function<void()>& meanwhile = [] {}) {
    VisibleReader reader(node_.node().registry);
    reader.add(partition_, {Offset{from}, Offset{INT64_MAX}, kBytesMax}, isolation);
    if (view_) reader.filter(0, view_read(node_.node().indexer, *view_, partition_, isolation));
    bool is_done = false;
    reader.read(kBytesMax, [&] { is_done = true; });
    meanwhile();
    node_.run_until([&] { return is_done; });
    return std::move(reader.outcome(0));
  }

  const Aborted aborted_ = {{7, Offset{1}, Offset{2}}};
  ChangingStore store_;
  TestNode node_{{}, &store_};
  Partition& partition_ = *node_.node().registry.find(create_topic(node_, "t", 1, {{"tag.header", "tag"}}), 0);
  std::optional<ViewSettings> view_;
};

TEST_F(VisibleReads, AGapBatchIsSentOnlyIfNothingFollowsIt) {
  const storage::GapBatch gap = storage::make_gap_batch(2, kNow.milliseconds);
  for (const bool is_gap : {true, true, false, true, true})
    append(is_gap ? protocol::Bytes(gap.begin(), gap.end()) : tagged("a", {}));
  EXPECT_EQ(base_offsets(read(4, kReadUncommitted)), (Offsets{4, 9, 12}));
  EXPECT_EQ(base_offsets(read(10, kReadUncommitted)), Offsets{12});

  VisibleReader reader(node_.node().registry);
  reader.add(partition_, {Offset{5}, Offset{INT64_MAX}, 1}, kReadUncommitted);
  bool is_done = false;
  reader.read(kBytesMax, [&] { is_done = true; });
  node_.run_until([&] { return is_done; });
  EXPECT_EQ(base_offsets(reader.outcome(0)), Offsets{9}) << "the first batch with records may exceed the limit";
}

TEST_F(VisibleReads, AnOutcomeSaysWhetherItsBatchesLackRecords) {
  const storage::GapBatch gap = storage::make_gap_batch(2, kNow.milliseconds);
  append(protocol::Bytes(gap.begin(), gap.end()));
  EXPECT_FALSE(read(4, kReadUncommitted).batches.is_only_headers);
  EXPECT_TRUE(read(5, kReadUncommitted).batches.is_only_headers);
  EXPECT_FALSE(read(7, kReadUncommitted).batches.is_only_headers);
}

TEST_F(VisibleReads, ReadUncommittedEndsAtTheHighWatermarkAndListsNothing) {
  const protocol::Bytes unacknowledged = tagged("a", {});
  ASSERT_TRUE(
      partition_.store().append_internal(partition_, unacknowledged, kNow, storage::Purpose::kProduce).has_value());
  const auto outcome = read(0, kReadUncommitted);
  EXPECT_EQ(base_offsets(outcome), (Offsets{0, 1, 2, 3, 4}));
  EXPECT_FALSE(outcome.has_more);
  EXPECT_TRUE(outcome.aborted.empty());
}

TEST_F(VisibleReads, ReadCommittedEndsAtTheLastStableOffsetAndListsOverlappingAborts) {
  const auto outcome = read(0, kReadCommitted);
  EXPECT_EQ(base_offsets(outcome), (Offsets{0, 1, 2, 3}));
  EXPECT_EQ(outcome.batches.end, Offset{4});
  EXPECT_FALSE(outcome.has_more);
  EXPECT_TRUE(outcome.aborted == aborted_);
  EXPECT_TRUE(read(3, kReadCommitted).aborted.empty());
  EXPECT_EQ(base_offsets(read(4, kReadCommitted)), Offsets{});
}

TEST_F(VisibleReads, TheCommittedEndFollowsTheLogStartUpToTheHighWatermark) {
  append(tagged("a", {}));
  for (const auto& [start, end] : {std::pair{3, 4}, {5, 5}, {9, 6}}) {
    store_.start = start;
    EXPECT_EQ(visible_end(partition_, kReadCommitted).value, end) << start;
    EXPECT_EQ(visible_end(partition_, kReadUncommitted).value, 6) << start;
  }
}

TEST_F(VisibleReads, CommittedRecordsThatAreDeletedOrCompactedDuringTheReadAreStale) {
  for (std::int64_t* const moved : {&store_.start, &store_.compacted_end}) {
    const auto outcome = read(1, kReadCommitted, [&] { *moved = 3; });
    EXPECT_TRUE(outcome.stale);
    EXPECT_FALSE(outcome.trimmed);
    EXPECT_EQ(outcome.batches.bytes(), 0U);
    *moved = 0;
    EXPECT_FALSE(read(1, kReadUncommitted, [&] { *moved = 3; }).stale);
    *moved = 0;
    EXPECT_TRUE(read(1, kReadCommitted, [&] { *moved = 1; }).aborted == aborted_) << "the change is below the read";
    *moved = 0;
  }
}

TEST_F(VisibleReads, AnotherLeaderEpochInvalidatesTheList) {
  LogVersion version = LogVersion::of(partition_);
  EXPECT_TRUE(list_aborted(partition_, version, Offset{0}, Offset{4}) == aborted_);
  --version.epoch.value;
  EXPECT_FALSE(list_aborted(partition_, version, Offset{0}, Offset{4}).has_value());
}

TEST_F(VisibleReads, TransactionsThatCompactionHasRemovedAreNotListed) {
  store_.compacted_end = 3;
  const auto outcome = read(0, kReadCommitted);
  EXPECT_FALSE(outcome.stale);
  EXPECT_TRUE(outcome.aborted.empty());
}

TEST_F(VisibleReads, AViewHasItsOwnBatchesUnderTheSameRules) {
  view_ = ViewSettings{"t", {"a"}};
  EXPECT_EQ(base_offsets(read(0, kReadUncommitted)), (Offsets{0, 1, 2, 4}));
  const auto committed = read(0, kReadCommitted);
  EXPECT_EQ(base_offsets(committed), (Offsets{0, 1, 2, 3})) << "the last one is a skip marker";
  EXPECT_EQ(committed.batches.end, Offset{4});
  EXPECT_TRUE(committed.aborted == aborted_);
  EXPECT_TRUE(read(0, kReadCommitted, [&] { store_.compacted_end = 3; }).stale);
}

TEST_F(VisibleReads, RecordsThatAreBeingDeletedAreNoError) {
  store_.is_trimming = true;
  VisibleReader reader(node_.node().registry);
  reader.add(partition_, {Offset{0}, Offset{1}, kBytesMax}, kReadUncommitted);
  reader.read(kBytesMax, [] {});  // without a plan, it completes at once
  EXPECT_FALSE(reader.outcome(0).error);
  EXPECT_TRUE(reader.outcome(0).stale);
  EXPECT_TRUE(reader.outcome(0).trimmed);
}

}  // namespace
}  // namespace braid::broker::visible_reader_test
