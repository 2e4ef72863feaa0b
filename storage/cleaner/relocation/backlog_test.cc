// What a backlog of scattered records costs to read when the page cache is much smaller than the backlog.
#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <iostream>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "storage/env/passing_file_system.h"
#include "storage/env/split_mix.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/test_batch.h"

namespace braid::storage {
namespace {
namespace backlog_test {

/// Counts the bytes that are asked for, and those that a page cache of a given size would have to load.
class CachingDisk final : public PassingFileSystem {
 public:
  CachingDisk(FileSystem& below, std::size_t cache_bytes) : PassingFileSystem(below), pages_max_(cache_bytes / 4096) {}

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::unique_ptr<File>(new CachedFile(std::move(file), *this, std::hash<std::string_view>{}(path)));
  }

  std::int64_t asked_bytes = 0;
  std::int64_t loaded_bytes = 0;

 private:
  class CachedFile final : public PassingFile {
   public:
    CachedFile(std::unique_ptr<File> below, CachingDisk& disk, std::uint64_t id)
        : PassingFile(std::move(below)), disk_(disk), id_(id) {}

   private:
    Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
      TRY(const std::size_t count, PassingFile::read_some(at, into));
      disk_.asked_bytes += static_cast<std::int64_t>(count);
      for (std::uint64_t page = at / 4096; page * 4096 < at + count; ++page) disk_.touch(id_ + page);
      return count;
    }

    CachingDisk& disk_;
    const std::uint64_t id_;
  };

  void touch(std::uint64_t page) {
    if (!cached_.insert(page).second) return;
    loaded_bytes += 4096;
    order_.push_back(page);
    if (order_.size() <= pages_max_) return;
    cached_.erase(order_.front());
    order_.pop_front();
  }

  const std::size_t pages_max_;
  std::set<std::uint64_t> cached_;
  std::deque<std::uint64_t> order_;
};

// A full run has 2,400 partitions and the default memory. The everyday run has a sixteenth of each.
TEST(Backlog, IsReadAboutOnceHoweverManyPartitionsShareTheLog) {
  const auto scale = static_cast<std::int64_t>(test_scale(1, 16));
  const std::int64_t topics = 150 * scale;
  MemoryFileSystem memory;
  CachingDisk disk(memory, static_cast<std::size_t>(scale << 21));
  CleanedStore world(disk, Layout::kCommitLog);
  world.commit_log_options = {};
  world.commit_log_options.tail_bytes = scale << 22;
  world.commit_log_options.new_store = small_store_options().new_store;
  world.commit_log_options.new_store.file_bytes = scale << 24;
  world.cleaner_settings.range_bytes_max = scale << 22;
  ASSERT_TRUE(world.open().has_value());
  for (int topic = 0; topic < topics; ++topic) world.create(topic, {{.relocates_scattered = true}});
  SplitMix random(test_seed());
  const Bytes batch = make_batch({.count = 1, .body_bytes = 1270, .timestamp_max = world.wall_ms, .seed = 1});
  const std::int64_t batches = (scale * 24 << 20) / std::ssize(batch);
  for (std::int64_t i = 0; i < batches; ++i) {
    if (i % 256 == 0) world.settle();
    Reservation reservation = world.store->reserve(world.store->entry_bytes(batch.size()), Purpose::kProduce).value();
    const PartitionId partition = world.id(static_cast<int>(random.below(static_cast<std::uint64_t>(topics))));
    world.store->append(partition, {.bytes = batch, .epoch = {}, .tag_hashes = {}, .now = world.wall_now()},
                        reservation);
  }
  world.settle();

  disk.asked_bytes = disk.loaded_bytes = 0;
  world.clean(1000, 4);
  const std::int64_t moved_bytes = world.counters().relocated_bytes;
  const std::int64_t copies = world.store->view(*world.store->catalog().partition()).end.value;
  std::cout << "moved " << moved_bytes << " in " << copies << " catalog entries, asked " << disk.asked_bytes
            << ", loaded " << disk.loaded_bytes << "\n";
  EXPECT_GT(moved_bytes, batches * std::ssize(batch) * 9 / 10);
  EXPECT_LT(disk.asked_bytes, 2 * moved_bytes);
  EXPECT_LT(disk.loaded_bytes, 2 * moved_bytes);
  EXPECT_GT(moved_bytes / copies, 32 << 10) << "reading once must not make the copies tiny";
}

}  // namespace backlog_test
}  // namespace
}  // namespace braid::storage
