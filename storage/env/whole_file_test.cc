#include "storage/env/whole_file.h"

#include <gtest/gtest.h>

#include <string>

#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::whole_file_test {

using protocol::as_bytes;

std::string content_of(FileSystem& files, std::string_view path) {
  const auto file = files.open(path, {});
  if (file.has_error()) return file.error().message();
  protocol::Bytes bytes(100);
  bytes.resize((*file)->read(0, bytes).value());
  return std::string(protocol::as_text(bytes));
}

TEST(WholeFile, AFailureAtAnyStepAndAPowerLossLeaveTheOldOrTheNewContent) {
  constexpr std::uint64_t kSteps = 6;  // open, write, truncate, fsync, rename, fsync of the directory
  for (const std::string path : {"state", "folder/state"}) {
    for (std::uint64_t step = 1; step <= kSteps + 1; ++step) {
      SCOPED_TRACE(testing::Message() << path << ", step " << step);
      MemoryFileSystem files;
      ASSERT_TRUE(files.make_directory("folder").has_value());
      ASSERT_TRUE(files.sync_all().has_value());
      ASSERT_TRUE(write_whole_file(files, path, as_bytes("old"), FileSync::kContentAndName).has_value());
      ASSERT_TRUE(write_whole_file(files, path + ".tmp", as_bytes("a leftover"), FileSync::kContent).has_value());
      files.plan({.operation = std::nullopt, .nth = step});
      const bool failed = replace_whole_file(files, path, as_bytes("new")).has_error();
      EXPECT_EQ(failed, step <= kSteps);
      for (const CutVariant variant : kCutVariants) {
        const std::string found = content_of(*files.after_cut({variant, step}), path);
        EXPECT_TRUE(found == "new" || (failed && found == "old")) << name_of(variant) << ": " << found;
      }
    }
  }
}

TEST(WholeFile, SyncsOnlyWhatIsRequested) {
  for (const FileSync sync : {FileSync::kNothing, FileSync::kContent}) {
    MemoryFileSystem files;
    ASSERT_TRUE(replace_whole_file(files, "state", as_bytes("new"), sync).has_value());
    EXPECT_EQ(content_of(files, "state"), "new");
    EXPECT_EQ(files.calls(Operation::kSync), sync == FileSync::kContent ? 1U : 0U);
    EXPECT_EQ(files.calls(Operation::kSyncDirectory), 0U);
  }
}

}  // namespace braid::storage::whole_file_test
