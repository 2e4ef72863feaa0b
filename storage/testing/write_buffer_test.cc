// The shares of the write buffer, on both layouts.
#include <gtest/gtest.h>

#include <vector>

#include "storage/commitlog/write/log_room.h"
#include "storage/errors.h"
#include "storage/partition/write_budget.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::write_buffer_test {

constexpr std::int64_t kBatchBytes = 1000;
constexpr std::int64_t kBufferBytes = 80 * kBatchBytes;

/// Reserves batches until one has to wait, and returns their number.
int take_all(auto& room, Purpose purpose, std::vector<Reservation>& held) {
  for (int count = 0;; ++count) {
    auto reservation = room.reserve(kBatchBytes, purpose);
    if (reservation.has_error()) {
      EXPECT_EQ(reservation.error(), make_error_code(StorageErrc::not_yet));
      return count;
    }
    held.push_back(*std::move(reservation));
  }
}

void expect_shares(auto& room) {
  std::vector<Reservation> held;
  EXPECT_EQ(take_all(room, Purpose::kProduce, held), 80);
  EXPECT_EQ(take_all(room, Purpose::kReplicate, held), 40);
  EXPECT_TRUE(room.reserve(kBatchBytes, Purpose::kEssential).has_value());
}

LogRoom::Options room_options() { return {.geometry = {.file_bytes = 1 << 20}, .tail_bytes = kBufferBytes}; }

TEST(WriteBuffer, ProducersLeaveAShareToReplicationInTheCommitLog) {
  LogRoom room(room_options(), LogPosition{kSuperblockBytes});
  room.prepared(LogPosition{1 << 20});
  expect_shares(room);
}

TEST(WriteBuffer, ProducersLeaveAShareToReplicationInThePartitionLayout) {
  MemoryFileSystem files;
  const SpaceReserve reserve(files);
  WriteBudget budget(files, reserve, kBufferBytes);
  ASSERT_TRUE(budget.measure().has_value());
  expect_shares(budget);
}

TEST(WriteBuffer, ProducersLeaveNewBlocksToReplicationThatWaitsForThem) {
  LogRoom room(room_options(), LogPosition{kSuperblockBytes});
  std::vector<Reservation> held;
  EXPECT_EQ(take_all(room, Purpose::kReplicate, held), 0);
  room.prepared(LogPosition{kSuperblockBytes + kEntryHeaderBytes + 30 * kBatchBytes});
  EXPECT_EQ(take_all(room, Purpose::kProduce, held), 20);
  EXPECT_EQ(take_all(room, Purpose::kReplicate, held), 10);
}

TEST(WriteBuffer, ReplicationCannotUseTheSpaceForDeletions) {
  LogRoom::Options options = room_options();
  options.essential_bytes = 10 * kBatchBytes;
  LogRoom room(options, LogPosition{kSuperblockBytes});
  room.prepared(LogPosition{kSuperblockBytes + options.essential_bytes});
  room.disk_full(true);
  EXPECT_EQ(room.reserve(kBatchBytes, Purpose::kReplicate).error(), make_error_code(StorageErrc::disk_full));
  EXPECT_TRUE(room.reserve(kBatchBytes, Purpose::kEssential).has_value());
}

TEST(WriteBuffer, OnAFullDiskEachPurposeLeavesBlocksForTheLaterOnes) {
  LogRoom::Options options = room_options();
  options.essential_bytes = 40 * kBatchBytes;
  LogRoom room(options, LogPosition{kSuperblockBytes});
  room.prepared(LogPosition{kSuperblockBytes + kEntryHeaderBytes + options.essential_bytes});
  std::vector<Reservation> held;
  EXPECT_EQ(take_all(room, Purpose::kProduce, held), 0);
  EXPECT_EQ(take_all(room, Purpose::kCommit, held), 10);
  EXPECT_EQ(room.wanted_bytes(Purpose::kUpkeep), 0) << "a commit does not ask for the whole reserve";
  EXPECT_EQ(take_all(room, Purpose::kUpkeep, held), 10);
  EXPECT_EQ(take_all(room, Purpose::kEssential, held), 20);
}

}  // namespace braid::storage::write_buffer_test
