#include "broker/tiering/store/directory_store.h"

#include <gtest/gtest.h>

#include "broker/testing/test_objects.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::broker::directory_store_test {

struct Directory {
  explicit Directory(std::shared_ptr<storage::MemoryFileSystem> disk = std::make_shared<storage::MemoryFileSystem>())
      : files(std::move(disk)) {}

  std::string put(const std::string& key, std::string_view content) const {
    return object_outcome(put_object(*store, key, protocol::as_bytes(content)));
  }
  std::size_t incomplete_files() const { return files->list(".incomplete")->size(); }

  std::shared_ptr<storage::MemoryFileSystem> files;
  SteppedClock clock;
  std::unique_ptr<ObjectStore> store = make_directory_store(
      "file:///bucket", [this] { return protocol::Result<std::shared_ptr<storage::FileSystem>>(files); }, clock);
};

TEST(DirectoryObjectStore, APowerLossLeavesAWholeObjectOrNoneAndKeepsWhatWasAcknowledged) {
  const Directory directory;
  const std::string content(10'000, 'x');
  const auto expect_after_cut = [&](std::initializer_list<std::string_view> allowed) {
    for (const storage::CutVariant variant : storage::kCutVariants) {
      const Directory found(directory.files->after_cut({variant, 1}));
      const std::string text = object_text(*found.store, "a/b/c");
      EXPECT_NE(std::ranges::find(allowed, text), allowed.end()) << name_of(variant) << ": " << text.substr(0, 20);
    }
  };
  directory.files->observe([&](const storage::MemoryCall&) { expect_after_cut({content, "<not_found>"}); });
  ASSERT_EQ(directory.put("a/b/c", content), "ok");
  expect_after_cut({content});
  ASSERT_EQ(object_outcome(directory.store->remove(std::vector<std::string>{"a/b/c"})), "ok");
  expect_after_cut({"<not_found>"});
}

TEST(DirectoryObjectStore, AnErrorAtAnyStepIsTransientAndARetrySucceeds) {
  int failures = 0;
  for (std::uint64_t nth = 1; nth < 40; ++nth) {
    const Directory directory;
    directory.files->plan({.operation = std::nullopt, .nth = nth});
    const ObjectResult<> probed = probe_object_store(*directory.store, "a/b/");
    directory.files->clear_faults();
    if (probed.has_error()) {
      ++failures;
      EXPECT_TRUE(probed.error().transient()) << nth << ": " << probed.error().message;
    }
    EXPECT_EQ(object_outcome(probe_object_store(*directory.store, "a/b/")), "ok");
    EXPECT_EQ(directory.incomplete_files(), 0U);
  }
  EXPECT_GT(failures, 15);
}

TEST(DirectoryObjectStore, AMissingPermissionIsNotTransient) {
  const Directory directory;
  directory.files->plan({.operation = storage::Operation::kOpen, .error = EACCES});
  EXPECT_EQ(directory.put("a", "x"), "credentials: cannot write object 'a': Permission denied");
}

TEST(DirectoryObjectStore, TheFileOfAKilledWriterIsHiddenAndRemovedOnceItIsOld) {
  Directory directory;
  directory.files->plan({.operation = storage::Operation::kRename});
  directory.files->plan({.operation = storage::Operation::kRemoveFile});
  ASSERT_NE(directory.put("a", "x"), "ok");
  EXPECT_TRUE(directory.store->list({})->objects.empty());
  EXPECT_TRUE(directory.store->list({.recursive = false})->folders.empty());

  const Directory other_broker(directory.files);
  ASSERT_EQ(other_broker.put("b", "x"), "ok");
  EXPECT_EQ(directory.incomplete_files(), 1U);
  directory.clock.elapsed = std::chrono::hours(7);
  ASSERT_EQ(directory.put("c", "x"), "ok");
  EXPECT_EQ(directory.incomplete_files(), 0U);
}

TEST(DirectoryObjectStore, APageContinuesInsideAFolderEvenIfItsLastKeyIsGone) {
  const Directory directory;
  ASSERT_TRUE(directory.files->make_directory("a").has_value());
  for (int i = 1000; i < 2005; ++i)
    ASSERT_TRUE(directory.files->open("a/" + std::to_string(i), {storage::OpenMode::kCreate}).has_value());
  ASSERT_EQ(directory.put("a-1/x", ""), "ok");
  const ObjectPage first = *directory.store->list({});
  ASSERT_EQ(first.objects.size(), 1000U);
  ASSERT_TRUE(directory.store->remove({&first.objects.back().key, 1}).has_value());
  const ObjectPage second = *directory.store->list({.continuation = first.continuation});
  ASSERT_EQ(second.objects.size(), 6U);
  EXPECT_EQ(second.objects.front().key, "a/2000");
  EXPECT_EQ(second.objects.back().key, "a-1/x");
  EXPECT_EQ(second.continuation, "");
}

TEST(DirectoryObjectStore, AFullDirectoryRejectsWritesUntilObjectsAreRemoved) {
  const Directory directory;
  const std::string content(100'000, 'x');
  ASSERT_EQ(directory.put("a/1", content), "ok");
  directory.files->set_capacity(1);
  EXPECT_TRUE(directory.put("b", content).starts_with("rejected: cannot write object 'b': the store is full"));
  EXPECT_EQ(directory.incomplete_files(), 0U);
  EXPECT_EQ(object_outcome(directory.store->remove(std::vector<std::string>{"a/1"})), "ok");
  directory.files->set_capacity(150'000);
  EXPECT_EQ(directory.put("b", content), "ok");
  for (const int error : {EDQUOT, EFBIG}) {
    directory.files->plan({.operation = storage::Operation::kOpen, .error = error});
    EXPECT_TRUE(directory.put("c", "x").starts_with("rejected")) << error;
  }
}

}  // namespace braid::broker::directory_store_test
