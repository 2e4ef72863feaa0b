// What a RelocatingStore adds to LogStore besides relocation: durable producer state, and the place of damage.
#include <gtest/gtest.h>

#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/file_text.h"

namespace braid::storage {
namespace {
namespace relocating_store_test {

constexpr CleaningPolicy kEager{.compacts = true, .dirty_ratio_min = 0, .segment_ms = 1};

class WrappedStore : public CleanedStoreTest {
 protected:
  void keep(const std::string& state) {
    world.store->keep_state(world.id(1), world.view(1).end, protocol::as_bytes(state));
  }

  /// After a power loss at any call of `change`, no batch is gone that the kept state does not cover.
  void expect_state_to_cover_removals(const std::string& state, const std::function<void()>& change) {
    std::vector<std::unique_ptr<MemoryFileSystem>> images;
    const auto take_image = [&] { images.push_back(disk.after_cut({CutVariant::kDropUnsynced})); };
    disk.observe([&](const MemoryCall& call) {
      if (call.changes_disk) take_image();
    });
    keep(state);
    change();
    world.settle();
    disk.observe({});
    take_image();
    for (const auto& image : images) {
      CleanedStore recovered(*image, GetParam());
      ASSERT_TRUE(recovered.open().has_value());
      const PartitionView view = recovered.view(1);
      EXPECT_GE(view.kept_as_of, std::max(view.start, view.compacted_end)) << state;
      EXPECT_TRUE(image != images.back() || protocol::as_text(view.kept_state) == state) << state;
    }
  }
  void trim(std::int64_t start) {
    ASSERT_TRUE(world.store->trim(world.id(1), Offset{start}).has_value());
    world.store->request_sync();
  }

  void expect_damage_to_be_located(std::int64_t offset, const std::string& path) {
    const std::string batch(protocol::as_text(world.fetch(1, Offset{offset}).value().batches.front()));
    const std::size_t position = text_of(disk, path).find(batch);
    ASSERT_NE(position, std::string::npos);
    ASSERT_TRUE(disk.damage(path, position + 100, protocol::as_bytes("rot")).has_value());
    restart();
    ASSERT_EQ(world.fetch(1, Offset{offset}).error(), make_error_code(StorageErrc::corrupt));
    const FilePosition place = world.store->find_damage(world.id(1), Offset{offset}).value_or(FilePosition{});
    EXPECT_EQ(place.path, path);
    EXPECT_EQ(place.position,
              static_cast<std::int64_t>(position) - (path.starts_with("commitlog") ? kEntryHeaderBytes : 0));
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, WrappedStore, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(WrappedStore, KeptStateIsDurableBeforeItsBatchesAreTrimmedOrCompacted) {
  world.create(1, kEager);
  fill(1, 5, 10);
  expect_state_to_cover_removals("trimmed", [&] { trim(5); });
  fill(1, 15, 10);
  expect_state_to_cover_removals("compacted", [&] { world.clean(10); });
  fill(1, 5, 10);
  expect_state_to_cover_removals("trimmed across the boundary", [&] { trim(23); });
}

TEST_P(WrappedStore, KeptStateThatATruncationDiscardedIsDurableAgainAtOnce) {
  world.create(1, CleaningPolicy{});
  fill(1, 5, 10);
  keep("before");
  trim(2);
  world.settle();
  ASSERT_TRUE(world.store->truncate(world.id(1), Offset{4}).has_value());
  keep("after");
  world.store->request_sync();
  world.settle();
  disk.restart({CutVariant::kDropUnsynced});
  restart();
  EXPECT_EQ(protocol::as_text(world.view(1).kept_state), "after");
}

TEST_P(WrappedStore, NamesTheFileAndPositionOfACorruptBatch) {
  world.create(1, CleaningPolicy{});
  fill(1, 100, 3000);
  if (GetParam() == Layout::kPartition) {
    ASSERT_TRUE(world.store->start_epoch(world.id(1), LeaderEpoch{1}).has_value());  // moves the recovery point
    world.settle();
  }
  expect_damage_to_be_located(
      3, GetParam() == Layout::kCommitLog ? log_file_path(LogPosition{0}) : "t1-0/00000000000000000000.log");
}

TEST_P(WrappedStore, NamesTheFileAndPositionOfACorruptRelocatedBatch) {
  world.create(1, kEager);
  fill(1, 10, 3000);
  world.clean(10);
  const RelocationEntry entry = world.store->table().entry(world.id(1));
  const std::string path = relocated_stem(entry.key, entry.segments.front()) + kLogSuffix;
  expect_damage_to_be_located(3, path);
  fill(1, 1, 10);
  world.clean(10);
  EXPECT_NE(world.messages.find(path + " at position "), std::string::npos) << world.messages;
}

}  // namespace relocating_store_test
}  // namespace
}  // namespace braid::storage
