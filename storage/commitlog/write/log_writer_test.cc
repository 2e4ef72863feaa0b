// Tail, writer and room together over a file system in memory: what reaches the disk, when, and what happens when it
// can't.
#include "storage/commitlog/write/log_writer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <vector>

#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/maintenance/block_preparation.h"
#include "storage/commitlog/write/log_room.h"
#include "storage/errors.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::log_writer_test {
namespace {

using protocol::Bytes;
using protocol::Instant;
using std::chrono::milliseconds;

constexpr std::uint32_t kSeed = 9;
constexpr LogGeometry kGeometry{65536};

class Writing : public testing::Test {
 protected:
  Writing() {
    EXPECT_TRUE(files_.make_directory("commitlog").has_value());
    LogPosition prepared{0};
    for (int file = 0; file < 3; ++file) {
      const BlockPreparation all = next_preparation(kGeometry, prepared, kGeometry.file_bytes, {}, kSeed);
      EXPECT_TRUE(prepare_blocks(files_, all).has_value());
      prepared = all.end;
    }
    EXPECT_TRUE(tail_.start(LogPosition{4096}, {}).has_value());
    writer_ = *LogWriter::create(files_, tail_, progress_, {kGeometry, kSeed, {milliseconds{500}, 30'000}});
  }

  /// An entry of `size` bytes that fits into its file; where it begins.
  LogPosition append(std::int64_t size, bool wants_sync = true) {
    EXPECT_TRUE(tail_.make_room(size, progress_.written()).has_value());
    LogPosition at = kGeometry.entry_after(tail_.end());
    if (!kGeometry.fits(at, size)) {
      EntryHeader filler{.size_bytes = static_cast<std::int32_t>(kGeometry.next_file(at).value - at.value),
                         .position = at};
      tail_.append(encode(filler, kSeed));
      tail_.end_file();
      at = kGeometry.entry_after(tail_.end());
    }
    Bytes entry(static_cast<std::size_t>(size), std::byte{static_cast<unsigned char>(++count_)});
    const EntryHeader header{
        .size_bytes = static_cast<std::int32_t>(size), .type = EntryType::kSyncMark, .position = at};
    std::ranges::copy(encode(header, kSeed), entry.begin());
    tail_.append(entry);
    progress_.publish(tail_.end(), wants_sync);
    return at;
  }

  ReadHeader on_disk(LogPosition at) {
    Bytes bytes(kEntryHeaderBytes);
    const auto file = files_.open(log_file_path(kGeometry.file_of(at)), {});
    EXPECT_TRUE((*file)->read(static_cast<std::uint64_t>(kGeometry.place_in_file(at)), bytes).has_value());
    return read_header(bytes, kSeed, at);
  }

  Step step(std::int64_t now_ms = 0) {
    const auto stepped = writer_->step(Instant(milliseconds(now_ms)));
    EXPECT_TRUE(stepped.has_value());
    return stepped.has_value() ? *stepped : Step::kIdle;
  }

  MemoryFileSystem files_;
  Tail tail_{kGeometry, {.slab_bytes = 8192, .bytes_max = 24576}};
  LogProgress progress_{LogPosition{4096}};
  std::unique_ptr<LogWriter> writer_;
  int count_ = 0;
};

TEST_F(Writing, DoesNothingWithoutAnEntry) { EXPECT_EQ(step(), Step::kIdle); }

TEST_F(Writing, CopiesLentBytesOnTheLendersThreadOrBeforeWritingThem) {
  constexpr std::int32_t kEntryBytes = 10'000;  // more than a slab
  for (const bool lender_helps : {true, false}) {
    const LogPosition at = tail_.end();
    const auto payload = std::make_shared<Bytes>(kEntryBytes - kEntryHeaderBytes, std::byte{1});
    const auto copies = std::make_shared<CopyQueue>();
    ASSERT_TRUE(tail_.make_room(kEntryBytes, progress_.written()).has_value());
    tail_.append(encode(EntryHeader{.size_bytes = kEntryBytes, .type = EntryType::kSyncMark, .position = at}, kSeed));
    {
      const BatchLoan loan{payload, copies};
      tail_.append(*payload, &loan);
    }
    progress_.publish(tail_.end(), true);
    std::ranges::fill(*payload, std::byte{2});  // shows that the append has not copied it
    if (lender_helps) copies->help();
    EXPECT_EQ(payload.use_count() == 1, lender_helps);
    EXPECT_EQ(step(), Step::kWorked);
    EXPECT_EQ(payload.use_count(), 1);

    Bytes stored(payload->size());
    const auto file = files_.open(log_file_path(LogPosition{0}), {});
    ASSERT_TRUE((*file)->read(static_cast<std::uint64_t>(at.value + kEntryHeaderBytes), stored).has_value());
    EXPECT_TRUE(stored == *payload);
  }
}

TEST_F(Writing, TakesAllThatGatheredInOneWriteAndOneSync) {
  for (int i = 0; i < 10; ++i) append(1000);
  const auto writes = files_.calls(Operation::kWrite);
  const auto syncs = files_.calls(Operation::kSync);
  EXPECT_EQ(step(), Step::kWorked);
  EXPECT_EQ(files_.calls(Operation::kWrite), writes + 1);
  EXPECT_EQ(files_.calls(Operation::kSync), syncs + 1);
  EXPECT_EQ(progress_.synced(), tail_.end());
  EXPECT_EQ(step(), Step::kIdle);
}

TEST_F(Writing, StampsTheFirstEntryOfAGroupWithTheSyncedPosition) {
  append(1000);
  step();
  const LogPosition synced = progress_.synced();
  const LogPosition first = append(1000);
  const LogPosition second = append(1000);
  step();
  EXPECT_EQ(on_disk(first).header.synced, synced);
  EXPECT_EQ(on_disk(second).fault, HeaderFault::kNone);
  EXPECT_EQ(on_disk(second).header.synced, std::nullopt);
}

TEST_F(Writing, WritesThePartialBlockAgainWithTheSameBytesBefore) {
  const LogPosition first = append(1000);
  step();
  const LogPosition second = append(1000);
  step();
  EXPECT_EQ(on_disk(first).fault, HeaderFault::kNone);
  EXPECT_EQ(on_disk(second).fault, HeaderFault::kNone);
}

TEST_F(Writing, LeavesAFileOnlySyncedAndGoesOnBehindTheNextSuperblock) {
  std::vector<LogPosition> entries;
  for (int i = 0; i < 30; ++i) entries.push_back(append(5000, false));
  while (step() == Step::kWorked) EXPECT_LE(progress_.synced(), progress_.written());
  for (const LogPosition at : entries) EXPECT_EQ(on_disk(at).fault, HeaderFault::kNone) << at.value;
  EXPECT_GE(progress_.synced().value, kGeometry.file_of(tail_.end()).value);
  EXPECT_EQ(progress_.written(), tail_.end());
}

TEST_F(Writing, EndsAFileExactlyWithoutAFiller) {
  append(kGeometry.entry_bytes_max());
  EXPECT_EQ(tail_.end(), LogPosition{65536});
  step();
  EXPECT_EQ(progress_.synced(), LogPosition{65536});
  EXPECT_EQ(append(1000), LogPosition{65536 + 4096});
  step();
  EXPECT_EQ(on_disk(LogPosition{65536 + 4096}).fault, HeaderFault::kNone);
}

TEST_F(Writing, SyncsByTimeOrBytesWhenNobodyAsks) {
  append(1000, false);
  EXPECT_EQ(step(0), Step::kWorked);
  EXPECT_EQ(step(499), Step::kIdle);
  EXPECT_EQ(*writer_->next_step(), Instant(milliseconds(500)));
  EXPECT_EQ(step(500), Step::kWorked);
  EXPECT_EQ(progress_.synced(), progress_.written());
  append(30'000, false);
  step(501);
  EXPECT_EQ(progress_.synced(), progress_.written());
}

TEST_F(Writing, DelegatesAnFsyncHalfwayAndWaitsForOneAtTheByteLimit) {
  writer_->set_concurrent(true);
  append(16'000, false);
  step();
  EXPECT_TRUE(writer_->wants_background_sync());
  EXPECT_LT(progress_.synced(), progress_.written());
  append(16'000, false);
  step();
  EXPECT_EQ(progress_.synced(), progress_.written());
}

TEST_F(Writing, DoesNotCountAWriteDuringAnFsyncAsSynced) {
  writer_->set_concurrent(true);
  append(1000, false);
  step();
  const LogPosition before = progress_.written();
  append(1000, false);
  files_.observe([&](const MemoryCall& call) {
    if (call.operation == Operation::kSync) step();
  });
  ASSERT_TRUE(writer_->sync().has_value());
  EXPECT_GT(progress_.written(), before);
  EXPECT_EQ(progress_.synced(), before);
}

TEST_F(Writing, SyncsWhenAsked) {
  append(1000, false);
  step(0);
  progress_.want_sync();
  EXPECT_EQ(step(1), Step::kWorked);
  EXPECT_EQ(progress_.synced(), tail_.end());
}

TEST_F(Writing, ReportsTheDurationOfACommitThatAProducerWaitedFor) {
  const LogPosition begin = append(1000);
  step(10);
  step(13);
  const auto commit = progress_.take_commit();
  ASSERT_TRUE(commit.has_value());
  EXPECT_EQ(commit->begin, begin);
  EXPECT_EQ(commit->end, tail_.end());
  EXPECT_EQ(commit->duration, milliseconds(3));

  append(1000, false);
  progress_.want_sync();
  step(20);
  step(23);
  EXPECT_FALSE(progress_.take_commit().has_value());
}

TEST_F(Writing, GathersTheWritesThatAreAboutToReturnAndDoesNotCountThatAsCommitTime) {
  writer_->set_concurrent(true);
  append(1000);
  step(0);
  append(1000);
  files_.observe([&](const MemoryCall& call) {
    if (call.operation == Operation::kSync && count_ == 2) append(1000);
  });
  step(4);
  static_cast<void>(progress_.take_commit());
  EXPECT_EQ(step(8), Step::kGathering);
  EXPECT_EQ(progress_.take_commit().value().duration, milliseconds(4));
  EXPECT_EQ(writer_->next_step(), Instant(milliseconds(10)));
  EXPECT_LT(progress_.written(), tail_.end());

  append(1000);
  const auto syncs = files_.calls(Operation::kSync);
  EXPECT_EQ(step(9), Step::kWorked);
  EXPECT_EQ(progress_.synced(), tail_.end());
  EXPECT_EQ(files_.calls(Operation::kSync), syncs + 1);
  step(13);
  EXPECT_EQ(progress_.take_commit().value().duration, milliseconds(4));
}

TEST_F(Writing, SyncsAMetadataChangeOnlyIfNoOtherFsyncIsComing) {
  append(1000);
  step();
  const std::uint64_t syncs = files_.calls(Operation::kSync);
  progress_.note_metadata_change();
  EXPECT_TRUE(progress_.wants_write_out());
  EXPECT_EQ(step(), Step::kIdle);
  EXPECT_EQ(files_.calls(Operation::kSync), syncs + 1);

  append(1000, false);
  progress_.note_metadata_change();
  step();
  EXPECT_FALSE(progress_.wants_write_out());
  EXPECT_EQ(files_.calls(Operation::kSync), syncs + 1);
}

TEST_F(Writing, StopsAfterAFailedSyncOfMetadata) {
  append(1000);
  step();
  files_.plan({.operation = Operation::kSync, .path_prefix = "", .error = ENOSPC});
  progress_.note_metadata_change();
  EXPECT_TRUE(writer_->step({}).has_error());
  EXPECT_TRUE(progress_.failed());
}

TEST_F(Writing, StopsForEverAfterAFailedSyncOrWrite) {
  for (const Operation operation : {Operation::kSync, Operation::kWrite}) {
    LogProgress progress(LogPosition{4096});
    Tail tail(kGeometry, {.slab_bytes = 8192, .bytes_max = 24576});
    ASSERT_TRUE(tail.start(LogPosition{4096}, {}).has_value());
    const auto writer = *LogWriter::create(files_, tail, progress, {kGeometry, kSeed, {}});
    ASSERT_TRUE(tail.make_room(kEntryHeaderBytes, progress.written()).has_value());
    tail.append(encode({.size_bytes = kEntryHeaderBytes, .position = LogPosition{4096}}, kSeed));
    progress.publish(tail.end(), true);
    files_.plan({.operation = operation});
    EXPECT_TRUE(writer->step({}).has_error());
    EXPECT_EQ(progress.synced(), LogPosition{4096});
    EXPECT_EQ(writer->step({}).error(), make_error_code(StorageErrc::failed));
    EXPECT_TRUE(progress.snapshot().failed);
  }
}

TEST_F(Writing, KeepsWrittenSlabsForReadersUpToItsBound) {
  std::vector<LogPosition> entries;
  for (int i = 0; i < 12; ++i) {
    entries.push_back(append(5000));
    step();
  }
  EXPECT_LE(tail_.slab_count(), 4U);
  Bytes bytes(kEntryHeaderBytes);
  EXPECT_FALSE(tail_.copy(entries.front(), bytes));
  ASSERT_TRUE(tail_.copy(entries.back(), bytes));
  EXPECT_EQ(read_header(bytes, kSeed, entries.back()).fault, HeaderFault::kNone);
}

TEST(LogRoom, GrantsWhatFitsIntoPreparedBlocksAndTheTail) {
  LogRoom room({kGeometry, 20'000, 1000}, LogPosition{4096});
  EXPECT_EQ(room.reserve(100, Purpose::kProduce).error(), make_error_code(StorageErrc::not_yet));
  EXPECT_GT(room.wanted_bytes(), 100);
  room.prepared(LogPosition{4096 + 12'000});
  {
    auto held = room.reserve(10'000, Purpose::kProduce);
    ASSERT_TRUE(held.has_value());
    EXPECT_TRUE(room.reserve(1000, Purpose::kProduce).has_error());
    EXPECT_TRUE(room.reserve(1000, Purpose::kEssential).has_value());
  }
  EXPECT_TRUE(room.reserve(10'000, Purpose::kProduce).has_value());
  room.disk_full(true);
  EXPECT_EQ(room.reserve(30'000, Purpose::kProduce).error(), make_error_code(StorageErrc::disk_full));
  EXPECT_EQ(room.reserve(std::int64_t{1} << 40, Purpose::kProduce).error(), make_error_code(StorageErrc::too_large));
}

TEST(LogRoom, RemembersWhatItRefusedUntilTheBlocksSuffice) {
  LogRoom room({kGeometry, 20'000, 1000}, LogPosition{4096});
  EXPECT_TRUE(room.reserve(10'000, Purpose::kProduce).has_error());
  const std::int64_t wanted = room.wanted_bytes();
  EXPECT_GT(wanted, 11'000);
  room.prepared(LogPosition{8192});
  EXPECT_EQ(room.wanted_bytes(), wanted) << "a piece of it";
  room.prepared(LogPosition{4096 + wanted});
  EXPECT_EQ(room.wanted_bytes(), 0);
  EXPECT_TRUE(room.reserve(10'000, Purpose::kProduce).has_value());
}

TEST(LogRoom, GrantsNoWithheldBlocksAndWithholdsNoGrantedOnes) {
  LogRoom room({kGeometry, 1 << 20, 1000}, LogPosition{4096});
  room.prepared(LogPosition{65536});
  const auto held = room.reserve(10'000, Purpose::kProduce);
  ASSERT_TRUE(held.has_value());
  EXPECT_FALSE(room.withhold_from(LogPosition{12'288}));
  ASSERT_TRUE(room.withhold_from(LogPosition{16'384}));
  room.disk_full(true);
  EXPECT_EQ(room.reserve(2000, Purpose::kProduce).error(), make_error_code(StorageErrc::not_yet));
  EXPECT_EQ(room.reserve(3000, Purpose::kEssential).error(), make_error_code(StorageErrc::not_yet));
  EXPECT_TRUE(room.reserve(1000, Purpose::kEssential).has_value());
  room.stop_withholding();
  EXPECT_TRUE(room.reserve(30'000, Purpose::kProduce).has_value());
}

TEST(LogRoom, CountsOnlyWhatFitsAfterAFileEnd) {
  LogRoom room({kGeometry, 1 << 20, 0}, LogPosition{60'000});
  room.prepared(LogPosition{65536});
  EXPECT_TRUE(room.reserve(5000, Purpose::kProduce).has_value());
  EXPECT_TRUE(room.reserve(6000, Purpose::kProduce).has_error());
  room.prepared(LogPosition{65536 + 4096 + 7000});
  EXPECT_TRUE(room.reserve(6000, Purpose::kProduce).has_value());
}

TEST(LogRoom, RefusesWhatWouldWaitForEver) {
  constexpr std::int64_t kEssential = 1000;
  LogRoom room({kGeometry, 1 << 20, kEssential}, LogPosition{60'000});
  room.prepared(LogPosition{2 * kGeometry.file_bytes});
  const std::int64_t largest = kGeometry.entry_bytes_max() - kEssential - 2 * kEntryHeaderBytes;
  EXPECT_TRUE(room.reserve(largest, Purpose::kProduce).has_value());
  EXPECT_EQ(room.reserve(largest + kEntryHeaderBytes + 1, Purpose::kProduce).error(),
            make_error_code(StorageErrc::too_large));
  EXPECT_TRUE(room.reserve(largest + kEssential, Purpose::kEssential).has_value());
}

TEST(LogRoom, WaitsForTheWriterUnlessTheTailIsEmpty) {
  LogRoom room({kGeometry, 10'000, 0}, LogPosition{4096});
  room.prepared(LogPosition{65536});
  {
    auto large = room.reserve(20'000, Purpose::kProduce);
    ASSERT_TRUE(large.has_value());
    large->spend(20'000);
    room.appended(LogPosition{24'096});
  }
  EXPECT_EQ(room.reserve(100, Purpose::kProduce).error(), make_error_code(StorageErrc::not_yet));
  room.written(LogPosition{24'096});
  EXPECT_TRUE(room.reserve(100, Purpose::kProduce).has_value());
}

}  // namespace
}  // namespace braid::storage::log_writer_test
