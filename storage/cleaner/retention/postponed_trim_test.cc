// Trims of a partition with a large kept state on the partition layout, whose own trim rewrites that state.
#include <gtest/gtest.h>

#include <functional>

#include "storage/env/passing_file_system.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage::postponed_trim_test {
namespace {

/// Counts the bytes of all pages that writes touch.
class WriteCountingFiles final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::make_unique<CountedFile>(std::move(file), written_bytes);
  }

  std::uint64_t written_bytes = 0;

 private:
  class CountedFile final : public PassingFile {
   public:
    CountedFile(std::unique_ptr<File> file, std::uint64_t& total) : PassingFile(std::move(file)), total_(total) {}

   private:
    Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
      constexpr std::uint64_t kCountedPageBytes = 4096;
      TRY(const std::size_t bytes, PassingFile::write_some(at, pieces));
      total_ += (at % kCountedPageBytes + bytes + kCountedPageBytes - 1) / kCountedPageBytes * kCountedPageBytes;
      return bytes;
    }

    std::uint64_t& total_;
  };
};

class PostponedTrim : public CleanedStoreTest {
 protected:
  /// 30 records, of which the first segment holds 15. Epoch 1 starts at offset 2.
  void SetUp() override {
    CleanedStoreTest::SetUp();
    world.create(1, CleaningPolicy{});
    fill(1, 2, 1000);
    ASSERT_TRUE(world.store->start_epoch(world.id(1), LeaderEpoch{1}).has_value());
    fill(1, 28, 1000);
    keep('a');
  }
  void keep(char letter) {
    const std::string state(64 << 10, letter);
    world.store->keep_state(world.id(1), world.view(1).end, protocol::as_bytes(state));
  }
  void trim(std::int64_t start) {
    ASSERT_TRUE(world.store->trim(world.id(1), Offset{start}).has_value());
    world.settle();
    EXPECT_EQ(world.view(1).start.value, start);
  }
  std::int64_t layout_start() const { return world.store->layout().store().view(world.id(1)).start.value; }

  /// Cuts the power before every call of `change` and after it. No recovered log may start below what clients saw.
  void check_power_losses(const std::function<void()>& change, const std::function<void(CleanedStore&)>& verify) {
    const auto lose_power = [&] {
      for (const CutVariant variant : {CutVariant::kDropUnsynced, CutVariant::kReorderedFiles}) {
        const auto image = disk.after_cut({variant, disk.changes()});
        CleanedStore recovered(*image, GetParam());
        ASSERT_TRUE(recovered.open().has_value());
        EXPECT_GE(recovered.view(1).start, seen_start_);
        verify(recovered);
      }
    };
    seen_start_ = world.view(1).start;
    disk.observe([&](const MemoryCall& call) {
      if (call.changes_disk) lose_power();
    });
    change();
    world.settle();
    disk.observe({});
    seen_start_ = world.view(1).start;
    lose_power();
  }

 private:
  Offset seen_start_;
};
INSTANTIATE_TEST_SUITE_P(Layouts, PostponedTrim, testing::Values(Layout::kPartition), layout_test_name);

TEST(PostponedTrimCost, TwentySmallTrimsWriteTheStateOfFiftyThousandProducersOnce) {
  constexpr std::size_t kStateBytes = std::size_t{50'000} * 47;
  MemoryFileSystem disk;
  WriteCountingFiles files(disk);
  CleanedStore world(files, Layout::kPartition);
  ASSERT_TRUE(world.open().has_value());
  world.create(1, CleaningPolicy{});
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(world.append(1, {{"key", "value"}}));
  files.written_bytes = 0;
  world.store->keep_state(world.id(1), Offset{30}, Bytes(kStateBytes));
  for (std::int64_t start = 1; start <= 20; ++start) {
    ASSERT_TRUE(world.store->trim(world.id(1), Offset{start}).has_value());
    world.settle();
  }
  world.clean(61'000);  // includes the next checkpoint
  EXPECT_GT(files.written_bytes, kStateBytes);
  EXPECT_LT(files.written_bytes, 3U << 20);
  disk.restart({CutVariant::kDropUnsynced});
  ASSERT_TRUE(world.open().has_value());
  EXPECT_EQ(world.view(1).start.value, 20);
  EXPECT_EQ(world.view(1).kept_state.size(), kStateBytes);
}

TEST_P(PostponedTrim, ReadersSeeAnOrdinaryTrimAlsoAfterARestart) {
  trim(5);
  for (int run = 0; run < 2; ++run) {
    world.clean(1000, 2);
    EXPECT_EQ(layout_start(), 0);
    expect_contents(1, world.appended_from(1, 5));
    EXPECT_EQ(world.fetch(1, Offset{4}).error(), make_error_code(StorageErrc::offset_out_of_range));
    EXPECT_EQ(world.store->find_time(world.id(1), 0).value, 5);
    EXPECT_EQ(world.view(1).epochs.front(), (EpochStart{LeaderEpoch{1}, Offset{5}}));
    restart();
  }
}

TEST_P(PostponedTrim, TheLayoutCatchesUpWhenThatFreesSpace) {
  world.segment_bytes = 1 << 20;
  fill(1, 100, 1000);
  keep('b');
  trim(5);
  trim(20);
  EXPECT_TRUE(disk.open("t1-0/00000000000000000000.log", {}).has_error());
  trim(30);
  EXPECT_EQ(layout_start(), 20);
  trim(100);
  EXPECT_EQ(layout_start(), 100);
}

TEST_P(PostponedTrim, TheLatestStateIsDurableBeforeTheLogStart) {
  char letter = 'a';
  for (const std::int64_t start : {3, 5, 20}) {
    keep(++letter);
    const auto verify = [&](CleanedStore& recovered) {
      const PartitionView view = recovered.view(1);
      EXPECT_TRUE(view.start.value < start || protocol::as_text(view.kept_state).starts_with(letter));
      EXPECT_EQ(recovered.consume(1), world.appended_from(1, view.start.value));
    };
    check_power_losses([&] { trim(start); }, verify);
  }
}

TEST_P(PostponedTrim, EarlierAppendsAreDurableBeforeTheLogStart) {
  trim(3);
  const ReadBatches last = world.fetch(1, Offset{29}).value();
  Batch batch;
  batch.bytes = last.batches.front();
  batch.epoch = LeaderEpoch{1};
  batch.now = world.wall_now();
  auto reservation = world.store->reserve(world.store->entry_bytes(batch.bytes.size()), Purpose::kProduce);
  world.store->append(world.id(1), batch, reservation.value());
  const auto verify = [](CleanedStore& recovered) {
    EXPECT_TRUE(recovered.view(1).start.value < 5 || recovered.view(1).end.value == 31);
  };
  check_power_losses([&] { trim(5); }, verify);
}

TEST_P(PostponedTrim, AnInterruptedTruncationOrResetRevivesNoRecord) {
  const auto verify = [](CleanedStore& recovered) { EXPECT_GE(recovered.view(1).end.value, 12); };
  trim(3);
  check_power_losses([&] { ASSERT_TRUE(world.store->truncate(world.id(1), Offset{12}).has_value()); }, verify);
  keep('b');
  trim(5);
  EXPECT_EQ(layout_start(), 3);
  check_power_losses([&] { ASSERT_TRUE(world.store->reset(world.id(1), Offset{100}).has_value()); }, verify);
}

}  // namespace
}  // namespace braid::storage::postponed_trim_test
