#include "storage/segment/segment.h"

#include <gtest/gtest.h>

#include <chrono>
#include <thread>

#include "protocol/records/record_batch.h"
#include "storage/errors.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/test_batch.h"

namespace braid::storage::segment_test {
namespace {

using Bases = std::vector<std::int64_t>;
constexpr std::int64_t kBatchBytes = 1500;

class SegmentTest : public testing::Test {
 protected:
  void SetUp() override {
    expect_ok(files_.make_directory("p"));
    expect_ok(files_.sync_directory(""));
    segment_ = *Segment::create(cache_, stem_, Offset{100});
  }
  /// Two records, with ten times the base offset as their timestamp.
  static Result<void> append(Segment& to, std::int64_t base) {
    Bytes batch =
        make_batch({.count = 2, .body_bytes = kBatchBytes - protocol::kBatchHeaderBytes, .timestamp_max = 10 * base});
    protocol::stamp(batch, base, 0);
    const ByteView view = batch;
    return to.append({&view, 1});
  }
  void fill(std::int64_t begin, std::int64_t end, std::int64_t step = 2) {
    for (std::int64_t base = begin; base < end; base += step) expect_ok(append(*segment_, base));
  }
  static Bases bases_of(const Result<ReadBatches>& read) {
    Bases bases;
    for (const ByteView batch : read.value().batches) bases.push_back(protocol::RecordBatch(batch).base_offset());
    return bases;
  }
  Result<ReadBatches> read(std::int64_t from, std::size_t bytes_max = 1, std::optional<std::int64_t> timestamp = {}) {
    return read_segments({&segment_, 1}, {Offset{from}, Offset{1000}, bytes_max, timestamp});
  }
  void reattach(const SegmentInfo& known) { segment_ = std::make_shared<Segment>(cache_, stem_, known); }

