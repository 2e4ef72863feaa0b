#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>

#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/small_store.h"

namespace braid::storage::store_preparation_test {
namespace {

/// How often blocks are zeroed while a log grows for 800 ms, after the first 100.
int zeroed_pieces(Durability durability, std::size_t group_bytes = 1000) {
  MemoryFileSystem files;
  CommitLogOptions options = small_store_options();
  // Nothing but appends asks for syncs.
  options.bounds.bytes = std::int64_t{1} << 20;
  options.checkpoint_interval_bytes = std::int64_t{1} << 20;
  options.new_store.file_bytes = std::int64_t{1} << 20;
  const auto store = *CommitLogStore::open(files, options, {});
  const Created made =
      *store->create({.topic = protocol::uuid_from_halves(1, 1), .name = "t", .queue = {}, .start = {}});
  const protocol::Bytes batch = make_batch({.count = 1, .body_bytes = group_bytes, .timestamp_max = 5, .seed = 1});
  int zeroed = 0;
  for (int now_ms = 0; now_ms < 900; now_ms += 10) {
    const protocol::Instant now(std::chrono::milliseconds{now_ms});
    if (auto room = store->reserve(store->entry_bytes(batch.size()), Purpose::kProduce); room.has_value())
      store->append(made.partition,
                    {.bytes = batch, .epoch = {}, .tag_hashes = {}, .durability = durability, .now = {}}, *room);
    EXPECT_TRUE(store->background().write_out(now).has_value());
    while (std::unique_ptr<Chore> chore = store->background().next_chore(now)) {
      const bool zeroes = dynamic_cast<ZeroBlocks*>(chore.get()) != nullptr;
      if (zeroes && now_ms > 100) ++zeroed;
      chore->run();
      EXPECT_TRUE(store->background().finish(std::move(chore)).has_value());
    }
  }
  return zeroed;
}

TEST(StorePreparation, ZeroesBlocksOnlyForALogThatIsSynced) {
  EXPECT_GT(zeroed_pieces(Durability::kSynced), 0);
  EXPECT_EQ(zeroed_pieces(Durability::kWritten), 0);
}

TEST(StorePreparation, ZeroesNoBlocksForLargeGroupCommits) {
  EXPECT_GT(zeroed_pieces(Durability::kSynced, 6'000), 0);
  EXPECT_EQ(zeroed_pieces(Durability::kSynced, 10'000), 0);
}

}  // namespace
}  // namespace braid::storage::store_preparation_test
