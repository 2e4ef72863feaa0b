#include "broker/directories/placement/epoch_copy.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "storage/batches/gap_batch.h"
#include "storage/testing/test_store.h"

namespace braid::broker::epoch_copy_test {
namespace {

using Epochs = std::vector<std::pair<std::int32_t, std::int64_t>>;  // each with its start offset

class EpochCopy : public testing::Test {
 protected:
  /// Returns the epochs of the copy.
  Epochs advance(const Epochs& original, std::int64_t end, std::int32_t next_epoch) {
    std::vector<storage::EpochStart> starts;
    for (const auto& [epoch, start] : original)
      starts.push_back({.epoch = storage::LeaderEpoch{epoch}, .start = storage::Offset{start}});
    const storage::GapBatch bytes = storage::make_gap_batch(1, 0);
    const storage::Batch next{.bytes = bytes,
                              .epoch = storage::LeaderEpoch{next_epoch},
                              .tag_hashes = {},
                              .durability = storage::Durability::kWritten,
                              .now = {}};
    EXPECT_TRUE(
        copy_gap_and_epochs(store_.store(), copy_, starts, storage::Offset{end}, next, storage::Purpose::kReplicate)
            .has_value());
    EXPECT_EQ(store_.store().view(copy_).end.value, end);
    return copied_epochs();
  }
  Epochs trim(std::int64_t start) {
    EXPECT_TRUE(store_.store().trim(copy_, storage::Offset{start}).has_value());
    return copied_epochs();
  }

 private:
  Epochs copied_epochs() {
    Epochs copied;
    for (const storage::EpochStart& each : store_.store().view(copy_).epochs)
      copied.emplace_back(each.epoch.value, each.start.value);
    return copied;
  }

  storage::TestStore store_;
  storage::PartitionId copy_ = store_.create("t");
};

TEST_F(EpochCopy, StartsEachEpochOfAGapAtItsOffset) {
  const Epochs original = {{1, 0}, {2, 3}, {4, 7}, {5, 20}};
  EXPECT_EQ(advance(original, 10, 4), (Epochs{{1, 0}, {2, 3}, {4, 7}}));
  EXPECT_EQ(advance(original, 10, 4), (Epochs{{1, 0}, {2, 3}, {4, 7}}));
  EXPECT_EQ(advance(original, 20, 5), original);
}

TEST_F(EpochCopy, TheFirstEpochIncludesTheGapThatAPendingTrimLeavesBeforeIt) {
  EXPECT_EQ(advance({{2, 5}}, 10, 2), (Epochs{{2, 0}}));
  EXPECT_EQ(trim(5), (Epochs{{2, 5}}));
}

TEST_F(EpochCopy, APendingTrimDoesNotHideTheEpochsBeforeTheNextBatch) {
  EXPECT_EQ(advance({{2, 5}, {3, 8}}, 10, 3), (Epochs{{2, 0}, {3, 8}}));
  EXPECT_EQ(trim(5), (Epochs{{2, 5}, {3, 8}}));
}

}  // namespace
}  // namespace braid::broker::epoch_copy_test
