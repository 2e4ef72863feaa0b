#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>

#include "storage/inspect/verify_shard.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/inspect_lines.h"

namespace braid::storage::inspect_partitions_test {
namespace {

class VerifyPartitions : public CleanedStoreTest {
 protected:
  static constexpr const char* kIndex = "t1-0/00000000000000000000.index";
  static constexpr std::size_t kIndexedValueBytes = 4200;  // each batch gets an index entry

  void SetUp() override {
    CleanedStoreTest::SetUp();
    world.segment_bytes = 1 << 30;
    for (const int topic : {1, 2}) {
      world.create(topic, CleaningPolicy{});
      fill(topic, 10, kIndexedValueBytes, 1);
    }
    fill(2, 100, kIndexedValueBytes, 1);  // a smaller volume would not count as full with one free block
  }

  /// A trim commits the partition's catalog entry. The disk has space for that entry, but not for the indexes.
  void trim_on_full_disk(std::int64_t start) {
    const std::uint64_t total_bytes = disk.space()->total_bytes;
    disk.set_capacity(static_cast<std::uint64_t>(used_bytes()) + 4096);
    world.advance(2000);
    world.settle();
    ASSERT_TRUE(world.store->trim(world.id(1), Offset{start}).has_value());
    world.settle();
    ASSERT_EQ(world.view(1).start.value, start);
    disk.set_capacity(total_bytes);
    world.advance(2000);
  }

  static InspectLines verify(FileSystem& files) {
    InspectLines lines;
    verify_shard(files, "", InspectFormat::kText, lines);
    return lines;
  }
  static std::ptrdiff_t rebuilds_in(const InspectLines& lines) {
    return std::ranges::count_if(
        lines.notes, [](const std::string& note) { return note.find("the next start rebuilds") != std::string::npos; });
  }

  void expect_no_damage_after_power_loss() {
    for (const CutVariant variant : kCutVariants) {
      for (std::uint64_t seed = 0; seed < 3; ++seed) {
        const auto found = disk.after_cut({variant, seed});
        const InspectLines lines = verify(*found);
        EXPECT_EQ(lines.findings, std::vector<std::string>()) << name_of(variant);
        EXPECT_EQ(rebuilds_in(lines), 1) << name_of(variant);
        CleanedStore restarted(*found, GetParam());
        ASSERT_TRUE(restarted.open().has_value());
        ASSERT_TRUE(restarted.close().has_value());
        const InspectLines repaired = verify(*found);
        EXPECT_EQ(repaired.findings, std::vector<std::string>()) << name_of(variant);
        EXPECT_EQ(rebuilds_in(repaired), 0) << name_of(variant);
      }
    }
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, VerifyPartitions, testing::Values(Layout::kPartition), layout_test_name);

TEST_P(VerifyPartitions, AnIndexThatAFullDiskPostponedIsNotDamage) {
  trim_on_full_disk(1);
  ASSERT_EQ(text_of(disk, kIndex), "");
  expect_no_damage_after_power_loss();
}

// Without an fsync, the file can have its full length and yet lack the entries.
TEST_P(VerifyPartitions, APostponedIndexIsRebuiltEvenIfItWasWrittenLater) {
  trim_on_full_disk(1);
  fill(1, 270, kIndexedValueBytes, 1);
  ASSERT_NE(text_of(disk, kIndex), "");
  expect_no_damage_after_power_loss();
}

TEST_P(VerifyPartitions, AFullDiskDoesNotCauseARebuildOfAnIndexThatIsDurable) {
  restart();
  trim_on_full_disk(1);
  EXPECT_EQ(rebuilds_in(verify(*disk.after_cut({CutVariant::kDropUnsynced}))), 0);
}

TEST_P(VerifyPartitions, DamageIsReportedBesideAPostponedIndex) {
  restart();
  fill(1, 2, kIndexedValueBytes, 1);
  trim_on_full_disk(1);
  for (const std::string path : {"t1-0/00000000000000000000.log", "t2-0/00000000000000000000.index"}) {
    const auto found = disk.after_cut({CutVariant::kDropUnsynced});
    put_text(*found, path, path.ends_with(".log") ? 10'000 : 4, "rot");
    const InspectLines lines = verify(*found);
    ASSERT_EQ(lines.findings.size(), 1U) << path;
    EXPECT_NE(lines.findings[0].find(path), std::string::npos) << lines.findings[0];
  }
}

}  // namespace
}  // namespace braid::storage::inspect_partitions_test
