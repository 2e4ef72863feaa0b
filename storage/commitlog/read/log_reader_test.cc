#include "storage/commitlog/read/log_reader.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "storage/testing/test_store.h"

namespace braid::storage::log_reader_test {
namespace {

constexpr std::size_t kNoLimit = std::size_t{1} << 30;

/// Eight partitions whose batches are interleaved in the log.
class ReadMany : public testing::Test {
 protected:
  /// Sizes vary by a few bytes, so that every amount of padding occurs.
  void fill(std::size_t rounds, std::size_t body_bytes) {
    while (ids_.size() < 8) ids_.push_back(subject_.create("t" + std::to_string(ids_.size())));
    for (std::size_t round = 0; round < rounds; ++round)
      for (const PartitionId id : ids_) positions_.push_back(subject_.append(id, body_bytes + round % 8).position);
    subject_.settle();
  }
  void empty_the_tail() { ASSERT_TRUE(subject_.close_and_open()); }
  std::vector<ReadPlan> plans(std::size_t bytes_max, std::size_t stride = 1) {
    std::vector<ReadPlan> all;
    for (std::size_t i = 0; i < ids_.size(); i += stride) {
      const PartitionId id = subject_.named("t" + std::to_string(i));
      all.push_back(*store().plan_read(id, {Offset{0}, store().view(id).end, bytes_max}));
    }
    return all;
  }
  void corrupt(std::size_t round, std::size_t partition) {
    const auto file = subject_.files().open(log_file_path(LogPosition{0}), {.mode = OpenMode::kWrite});
    const auto at = static_cast<std::uint64_t>(positions_[round * ids_.size() + partition].value + 200);
    ASSERT_TRUE((*file)->write(at, ByteView(std::array<std::byte, 16>{})).has_value());
  }
  CommitLogStore& store() { return subject_.store(); }

 private:
  TestStore subject_;
  std::vector<PartitionId> ids_;
  std::vector<LogPosition> positions_;
};

std::vector<Bytes> contents(const ReadResults& results) {
  std::vector<Bytes> all;
  for (const auto& result : results) {
    Bytes& bytes = all.emplace_back();
    for (const ByteView batch : result.value().batches) {
      EXPECT_EQ(batch.data(), result->memory.data() + bytes.size()) << "batches lie back to back";
      bytes.insert(bytes.end(), batch.begin(), batch.end());
    }
  }
  return all;
}

TEST_F(ReadMany, ReturnsTheSameAsSeparateReadsFromMemoryAndDisk) {
  fill(3, 1);
  fill(20, 900);
  for (const bool from_disk : {false, true}) {
    if (from_disk) empty_the_tail();
    for (const std::size_t limit : {std::size_t{0}, std::size_t{150}, std::size_t{4500}, kNoLimit}) {
      for (const std::size_t total : {std::size_t{0}, std::size_t{10'000}, kNoLimit}) {
        EXPECT_EQ(contents(store().read_many(plans(limit), {total})),
                  contents(store().LogStore::read_many(plans(limit), {total})))
            << from_disk << " " << limit << " " << total;
      }
    }
  }
}

TEST_F(ReadMany, CountsOnlyBatchBytesAgainstTheLimit) {
  fill(40, 10);
  const std::size_t bytes = contents(store().read_many(plans(kNoLimit), {kNoLimit}))[1].size();
  EXPECT_EQ(store().read_many(plans(bytes), {kNoLimit})[1]->batches.size(), 40U);
  EXPECT_EQ(store().read_many(plans(bytes - 1), {kNoLimit})[1]->batches.size(), 39U);
}

TEST_F(ReadMany, ReadsAtMostTwiceWhatItReturns) {
  fill(30, 960);
  empty_the_tail();
  for (const std::size_t stride : {1U, 2U, 3U, 8U}) {
    const std::uint64_t before = store().footprint().read_bytes;
    std::size_t returned = 0;
    for (const Bytes& bytes : contents(store().read_many(plans(kNoLimit, stride), {kNoLimit})))
      returned += bytes.size();
    EXPECT_GT(store().footprint().read_bytes - before, returned / 2) << stride;
    EXPECT_LE(store().footprint().read_bytes - before, 2 * returned) << stride;
  }
}

TEST_F(ReadMany, CorruptionAffectsOnlyItsOwnPartition) {
  fill(10, 500);
  empty_the_tail();
  corrupt(0, 1);
  corrupt(4, 2);
  const ReadResults results = store().read_many(plans(kNoLimit), {kNoLimit});
  EXPECT_EQ(results[0].value().batches.size(), 10U);
  EXPECT_EQ(results[1].error(), make_error_code(StorageErrc::corrupt));
  EXPECT_EQ(results[2].value().batches.size(), 4U);
  EXPECT_EQ(results[3].value().batches.size(), 10U);
}

TEST_F(ReadMany, ATruncationMakesOnlyItsOwnPlanStale) {
  fill(3, 100);
  const std::vector<ReadPlan> planned = plans(kNoLimit);
  ASSERT_TRUE(store().truncate(planned[0].partition, Offset{2}).has_value());
  const ReadResults results = store().read_many(planned, {kNoLimit});
  EXPECT_EQ(results[0].error(), make_error_code(StorageErrc::stale_read));
  EXPECT_EQ(results[1].value().batches.size(), 3U);
}

}  // namespace
}  // namespace braid::storage::log_reader_test
