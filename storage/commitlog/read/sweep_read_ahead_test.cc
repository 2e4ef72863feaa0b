// A consumer of one sparse partition, over the machine's own files and page cache.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/env/mapping_cache.h"
#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file_system.h"
#include "storage/testing/env/temporary_directory.h"
#include "storage/testing/test_clock.h"
#include "storage/testing/test_store.h"

namespace braid::storage::sweep_read_ahead_test {
namespace {

constexpr std::size_t kBodyBytes = 12'000;
constexpr std::size_t kBatchesPerRead = 4;
constexpr std::size_t kReads = 4;

using Requests = std::set<std::pair<std::string, std::uint64_t>>;

class RecordingFile final : public PassingFile {
 public:
  RecordingFile(std::unique_ptr<File> below, std::string_view path, Requests& requests)
      : PassingFile(std::move(below)), path_(path), requests_(requests) {}
  void read_ahead(std::uint64_t at, std::uint64_t /*bytes*/) override { requests_.emplace(path_, at); }

 private:
  const std::string path_;
  Requests& requests_;
};

class RecordingFileSystem final : public PassingFileSystem {
 public:
  RecordingFileSystem(FileSystem& below, Requests& requests) : PassingFileSystem(below), requests_(requests) {}
  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::unique_ptr<File>(std::make_unique<RecordingFile>(std::move(file), path, requests_));
  }

 private:
  Requests& requests_;
};

class SparseConsumer : public testing::Test {
 protected:
  void SetUp() override {
    const PartitionId sparse = subject_.create("sparse");
    const PartitionId other = subject_.create("other");
    for (std::size_t i = 0; i < kReads * kBatchesPerRead; ++i) {
      positions_.push_back(subject_.append(sparse, kBodyBytes).position);
      for (int each = 0; each < 7; ++each) subject_.append(other, kBodyBytes);
    }
    subject_.settle();
    ASSERT_TRUE(subject_.close_and_open());  // which empties the tail
  }
  bool evict() {
    return std::ranges::all_of(places(0, kReads), [&](const auto& place) {
      const auto file = *disk_->open(place.first, {.mode = OpenMode::kWrite});
      std::array<std::byte, 1> byte{};
      const bool was_cached = file->read(place.second, byte).has_value() && is_page_cached(*file, place.second);
      return was_cached && evict_pages(*file, 0);
    });
  }
  /// Where the batches of these reads are.
  Requests places(std::size_t first_read, std::size_t reads) const {
    const LogGeometry geometry{small_store_options().new_store.file_bytes};
    Requests all;
    for (const LogPosition at : std::span(positions_).subspan(first_read * kBatchesPerRead, reads * kBatchesPerRead))
      all.emplace(log_file_path(geometry.file_of(at)), geometry.place_in_file(at));
    return all;
  }
  /// Returns what this read has requested ahead.
  Requests read(std::size_t number) {
    const Offset from{static_cast<std::int64_t>(2 * number * kBatchesPerRead)};
    ReadPlan plan = *subject_.store().plan_read(subject_.named("sparse"),
                                                {from, Offset{1000}, kBatchesPerRead * (kBodyBytes + 100)});
    plan.mappings = &mappings_;
    EXPECT_EQ(subject_.store().read(plan).value().batches.size(), kBatchesPerRead);
    return std::exchange(requests_, {});
  }

  TemporaryDirectory directory_;
  const std::unique_ptr<FileSystem> disk_ = *open_posix_file_system(directory_.path());
  Requests requests_;
  TestStore subject_{[this](FileSystem&) { return std::make_unique<RecordingFileSystem>(*disk_, requests_); }};
  TestClock clock_;
  MappingCache mappings_{clock_, 64};
  std::vector<LogPosition> positions_;
};

TEST_F(SparseConsumer, GetsItsNextReadRequestedOnceItHasMissedThePageCache) {
  if (!evict()) GTEST_SKIP() << "not run: these files never leave memory";
  EXPECT_TRUE(read(0).empty());
  for (std::size_t number = 1; number + 1 < kReads; ++number) {
    const Requests requested = read(number);
    EXPECT_TRUE(std::ranges::includes(requested, places(number + 1, 1))) << number;
    EXPECT_LE(requested.size(), kBatchesPerRead + 1) << number;
  }
  EXPECT_TRUE(read(kReads - 1).empty());
}

TEST_F(SparseConsumer, GetsNoReadAheadFromAWarmLog) {
  for (const auto& [path, at] : places(0, kReads)) {
    Bytes all(static_cast<std::size_t>(subject_.store().file_bytes()));
    ASSERT_TRUE((*disk_->open(path, {}))->read(0, all).has_value());
  }
  for (std::size_t number = 0; number < kReads; ++number) EXPECT_TRUE(read(number).empty()) << number;
}

}  // namespace
}  // namespace braid::storage::sweep_read_ahead_test
