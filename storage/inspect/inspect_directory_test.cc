// How passes decide about findings and rows. The commands here are scripts; inspect_race_test runs the real ones.
#include "storage/inspect/inspect_directory.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "storage/inspect/limits.h"
#include "storage/testing/inspected_store.h"

namespace braid::storage::inspect_directory_test {
namespace {

using Lines = std::vector<std::string>;

class InspectDirectory : public testing::Test {
 protected:
  InspectDirectory() { store_.fill(10); }

  void run(bool is_live, const std::function<void(InspectOutput&)>& script) {
    const InspectSummary summary =
        inspect_directory(store_.files(), "", InspectFormat::kText, lines_, [&](FileSystem& view, InspectOutput& out) {
          ++passes_;
          view_ = &view;
          if (is_live) store_.append(store_.named("orders"));
          store_.settle();
          script(out);
        });
    EXPECT_EQ(summary.rows, lines_.rows.size());
    EXPECT_EQ(summary.findings, lines_.findings.size());
  }

  InspectedStore store_;
  InspectLines lines_;
  int passes_ = 0;
  FileSystem* view_ = nullptr;  // of the running pass
};

TEST_F(InspectDirectory, AStoppedDirectoryTakesOnePass) {
  run(false, [](InspectOutput& out) { out.finding({.what = "damage"}); });
  EXPECT_EQ(lines_.findings, Lines{"! damage"});
  EXPECT_EQ(passes_, 1);
}

TEST_F(InspectDirectory, APassThatLostARaceIsReplaced) {
  run(true, [this](InspectOutput& out) {
    out.row("pass " + std::to_string(passes_));
    if (passes_ < kPassesToConfirm) out.finding({.what = "race"});
  });
  EXPECT_EQ(lines_.findings, Lines());
  EXPECT_EQ(lines_.rows, Lines{"pass " + std::to_string(kPassesToConfirm)});
}

TEST_F(InspectDirectory, OnlyPartsWithFindingsAreCheckedAgain) {
  int healthy_checks = 0;
  run(true, [&](InspectOutput& out) {
    if (out.begin_part("healthy")) ++healthy_checks;
    if (out.begin_part("damaged")) out.finding({.what = "damage"});
  });
  EXPECT_EQ(lines_.findings, Lines{"! damage"});
  EXPECT_EQ(healthy_checks, 1);
  EXPECT_EQ(passes_, kPassesToConfirm);
}

TEST_F(InspectDirectory, APassThatDoesNotReachAPartDoesNotClearItsFinding) {
  run(true, [this](InspectOutput& out) {
    if (passes_ % 2 == 0) return out.finding({.what = "race " + std::to_string(passes_)});
    if (out.begin_part("damaged")) out.finding({.what = "damage"});
  });
  EXPECT_EQ(lines_.findings, Lines{"! damage"});
}

TEST_F(InspectDirectory, RacesForDifferentFilesDoNotConfirmEachOther) {
  run(true, [this](InspectOutput& out) {
    const auto file = view_->open("freed-" + std::to_string(passes_), {});
    if (passes_ <= kPassesToConfirm) out.finding({.what = "cannot load: " + file.error().message()});
  });
  EXPECT_EQ(lines_.findings, Lines());
}

TEST_F(InspectDirectory, LogFilesAfterTheEndAreListedOnlyIfTheLogHasNotGrown) {
  const std::string preallocated = "00000001099511627776";
  ASSERT_TRUE(store_.files().open("commitlog/" + preallocated, {.mode = OpenMode::kCreate}).has_value());
  for (const bool is_live : {false, true}) {
    run(is_live, [&](InspectOutput&) {
      const std::vector<DirectoryEntry> listed = view_->list("commitlog").value();
      EXPECT_EQ(std::ranges::count(listed, preallocated, &DirectoryEntry::name), is_live ? 0 : 1);
    });
  }
}

TEST_F(InspectDirectory, PassesAreBoundedAndAnOpenQuestionIsNoSuccess) {
  run(true, [this](InspectOutput& out) {
    out.finding({.what = "damage"});
    out.finding({.what = "race " + std::to_string(passes_)});
  });
  EXPECT_EQ(lines_.findings, (Lines{"! damage", "! the directory kept changing, so this could not be confirmed: race " +
                                                    std::to_string(kInspectionPassesMax) +
                                                    "; run the command again, or on a stopped broker"}));
}

TEST_F(InspectDirectory, AListingThatARaceCutShortSaysSo) {
  run(true, [this](InspectOutput& out) {
    out.row(std::string(kHeldOutputBytesMax, 'x'));
    if (passes_ == 1) out.finding({.what = "race"});
  });
  EXPECT_EQ(lines_.rows.size(), 1U);
  ASSERT_EQ(lines_.findings.size(), 1U);
  EXPECT_NE(line_with(lines_.findings, "rows may be missing"), "");
}

TEST_F(InspectDirectory, DamageInALongListingIsReportedAfterIt) {
  run(true, [](InspectOutput& out) {
    out.row(std::string(kHeldOutputBytesMax, 'x'));
    out.finding({.what = "damage"});
  });
  EXPECT_EQ(lines_.rows.size(), 1U);
  EXPECT_EQ(lines_.findings, Lines{"! damage"});
}

}  // namespace
}  // namespace braid::storage::inspect_directory_test