  MemoryFileSystem files_;
  FileCache cache_{files_, 2};
  const std::string stem_ = segment_stem("p", Offset{100});
  std::shared_ptr<Segment> segment_;
};

TEST_F(SegmentTest, WritesIndexEntriesInKafkasFormat) {
  fill(100, 108);
  expect_ok(segment_->sync());
  EXPECT_EQ(text_of(files_, "p/00000000000000000100.index"), std::string("\0\0\0\x07\0\0\x11\x94", 8));
  EXPECT_EQ(text_of(files_, "p/00000000000000000100.timeindex"), std::string("\0\0\0\0\0\0\x04\x24\0\0\0\x07", 12));
}

TEST_F(SegmentTest, FindsEveryOffsetAndTimestampAcrossGaps) {
  fill(105, 150, 5);
  expect_ok(segment_->sync());
  fill(150, 200, 5);
  for (std::int64_t from = 196; from >= 102; --from) {
    EXPECT_EQ(bases_of(read(from)), Bases{(from + 3) / 5 * 5}) << from;
    EXPECT_EQ(bases_of(read(0, 1, 10 * (from - 1))), Bases{(from + 3) / 5 * 5}) << from;
  }
  EXPECT_EQ(bases_of(read(197)), Bases{});
  EXPECT_TRUE(segment_->verify().empty());
}

TEST_F(SegmentTest, ReadsAcrossSegmentsWithinTheDescriptorLimit) {
  SegmentList list;
  for (const std::int64_t base : {0, 10, 20, 30}) {
    list.push_back(*Segment::create(cache_, segment_stem("p", Offset{base}), Offset{base}));
    expect_ok(append(*list.back(), base + 1));
  }
  EXPECT_EQ(bases_of(read_segments(list, {Offset{3}, Offset{31}, SIZE_MAX})), (Bases{11, 21}));
  EXPECT_EQ(bases_of(read_segments(list, {Offset{0}, Offset{99}, 3 * kBatchBytes - 1})), (Bases{1, 11}));
  EXPECT_EQ(cache_.open_count(), 2U);
}

TEST_F(SegmentTest, PrefixEqualsTheEarlierState) {
  std::vector<SegmentInfo> states;
  for (std::int64_t base = 100; base < 130; base += 2) {
    states.push_back(segment_->info());
    expect_ok(append(*segment_, base));
  }
  for (const SegmentInfo& state : states) EXPECT_EQ(*segment_->prefix(Offset{state.end.value + 1}), state);
  expect_ok(segment_->truncate(states[5]));
  fill(110, 120);
  EXPECT_EQ(segment_->info(), states[10]);
  EXPECT_TRUE(segment_->verify().empty());
}

TEST_F(SegmentTest, RecoveryAdoptsOrTruncatesWhatFollowsTheKnownState) {
  fill(100, 110);
  const SegmentInfo known = segment_->info();
  fill(110, 120);
  const SegmentInfo whole = segment_->info();
  expect_ok(segment_->sync());
  put_text(files_, segment_->log_path(), 10 * kBatchBytes, "torn");
  reattach(known);
  EXPECT_EQ(segment_->recover([](const BatchSummary&) {})->truncated_bytes, 4);
  EXPECT_EQ(segment_->info(), whole);
  reattach(known);
  EXPECT_EQ(segment_->recover()->truncated_bytes, 5 * kBatchBytes);
  reattach(whole);
  EXPECT_EQ(segment_->recover().error(), make_error_code(StorageErrc::corrupt));
}

// The log's writer truncates, and must not wait for the paced reads of a punch.
TEST_F(SegmentTest, ATruncationEndsARunningPunch) {
  fill(100, 500);
  const SegmentInfo kept = segment_->prefix(Offset{480}).value();
  std::thread writer;
  int reads = 0;
  files_.observe([&](const MemoryCall& call) {
    if (call.operation != Operation::kRead || call.path != segment_->log_path() || reads++ > 0) return;
    writer = std::thread([&] { expect_ok(segment_->truncate(kept)); });
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (segment_->info() != kept && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  });
  const Result<PunchOutcome> punched = segment_->punch_below(Offset{400}, LentBytes::kWait);
  writer.join();
  files_.observe({});
  EXPECT_EQ(punched.value(), PunchOutcome::kPostponed);
  EXPECT_EQ(reads, 1);
  EXPECT_EQ(segment_->punch_below(Offset{400}, LentBytes::kWait).value(), PunchOutcome::kDone);
  EXPECT_EQ(bases_of(read(478, 1 << 20)), Bases{478});
}

TEST_F(SegmentTest, SurvivesCorruptAndMissingIndexes) {
  fill(100, 120);
  expect_ok(segment_->sync());
  put_text(files_, stem_ + kOffsetIndexSuffix, 7, "x");
  expect_ok(files_.remove_file(stem_ + kTimeIndexSuffix));
  EXPECT_EQ(bases_of(read(108)), Bases{108});
  EXPECT_EQ(bases_of(read(0, 1, 1150)), Bases{116});
  EXPECT_EQ(segment_->verify().size(), 2U);
  EXPECT_TRUE(segment_->recover()->reindexed);
  EXPECT_TRUE(segment_->verify().empty());
}

TEST_F(SegmentTest, NeverReturnsACorruptBatch) {
  fill(100, 120);
  put_text(files_, segment_->log_path(), kBatchBytes + 100, "body");
  put_text(files_, segment_->log_path(), 4 * kBatchBytes + 7, "m");  // base offset 108 becomes 109
  EXPECT_EQ(bases_of(read(100, SIZE_MAX)), Bases{100});
  EXPECT_EQ(read(102).error(), make_error_code(StorageErrc::corrupt));
  EXPECT_EQ(bases_of(read(104, SIZE_MAX)), (Bases{104, 106}));
  EXPECT_EQ(read(108).error(), make_error_code(StorageErrc::corrupt));
  EXPECT_EQ(bases_of(read(116)), Bases{116});
  EXPECT_EQ(segment_->verify().at(0).text, "corrupt batch at position 1500, offset 102");
}

TEST_F(SegmentTest, AnAppendCanBeRetriedButAFailedSyncCannot) {
  files_.plan({.operation = Operation::kWrite, .error = ENOSPC});
  EXPECT_TRUE(append(*segment_, 100).has_error());
  fill(100, 104);
  EXPECT_EQ(bases_of(read(0, SIZE_MAX)), (Bases{100, 102}));
  files_.plan({.operation = Operation::kSync});
  EXPECT_TRUE(segment_->sync().has_error());
  EXPECT_TRUE(segment_->sync().has_error());
}

TEST_F(SegmentTest, BatchesThatAreAdoptedAfterAFailedFsyncSurviveAPowerLoss) {
  fill(100, 102);
  expect_ok(segment_->sync());
  for (std::int64_t base = 102; base < 300; base += 20) {
    const SegmentInfo synced = segment_->info();
    fill(base, base + 20);
    files_.plan({.operation = Operation::kSync});
    EXPECT_TRUE(segment_->sync().has_error());
    reattach(synced);
    ASSERT_TRUE(segment_->recover([](const BatchSummary& /*batch*/) {}).has_value());
    expect_ok(segment_->sync());
    const std::string path = segment_->log_path();
    ASSERT_TRUE(text_of(*files_.after_cut({CutVariant::kDropUnsynced, 0}), path) == text_of(files_, path)) << base;
  }
}

TEST_F(SegmentTest, AReaderOfARemovedSegmentDoesNotSeeItsSuccessor) {
  fill(100, 104);
  expect_ok(segment_->remove());
  EXPECT_TRUE(names_in(files_, "p").empty());
  expect_ok(append(**Segment::create(cache_, stem_, Offset{100}), 100));
  EXPECT_EQ(read(100).error(), make_error_code(StorageErrc::stale_read));
}

}  // namespace
}  // namespace braid::storage::segment_test
