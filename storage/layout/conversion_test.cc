#include "storage/layout/conversion.h"

#include <gtest/gtest.h>

#include "storage/layout/overlay_file_system.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/random_operations.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/small_partition_store.h"
#include "storage/testing/small_store.h"

namespace braid::storage::conversion_test {
namespace {

StoreOptions small(Layout layout) { return {layout, small_store_options(), small_partition_options()}; }

/// The parameter is the layout of the source, a store filled by random operations.
class ConversionTest : public testing::TestWithParam<Layout> {
 protected:
  void SetUp() override {
    {
      const OpenedStore opened = open_store(source_files_, small(GetParam()), report_).value();
      OfflineStore store(opened.store());
      for (int i = 0; i < 300 || opened.store().partitions().empty(); ++i) {
        ASSERT_EQ(operations_.step(opened.store()), "");
        ASSERT_TRUE(store.work().has_value());
      }
      expect_ok(opened.close());
    }
    expect_ok(source_files_.make_directory("relocated"));
    put_text(source_files_, "relocated/segment", 0, "compacted records");
    source_changes_ = source_files_.changes();
    source_ = open_store(overlay_, small(GetParam()), report_).value();
    conversion_.emplace(source_.store(), overlay_, target_files_, options_);
  }
  void TearDown() override { EXPECT_EQ(source_files_.changes(), source_changes_); }

  RandomOperations operations_{test_seed(), {}};
  MemoryFileSystem source_files_;
  MemoryFileSystem target_files_;
  OverlayFileSystem overlay_{source_files_};
  std::uint64_t source_changes_ = 0;
  OpenReport report_;
  OpenedStore source_;
  Conversion::Options options_{.target =
                                   small(GetParam() == Layout::kCommitLog ? Layout::kPartition : Layout::kCommitLog)};
  std::optional<Conversion> conversion_;
};

TEST_P(ConversionTest, TheTargetMatchesTheModelAfterAPowerLoss) {
  expect_ok(conversion_->copy());
  expect_ok(conversion_->verify());
  target_files_.restart({CutVariant::kDropUnsynced, 0});
  EXPECT_EQ(detect_layout(target_files_), options_.target.layout);
  EXPECT_EQ(difference(open_store(target_files_, options_.target, report_).value().store(), operations_.model()), "");
  EXPECT_EQ(text_of(target_files_, "relocated/segment"), "compacted records");
}

TEST_P(ConversionTest, VerificationNoticesAChangedFileOrPartition) {
  expect_ok(conversion_->copy());
  put_text(target_files_, "relocated/segment", 0, "C");
  EXPECT_TRUE(conversion_->verify().has_error());
  put_text(target_files_, "relocated/segment", 0, "c");
  expect_ok(conversion_->verify());
  const OpenedStore target = open_store(target_files_, options_.target, report_).value();
  ASSERT_TRUE(target.store().start_epoch(target.store().partitions().front(), LeaderEpoch{1000}).has_value());
  expect_ok(target.close());
  EXPECT_TRUE(conversion_->verify().has_error());
}

TEST_P(ConversionTest, TooLittleSpaceIsReportedBeforeAnyWrite) {
  target_files_.set_capacity(0);
  EXPECT_TRUE(is_disk_full(conversion_->copy()));
  EXPECT_EQ(target_files_.changes(), 0U);
}

TEST_P(ConversionTest, AnExceededQuotaIsAnError) {
  options_.progress = [this](std::string_view, std::int64_t, std::int64_t) {
    target_files_.plan({.operation = Operation::kWrite, .for_ever = true, .error = EDQUOT});
    return true;
  };
  EXPECT_EQ(conversion_->copy().error(), make_error_code(StorageErrc::disk_full));
}

TEST_P(ConversionTest, AStoreOfTheOtherLayoutIsRefused) {
  EXPECT_EQ(open_store(source_files_, options_.target, report_).error(), make_error_code(StorageErrc::foreign));
  const std::string name = GetParam() == Layout::kPartition ? "log-per-partition" : "hybrid";
  EXPECT_NE(report_.error.find("set storage.layout=" + name), std::string::npos);
}

INSTANTIATE_TEST_SUITE_P(From, ConversionTest, testing::Values(Layout::kCommitLog, Layout::kPartition),
                         [](const auto& layout) { return name_of(layout.param); });

TEST(OverlayFileSystem, ShowsChangesWithoutPassingThemOn) {
  MemoryFileSystem below;
  expect_ok(below.make_directory("d"));
  put_text(below, "d/old", 0, "x");
  put_text(below, "a", 0, std::string(10'000, 'a'));
  const std::uint64_t changes = below.changes();
  OverlayFileSystem overlay(below);
  put_text(overlay, "a", 4095, "bcd");
  expect_ok(opened(overlay, "a", {.mode = OpenMode::kWrite})->truncate(4097));
  put_text(overlay, "a", 9000, "e");
  expect_ok(remove_tree(overlay, "d"));
  expect_ok(overlay.make_directory("d"));
  expect_ok(overlay.rename("a", "d/b"));
  EXPECT_EQ(text_of(overlay, "d/b"), std::string(4095, 'a') + "bc" + std::string(4903, '\0') + "e");
  EXPECT_EQ(names_in(overlay, ""), std::vector<std::string>{"d"});
  EXPECT_EQ(names_in(overlay, "d"), std::vector<std::string>{"b"});
  EXPECT_EQ(below.changes(), changes);
}

}  // namespace
}  // namespace braid::storage::conversion_test
