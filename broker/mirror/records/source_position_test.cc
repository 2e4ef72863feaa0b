#include "broker/mirror/records/source_position.h"

#include <gtest/gtest.h>

#include "broker/mirror/status/causes.h"
#include "protocol/records/control_batch.h"
#include "protocol/wire/writer.h"
#include "storage/batches/gap_batch.h"

namespace braid::broker {
namespace {

using Epochs = std::vector<SourceEpoch>;

class SourcePosition : public testing::Test {
 protected:
  void add_marker(std::int64_t offset, std::int32_t epoch) {
    add(protocol::build_end_txn_batch({.producer_id = 1, .producer_epoch = 0}, {}), offset, epoch);
  }
  void add_gap(std::int64_t offset, std::int32_t count, std::int32_t epoch) {
    const storage::GapBatch gap = storage::make_gap_batch(count, 0);
    add({gap.begin(), gap.end()}, offset, epoch);
  }
  void add(protocol::Bytes batch, std::int64_t offset, std::int32_t epoch) {
    protocol::stamp(batch, offset, epoch);
    records.insert(records.end(), batch.begin(), batch.end());
  }
  LogExtension extend(std::int64_t end) { return extend_log(end, validator.validate(records)); }

  protocol::Bytes records;
  SourceValidator validator;
};

TEST_F(SourcePosition, ABatchThatTheResponseCutsIsLeftForTheNextOne) {
  add_marker(0, 1);
  add_marker(1, 1);
  records.pop_back();
  const LogExtension extension = extend(0);
  EXPECT_EQ(extension.end, 1);
  EXPECT_FALSE(extension.was_compacted);
  EXPECT_TRUE(extend(1).error.empty());
}

TEST_F(SourcePosition, OnlyAGapBatchMayOverlapTheCopy) {
  add_gap(0, 10, 1);
  add_marker(10, 1);
  const LogExtension extension = extend(4);
  EXPECT_EQ(extension.end, 11);
  EXPECT_EQ(extension.batches.size(), 1U);

  // The same offsets, as a batch that compaction has emptied but for its producer.
  protocol::Writer(protocol::MutableBytes(records).subspan(protocol::batch_layout::kProducerId)).i64(7);
  protocol::renew_crc(protocol::MutableBytes(records).first(protocol::kBatchHeaderBytes));
  EXPECT_EQ(extend(4).error.cause, MirrorCause::kSourceTruncated);
}

TEST_F(SourcePosition, EveryPossibleEndOfTheLogHasItsEpochOrNone) {
  add_marker(5, 2);
  add_marker(6, 3);
  add_marker(9, 4);
  const Epochs history = extended_history(Epochs{{1, 0}, {8, 3}}, extend(3));  // epoch 8 was never appended
  std::vector<std::int32_t> epochs;
  for (std::int64_t end = 0; end <= 10; ++end) epochs.push_back(source_epoch_before(history, end));
  EXPECT_EQ(epochs, (std::vector<std::int32_t>{-1, 1, 1, 1, -1, -1, 2, 3, -1, -1, 4}));
}

TEST_F(SourcePosition, TheSameEpochNeedsNoNewRecord) {
  add_marker(8, 2);
  const Epochs history{{2, 0}};
  EXPECT_EQ(extended_history(history, extend(5)), history);
}

}  // namespace
}  // namespace braid::broker
