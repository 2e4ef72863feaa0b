// A store with its real sizes, on a file system that takes time as one with a journal does.
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "storage/env/passing_file_system.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/small_store.h"

namespace braid::storage::store_preparation_test {
namespace {

constexpr std::int64_t kMiB = 1 << 20;

/// An allocation, or the first write to a block, makes the next fsync of that log file wait for the journal.
class JournalledFiles final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  protocol::Instant now{};
  std::chrono::nanoseconds journal_time = std::chrono::milliseconds(5);
  std::chrono::nanoseconds time_per_byte{2};
  std::int64_t journal_commits = 0;
  std::int64_t written_bytes = 0;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    if (!path.starts_with("commitlog/")) return file;
    return std::make_unique<JournalledFile>(std::move(file), *this, inodes_[std::string(path)]);
  }

 private:
  struct Inode {
    std::set<std::uint64_t> written_blocks;
    bool is_dirty = false;
  };

  class JournalledFile final : public PassingFile {
   public:
    JournalledFile(std::unique_ptr<File> file, JournalledFiles& files, Inode& inode)
        : PassingFile(std::move(file)), files_(files), inode_(inode) {}

    Result<void> sync() override {
      if (std::exchange(inode_.is_dirty, false)) {
        files_.now += files_.journal_time;
        ++files_.journal_commits;
      }
      return PassingFile::sync();
    }
    Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override {
      inode_.is_dirty = true;
      return PassingFile::allocate(at, bytes);
    }

   private:
    Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
      TRY(const std::size_t bytes, PassingFile::write_some(at, pieces));
      for (std::uint64_t block = at; block < at + bytes; block += kBlockBytes)
        inode_.is_dirty |= inode_.written_blocks.insert(block).second;
      files_.now += std::chrono::microseconds(2500) + static_cast<std::int64_t>(bytes) * files_.time_per_byte;
      files_.written_bytes += static_cast<std::int64_t>(bytes);
      return bytes;
    }

    JournalledFiles& files_;
    Inode& inode_;
  };

  std::map<std::string, Inode> inodes_;
};

class StorePreparation : public testing::Test {
 protected:
  struct Cost {
    std::int64_t commits_with_journal = 0;
    double written_per_byte = 0;
  };

  StorePreparation() {
    CommitLogOptions options;
    options.new_store = small_store_options().new_store;
    options.new_store.file_bytes = 32 * kMiB;
    store_ = *CommitLogStore::open(files_, options, {});
    partition_ =
        store_->create({.topic = protocol::uuid_from_halves(1, 1), .name = "t", .queue = {}, .start = {}})->partition;
    settle();
  }

  void write_out() {
    while (*store_->background().write_out(files_.now) == Step::kWorked) {
    }
  }
  void settle() {
    write_out();
    while (std::unique_ptr<Chore> chore = store_->background().next_chore(files_.now)) {
      chore->run();
      EXPECT_TRUE(store_->background().finish(std::move(chore)).has_value());
    }
    write_out();
  }
  /// Appends one batch at a time. The background work runs between the commits.
  Cost produce(int batches, std::size_t body_bytes, Durability durability = Durability::kSynced) {
    const protocol::Bytes batch = make_batch({.count = 1, .body_bytes = body_bytes, .timestamp_max = 5, .seed = 1});
    const std::int64_t written_before = files_.written_bytes;
    Cost cost;
    for (int i = 0; i < batches; ++i) {
      auto room = store_->reserve(store_->entry_bytes(batch.size()), Purpose::kProduce);
      protocol::check(room.has_value(), "there is room after settling");
      store_->append(partition_, {.bytes = batch, .epoch = {}, .tag_hashes = {}, .durability = durability, .now = {}},
                     *room);
      const std::int64_t journal_commits_before = files_.journal_commits;
      write_out();
      cost.commits_with_journal += files_.journal_commits - journal_commits_before;
      settle();
    }
    cost.written_per_byte =
        static_cast<double>(files_.written_bytes - written_before) / batches / static_cast<double>(batch.size());
    return cost;
  }

  MemoryFileSystem memory_;
  JournalledFiles files_{memory_};
  std::unique_ptr<CommitLogStore> store_;
  PartitionId partition_;
};

TEST_F(StorePreparation, AnEmptyStoreIsSmall) {
  const DiskSpace space = *memory_.space();
  EXPECT_LT(space.total_bytes - space.available_bytes, 5U * kMiB);
}

TEST_F(StorePreparation, OnlyTheCommitThatEntersANewFileSyncsMetadata) {
  EXPECT_EQ(produce(500, 64 * 1024).commits_with_journal, 0);
  EXPECT_LE(produce(100, 64 * 1024).commits_with_journal, 1) << "the writer syncs only the file that it is in";
  EXPECT_LT(files_.journal_commits, 30) << "blocks are allocated and zeroed in large pieces";
}

TEST_F(StorePreparation, ALogThatNobodyWaitsForIsWrittenOnce) {
  produce(100, 64 * 1024, Durability::kWritten);
  EXPECT_LT(produce(200, 64 * 1024, Durability::kWritten).written_per_byte, 1.1);
}

TEST_F(StorePreparation, ZeroingStopsOnADiskWithoutSpareBandwidth) {
  files_.time_per_byte = std::chrono::nanoseconds(100);
  produce(50, 128 * 1024);
  EXPECT_LT(produce(100, 128 * 1024).written_per_byte, 1.1);
}

TEST_F(StorePreparation, ZeroingStopsOnceUnwrittenBlocksAreMeasuredToCostNoMore) {
  files_.journal_time = {};
  produce(2000, 16 * 1024);
  EXPECT_LT(produce(500, 16 * 1024).written_per_byte, 1.4) << "a commit rewrites its first block";
}

TEST_F(StorePreparation, BlocksThatWereOnlyAllocatedDuringABulkLoadAreZeroedLater) {
  produce(60, 256 * 1024, Durability::kWritten);
  produce(300, 16 * 1024);
  EXPECT_EQ(produce(300, 16 * 1024).commits_with_journal, 0);
}

}  // namespace
}  // namespace braid::storage::store_preparation_test
