#include "storage/commitlog/state/log_files.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "storage/testing/env/file_text.h"
#include "storage/testing/env/interleaved_file_system.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::log_files_test {
namespace {

constexpr std::int64_t kFileBytes = 16384;
constexpr LogPosition kFirst{0};

class FreedLogFile : public testing::Test {
 protected:
  FreedLogFile() {
    expect_ok(disk_.make_directory("commitlog"));
    expect_ok(opened(disk_, path_, {.mode = OpenMode::kCreate})->allocate(0, kFileBytes));
    files_.note_freed(kFirst);
  }
  void retire() { expect_ok(files_.retire(kFirst, kFileBytes)); }

  const std::string path_ = log_file_path(kFirst);
  std::function<void()> during_next_call_;
  MemoryFileSystem disk_;
  InterleavedFileSystem interleaved_{disk_, [this](std::uint64_t) {
                                       if (during_next_call_) std::exchange(during_next_call_, nullptr)();
                                     }};
  LogFiles files_{interleaved_, {kFileBytes}};
};

TEST_F(FreedLogFile, IsPooledOnceItsHandlesAreGone) {
  EXPECT_TRUE(files_.open(path_, {}).has_value());
  EXPECT_TRUE(files_.cached().open_to_read(path_).has_value());
  retire();
  EXPECT_EQ(files_.pool_size(), 1U);
}

TEST_F(FreedLogFile, IsNotPooledIfARollHasClosedIt) {
  files_.note_rolled(kFirst);
  files_.note_cleared(kFirst);
  retire();
  EXPECT_EQ(files_.pool_size(), 0U);
}

TEST_F(FreedLogFile, StaysWithItsUserAndIsNotPooled) {
  const std::unique_ptr<File> handle = files_.open(path_, {}).value();
  retire();
  EXPECT_EQ(files_.pool_size(), 0U);
  EXPECT_TRUE(disk_.list("commitlog")->empty());
  EXPECT_EQ(handle->size().value(), std::uint64_t{kFileBytes});
}

TEST_F(FreedLogFile, IsNotPooledWhileAReaderHoldsTheSharedHandle) {
  const std::shared_ptr<File> handle = files_.cached().open_to_read(path_).value();
  retire();
  EXPECT_EQ(files_.pool_size(), 0U);
}

TEST_F(FreedLogFile, IsNotPooledWhileItIsBeingOpened) {
  during_next_call_ = [this] { retire(); };
  EXPECT_TRUE(is_missing(files_.open(path_, {}).error()));
  EXPECT_EQ(files_.pool_size(), 0U);
}

TEST_F(FreedLogFile, CannotBeOpenedWhileItIsBeingPooled) {
  bool was_refused = false;
  during_next_call_ = [&] { was_refused = is_missing(files_.open(path_, {}).error()); };
  retire();
  EXPECT_TRUE(was_refused);
  EXPECT_EQ(files_.pool_size(), 1U);
}

TEST_F(FreedLogFile, IsASpareFileUntilItsBytesAreCleared) {
  const LogPosition reused{2 * kFileBytes};
  EXPECT_EQ(files_.spare_files(reused).size(), 1U);
  retire();
  EXPECT_EQ(files_.take_pooled(reused), kFirst);
  files_.return_pooled(reused);
  EXPECT_FALSE(files_.spare_files(reused).at(0).is_in_log);
  EXPECT_EQ(files_.take_pooled(reused), kFirst);
  EXPECT_TRUE(files_.spare_files(reused).at(0).is_in_log);
  files_.note_cleared(reused);
  EXPECT_TRUE(files_.spare_files(reused).empty());
}

}  // namespace
}  // namespace braid::storage::log_files_test
