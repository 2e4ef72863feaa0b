// What only the machine's own file system can show.
#include "storage/env/posix_file_system.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/system/errc.hpp>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "storage/env/descriptor.h"
#include "storage/env/posix_file.h"
#include "storage/testing/env/file_text.h"
#include "storage/testing/env/temporary_directory.h"

namespace braid::storage::posix_file_system_test {
namespace {

namespace errc = boost::system::errc;
using protocol::as_bytes;

TEST(PosixFileSystem, NeedsADirectoryThatExists) {
  const TemporaryDirectory directory;
  EXPECT_EQ(open_posix_file_system(directory.path() + "/none").error(), errc::no_such_file_or_directory);
  const auto files = *open_posix_file_system(directory.path());
  put_text(*files, "f", 0, "x");
  EXPECT_EQ(open_posix_file_system(directory.path() + "/f").error(), errc::not_a_directory);
}

TEST(PosixFileSystem, SyncsThePathOfADirectoryThatExists) {
  const TemporaryDirectory directory;
  expect_ok(sync_directory_path(directory.path() + "/"));
  expect_ok(sync_directory_path("/"));
  EXPECT_EQ(sync_directory_path(directory.path() + "/none").error(), errc::no_such_file_or_directory);
}

TEST(PosixFileSystem, StaysWithADirectoryThatIsRenamed) {
  const TemporaryDirectory directory;
  const std::string first = directory.path() + "/first";
  const std::string second = directory.path() + "/second";
  ASSERT_EQ(::mkdir(first.c_str(), 0700), 0);
  const auto files = *open_posix_file_system(first);
  ASSERT_EQ(::rename(first.c_str(), second.c_str()), 0);
  put_text(*files, "f", 0, "x");
  EXPECT_EQ(text_of(**open_posix_file_system(second), "f"), "x");
}

TEST(PosixFileSystem, FollowsNoLinksAndWaitsForNoPipes) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  put_text(*files, "f", 0, "x");
  ASSERT_EQ(::symlink("f", (directory.path() + "/link").c_str()), 0);
  ASSERT_EQ(::symlink(".", (directory.path() + "/here").c_str()), 0);
  ASSERT_EQ(::mkfifo((directory.path() + "/pipe").c_str(), 0600), 0);
  EXPECT_EQ(files->open("link", {}).error(), errc::too_many_symbolic_link_levels);
  EXPECT_EQ(files->open("pipe", {}).error(), errc::invalid_argument);
  EXPECT_EQ(files->open("pipe", {.mode = OpenMode::kWrite, .direct = true}).error(), errc::invalid_argument);
  EXPECT_EQ(*files->list("here"), *files->list(""));
  EXPECT_EQ(
      *files->list(""),
      (std::vector<DirectoryEntry>{
          {"f", FileKind::kFile}, {"here", FileKind::kOther}, {"link", FileKind::kOther}, {"pipe", FileKind::kOther}}));
  EXPECT_TRUE(remove_tree(*files, "here").has_value());
  EXPECT_EQ(files->list("")->size(), 3U) << "only the link is removed";
}

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;

/// A file whose pages can be seen in the page cache.
class CachedFile {
 public:
  /// Written and synced; then nothing of it is in the page cache, where the file system has one that lets go.
  CachedFile(FileSystem& files, const std::string& directory, const std::string& name, std::uint64_t bytes)
      : bytes_(bytes) {
    put_text(files, name, 0, std::string(bytes, 'x'));
    EXPECT_TRUE((*files.open(name, {.mode = OpenMode::kWrite}))->sync().has_value());
    descriptor_ = Descriptor(::open((directory + "/" + name).c_str(), O_RDONLY | O_CLOEXEC));
    EXPECT_EQ(::posix_fadvise(descriptor_.number(), 0, 0, POSIX_FADV_DONTNEED), 0);
  }
  std::size_t pages_in_memory(std::uint64_t at, std::uint64_t bytes) const {
    void* const mapped = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, descriptor_.number(), static_cast<off_t>(at));
    if (mapped == MAP_FAILED) return 0;
    std::vector<unsigned char> pages(bytes / static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)));
    EXPECT_EQ(::mincore(mapped, bytes, pages.data()), 0);
    static_cast<void>(::munmap(mapped, bytes));
    return static_cast<std::size_t>(std::ranges::count_if(pages, [](unsigned char page) { return (page & 1) != 0; }));
  }
  bool is_absent() const { return pages_in_memory(0, bytes_) == 0; }
  bool comes_into_memory(std::uint64_t at, std::uint64_t bytes) const {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    const auto all = bytes / static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
    while (pages_in_memory(at, bytes) < all) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::yield();
    }
    return true;
  }

 private:
  const std::uint64_t bytes_;
  Descriptor descriptor_;
};

TEST(PosixFileSystem, ReadsAheadIntoThePageCache) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  const CachedFile seen(*files, directory.path(), "f", 32 * kMiB);
  if (!seen.is_absent()) GTEST_SKIP() << "not run: these files never leave memory";
  const auto file = *files->open("f", {});
  file->read_ahead(8 * kMiB, kMiB);
  file->read_ahead(9 * kMiB, 2 * kMiB);
  file->read_ahead(31 * kMiB, 2 * kMiB);  // beyond the end there is nothing
  EXPECT_TRUE(seen.comes_into_memory(8 * kMiB, 3 * kMiB));
  EXPECT_TRUE(seen.comes_into_memory(31 * kMiB, kMiB));
}

