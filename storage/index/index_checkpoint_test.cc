#include "storage/index/index_checkpoint.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "storage/testing/env/memory_file_system.h"

namespace braid::storage {
namespace {
namespace index_checkpoint_test {

constexpr std::int32_t kPartitionCount = 200;

IndexedId id_of(std::int32_t index) { return {TopicId{{7}}, QueueId{index}}; }

void index_up_to(IndexCheckpoint& checkpoint, std::int32_t index, std::int64_t end) {
  checkpoint.partitions[id_of(index)] =
      std::make_shared<const IndexedPartition>(IndexedPartition{.keys_end = Offset{end}});
  checkpoint.files.back().ends[id_of(index)] = Offset{end};
  ++checkpoint.files.back().next_entry;
}

std::string describe(const IndexCheckpoint& checkpoint) {
  std::string text = std::to_string(checkpoint.last_queue_id);
  const auto add = [&](std::int64_t key, std::int64_t value) {
    text.append(" ").append(std::to_string(key)).append(":").append(std::to_string(value));
  };
  for (const auto& [id, partition] : checkpoint.partitions) add(id.queue.value, partition->ends().end.value);
  for (const IndexFileInfo& file : checkpoint.files) {
    add(-file.created_ms, file.next_entry);
    for (const auto& [id, end] : file.ends) add(id.queue.value, end.value);
  }
  return text;
}

class IndexCheckpointFile : public testing::Test {
 protected:
  void SetUp() override {
    for (std::int32_t index = 0; index < kPartitionCount; ++index) index_up_to(next_, index, 1);
    store();
  }

  /// Stores `next_`, and checks that it is loaded again.
  void store() {
    ASSERT_TRUE(store_index_checkpoint(files_, next_, &stored_).has_value());
    stored_ = next_;
    const IndexCheckpoint loaded = load_index_checkpoint(files_).value();
    ASSERT_EQ(describe(loaded), describe(stored_));
    ASSERT_EQ(std::pair(loaded.base_bytes, loaded.file_bytes), std::pair(stored_.base_bytes, stored_.file_bytes));
  }

  MemoryFileSystem files_;
  IndexCheckpoint stored_;
  IndexCheckpoint next_{.files = {{1000}}};
};

TEST_F(IndexCheckpointFile, OneRecordAppendsOnlyItsPartition) {
  const std::uint64_t size_before = stored_.file_bytes;
  index_up_to(next_, 5, 2);
  store();
  EXPECT_GT(stored_.file_bytes, size_before);
  EXPECT_LT(stored_.file_bytes, size_before + 200);
}

TEST_F(IndexCheckpointFile, ChangesCanAddAndRemovePartitionsAndFiles) {
  for (const std::int32_t index : {0, 9, kPartitionCount - 1}) {
    next_.partitions.erase(id_of(index));
    next_.files.back().ends.erase(id_of(index));
  }
  next_.files.push_back({2000});
  index_up_to(next_, kPartitionCount + 1, 4);
  next_.last_queue_id = 3;
  store();
  next_.files.erase(next_.files.begin());
  store();
  EXPECT_GT(stored_.file_bytes, stored_.base_bytes);
}

TEST_F(IndexCheckpointFile, IsReplacedWhenTheChangesHaveGrown) {
  const std::uint64_t base_bytes = stored_.base_bytes;
  for (std::int64_t end = 2; end < 100; ++end) {
    index_up_to(next_, 5, end);
    store();
    ASSERT_LE(stored_.file_bytes, base_bytes * 3 / 2);
  }
}

TEST_F(IndexCheckpointFile, ATornChangeIsIgnoredAndNothingIsAppendedToIt) {
  const IndexCheckpoint before = stored_;
  index_up_to(next_, 5, 2);
  store();
  const auto file = files_.open(kIndexCheckpointPath, {.mode = OpenMode::kWrite});
  for (std::uint64_t size = stored_.file_bytes - 1; size > before.file_bytes; size -= 1) {
    ASSERT_TRUE((*file)->truncate(size).has_value());
    stored_ = load_index_checkpoint(files_).value();
    ASSERT_EQ(describe(stored_), describe(before));
  }
  store();
  EXPECT_EQ(stored_.file_bytes, stored_.base_bytes);
}

}  // namespace index_checkpoint_test
}  // namespace
}  // namespace braid::storage
