// A response refers to mapped entries while its store ends and another one opens the same files.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "storage/env/mapping_cache.h"
#include "storage/errors.h"
#include "storage/testing/test_store.h"

namespace braid::storage::stalled_response_test {
namespace {

struct SteppedClock final : protocol::Clock {
  protocol::Instant now() const override { return time; }
  protocol::WallTime wall_now() const override { return {}; }
  protocol::Instant time = {};
};

class StalledResponse : public testing::Test {
 protected:
  static constexpr std::size_t kCount = 60;

  void SetUp() override {
    const PartitionId first = store_.create("first");
    for (std::size_t i = 0; i < kCount; ++i) store_.append(first, 1000);
    store_.settle();
    ASSERT_TRUE(store_.close_and_open());  // which empties the tail
    ReadPlan plan = *store_.store().plan_read(store_.named("first"), {Offset{0}, Offset{100}, 1 << 20});
    plan.mappings = &mappings_;
    response_ = *store_.store().read(plan);
    ASSERT_FALSE(response_.files.empty());
    original_ = response_bytes();
  }
  Bytes response_bytes() const {
    Bytes bytes;
    for (const ByteView batch : response_.batches) bytes.insert(bytes.end(), batch.begin(), batch.end());
    return bytes;
  }
  bool may_send(ByteView batch) const {
    const MappedFile& file = *response_.files.find(batch);
    return file.position_of(batch) + batch.size() <= file.valid_bytes();
  }
  /// Writes and deletes enough records to reuse every free file.
  void churn() {
    const PartitionId other = store_.create("other");
    for (int i = 0; i < 600; ++i) {
      store_.append(other, 1000);
      if (i % 20 != 0) continue;
      store_.trim(other, store_.store().view(other).end);
      store_.settle();
    }
  }

  TestStore store_;
  SteppedClock clock_;
  MappingCache mappings_{clock_, 4};
  ReadBatches response_;
  Bytes original_;
};

TEST_F(StalledResponse, KeepsItsFileFromBeingRecycledByALaterStore) {
  ASSERT_TRUE(store_.open());
  const PartitionId first = store_.named("first");
  store_.trim(first, store_.store().view(first).end);
  churn();
  EXPECT_FALSE(store_.files().open(log_file_path(LogPosition{0}), {}).has_value());
  EXPECT_TRUE(may_send(response_.batches.back()));
  EXPECT_TRUE(response_bytes() == original_);
}

// A punch that has begun in between has not seen the loan.
TEST_F(StalledResponse, IsNotMadeOfMappedBatchesThatWereTrimmedAfterItsPlan) {
  const PartitionId first = store_.named("first");
  ReadPlan plan = *store_.store().plan_read(first, {Offset{0}, Offset{100}, 1 << 20});
  plan.mappings = &mappings_;
  store_.trim(first, Offset{50});
  EXPECT_EQ(store_.store().read(plan).error(), make_error_code(StorageErrc::offset_out_of_range));
}

TEST_F(StalledResponse, LosesOnlyTheEntriesThatALaterRecoveryDrops) {
  const ByteView kept = response_.batches[9];
  const std::size_t lost_from = response_.files.find(kept)->position_of(kept) + kept.size();
  const std::string path = log_file_path(LogPosition{0});
  const std::uint64_t size = *(*store_.files().open(path, {}))->size();
  ASSERT_TRUE(store_.files().damage(path, lost_from, Bytes(size - lost_from)).has_value());
  for (const char* const slot : {"checkpoint/0", "checkpoint/1"})
    ASSERT_TRUE(remove_tree(store_.files(), slot).has_value());
  ASSERT_TRUE(store_.open());
  ASSERT_EQ(store_.store().view(store_.named("first")).end.value, 20);
  EXPECT_TRUE(may_send(kept));
  EXPECT_FALSE(may_send(response_.batches[10]));
}

}  // namespace
}  // namespace braid::storage::stalled_response_test