TEST(PosixFileSystem, ReadsScatteredRangesAheadAndNothingBetweenThem) {
  constexpr std::uint64_t kRangeBytes = 16 << 10;
  constexpr std::uint64_t kDistance = kMiB / 8;
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  const CachedFile seen(*files, directory.path(), "f", 16 * kMiB);
  if (!seen.is_absent()) GTEST_SKIP() << "not run: these files never leave memory";
  const auto file = *files->open("f", {});
  for (std::uint64_t at = 0; at < 16 * kMiB; at += kDistance) file->read_ahead(at, kRangeBytes);
  for (std::uint64_t at = 0; at < 16 * kMiB; at += kDistance) {
    ASSERT_TRUE(seen.comes_into_memory(at, kRangeBytes)) << at;
    ASSERT_EQ(seen.pages_in_memory(at + kDistance / 2, kDistance / 2), 0U) << at;
  }
}

TEST(PosixFileSystem, PagesThatTheCacheCheckItselfLoadsDoNotCountAsCached) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  const CachedFile seen(*files, directory.path(), "f", kMiB);
  if (!seen.is_absent()) GTEST_SKIP() << "not run: these files never leave memory";
  const auto file = *files->open("f", {.mode = OpenMode::kWrite});
  constexpr int kBlockingReads = 0;
  const std::uint64_t read_before = thread_disk_read_bytes();
  const bool was_cached = are_cached(file->descriptor(), {0, kMiB / 2}, kBlockingReads);
  if (thread_disk_read_bytes() == read_before) GTEST_SKIP() << "not run: this file system does not count disk reads";
  EXPECT_FALSE(was_cached);
  expect_ok(file->write(0, as_bytes(std::string(kMiB, 'y'))));  // the kernel does not evict dirty pages
  EXPECT_TRUE(are_cached(file->descriptor(), {0, kMiB / 2}, kBlockingReads));
}

TEST(PosixFileSystem, AClosedFileIsNotReadAhead) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  const CachedFile closed(*files, directory.path(), "closed", 64 * kMiB);
  const CachedFile later(*files, directory.path(), "later", 64 * kMiB);
  const CachedFile last(*files, directory.path(), "last", kMiB);
  if (!later.is_absent()) GTEST_SKIP() << "not run: these files never leave memory";
  (*files->open("closed", {}))->read_ahead(0, 64 * kMiB);
  const auto same_number = *files->open("later", {});  // would be read in the other's place
  const auto file = *files->open("last", {});
  file->read_ahead(0, kMiB);
  EXPECT_TRUE(last.comes_into_memory(0, kMiB));
  EXPECT_TRUE(later.is_absent());
}

TEST(PosixFileSystem, MakesFilesThatOthersMayNotRead) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  put_text(*files, "f", 0, "x");
  expect_ok(files->make_directory("d"));
  struct stat status{};
  ASSERT_EQ(::stat((directory.path() + "/f").c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 07U, 0U);
  ASSERT_EQ(::stat((directory.path() + "/d").c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 07U, 0U);
}

TEST(PosixFileSystem, FallsBackToBufferedWhereDirectIsRefused) {
  const auto files = open_posix_file_system("/proc/self");  // refuses O_DIRECT on every Linux
  if (files.has_error()) GTEST_SKIP() << "not run: no /proc";
  const auto file = opened(**files, "comm", {.direct = true});
  EXPECT_FALSE(file->direct());
  std::string name(100, '\0');
  EXPECT_GT(*file->read(0, std::as_writable_bytes(std::span(name))), 0U);
}

TEST(PosixFileSystem, SaysWhetherTheDiskGaveDirect) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  const auto file = opened(*files, "f", {.mode = OpenMode::kCreate, .direct = true});
  const int flags = ::open((directory.path() + "/f").c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
  RecordProperty("direct", file->direct() ? "yes" : "no");
  if (flags < 0) {
    EXPECT_FALSE(file->direct());
    return;
  }
  EXPECT_EQ(::close(flags), 0);
  EXPECT_TRUE(file->direct());
}

TEST(PosixFileSystemDeathTest, ASecondProcessIsRefusedTheLock) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  auto lock = files->lock("lock");
  ASSERT_TRUE(lock.has_value());
  const auto try_in_child = [&] {
    const auto own = *open_posix_file_system(directory.path());
    const auto second = own->lock("lock");
    std::_Exit(second.has_value() ? 0 : second.error() == errc::resource_unavailable_try_again ? 11 : 1);
  };
  EXPECT_EXIT(try_in_child(), testing::ExitedWithCode(11), "");
  lock->reset();
  EXPECT_EXIT(try_in_child(), testing::ExitedWithCode(0), "");
}

TEST(PosixFileSystemDeathTest, AProcessThatEndsAnyhowGivesItsLockBack) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  const auto lock_and_die = [&] {
    const auto lock = files->lock("lock");
    ::raise(lock.has_value() ? SIGKILL : SIGTERM);
  };
  EXPECT_EXIT(lock_and_die(), testing::KilledBySignal(SIGKILL), "");
  EXPECT_TRUE(files->lock("lock").has_value());
}

TEST(PosixFileSystemDeathTest, AWriteThatTheKernelCutsShortIsContinuedToItsError) {
  const TemporaryDirectory directory;
  const auto files = *open_posix_file_system(directory.path());
  const auto write_past_the_limit = [&] {
    constexpr rlim_t kLimitBytes = 10'000;
    const rlimit limit{kLimitBytes, kLimitBytes};
    if (::setrlimit(RLIMIT_FSIZE, &limit) != 0 || ::signal(SIGXFSZ, SIG_IGN) == SIG_ERR) std::_Exit(2);
    const auto file = opened(*files, "f", {.mode = OpenMode::kCreate});
    const Result<void> written = file->write(0, as_bytes(std::string(20'000, 'x')));
    std::_Exit(written.has_error() && written.error() == errc::file_too_large && *file->size() == kLimitBytes ? 0 : 1);
  };
  EXPECT_EXIT(write_past_the_limit(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace braid::storage::posix_file_system_test
