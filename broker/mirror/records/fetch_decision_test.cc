// Each test scripts the source's responses and the clock, and follows one partition's copy through them.
#include "broker/mirror/records/fetch_decision.h"

#include <gtest/gtest.h>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "protocol/records/control_batch.h"
#include "protocol/wire/writer.h"
#include "storage/batches/gap_batch.h"

namespace braid::broker::fetch_decision_test {

using protocol::ErrorCode;

class FetchDecisions : public testing::Test {
 protected:
  /// A valid batch that covers [base, end). Only one of a single offset has no compacted offsets.
  void add(std::int64_t base, std::int64_t end) {
    protocol::Bytes batch = protocol::build_end_txn_batch({.producer_id = 1, .producer_epoch = 0}, {});
    if (end - base > 1) {
      const storage::GapBatch gap = storage::make_gap_batch(static_cast<std::int32_t>(end - base), 0);
      batch.assign(gap.begin(), gap.end());
      protocol::Writer(protocol::MutableBytes(batch).subspan(protocol::batch_layout::kProducerId)).i64(7);
      protocol::renew_crc(batch);
    }
    protocol::stamp(batch, base, 3);
    records.insert(records.end(), batch.begin(), batch.end());
  }
  LogExtension respond(std::int64_t high_watermark) {
    const FetchDecision decision =
        decide_fetch(copy, {.high_watermark = high_watermark}, validator.validate(records), -1, now_ms);
    EXPECT_TRUE(decision.error.empty() && decision.skip_to < 0);
    return decision.extension;
  }
  /// Returns the cause of the error, if there is one.
  std::string refuse(std::int64_t log_start) {
    const FetchDecision decision =
        decide_fetch(copy, {.error_code = ErrorCode::kOffsetOutOfRange}, {}, log_start, now_ms);
    if (decision.skip_to >= 0) copy.skip_to = decision.skip_to;
    return decision.error.cause;
  }

  CopyState copy{.end = 10, .stage = CopyStage::kFirstCopy};
  std::int64_t now_ms = 1'000'000;
  protocol::Bytes records;
  SourceValidator validator;
};

TEST_F(FetchDecisions, TheFirstCopyFollowsALogStartThatKeepsMoving) {
  EXPECT_EQ(refuse(20), "");
  EXPECT_EQ(copy.fetch_offset(), 20);
  EXPECT_EQ(refuse(30), "");
  EXPECT_TRUE(respond(40).empty());  // the response had no space for this partition
  add(30, 31);
  const LogExtension extension = respond(40);
  EXPECT_EQ(std::pair(extension.begin, extension.end), (std::pair<std::int64_t, std::int64_t>(10, 31)));
  EXPECT_TRUE(extension.begins_log && extension.aborts_transactions);
  EXPECT_FALSE(extension.catches_up);
}

TEST_F(FetchDecisions, OnlyAFirstCopyMaySkip) {
  for (const CopyStage stage : {CopyStage::kCaughtUp, CopyStage::kUnknown}) {
    copy.stage = stage;
    EXPECT_EQ(refuse(20), MirrorCause::kRecordsExpired);
    EXPECT_EQ(copy.fetch_offset(), 10);
  }
}

TEST_F(FetchDecisions, OtherOffsetsOutOfRangeAreErrors) {
  EXPECT_EQ(refuse(-1), MirrorCause::kSourceUnavailable);
  EXPECT_EQ(refuse(10), MirrorCause::kSourceTruncated);
  EXPECT_EQ(refuse(11 + kMirrorGapOffsetsMax), MirrorCause::kRecordsExpired);
  EXPECT_EQ(refuse(20), "");
  EXPECT_EQ(refuse(15), MirrorCause::kSourceUnavailable);  // nothing was copied up to 20
}

TEST_F(FetchDecisions, ASourceThatDeletedEverythingIsCaughtUpWith) {
  EXPECT_EQ(refuse(20), "");
  const LogExtension extension = respond(20);
  EXPECT_EQ(extension.end, 20);
  EXPECT_TRUE(extension.batches.empty() && extension.aborts_transactions && extension.catches_up);
  EXPECT_EQ(source_epoch_before(extended_history(std::vector<SourceEpoch>{{2, 0}}, extension), 20), -1);
}

TEST_F(FetchDecisions, ALogStartInsideTheNextBatchLosesNoMarker) {
  copy.open_transactions = 3;
  EXPECT_EQ(refuse(12), "");
  add(10, 15);
  const LogExtension extension = respond(40);
  EXPECT_EQ(extension.end, 15);
  EXPECT_FALSE(extension.aborts_transactions);
}

TEST_F(FetchDecisions, EachOpenTransactionNeedsASkippedOffset) {
  EXPECT_EQ(refuse(14), "");
  add(12, 15);
  copy.open_transactions = 2;
  EXPECT_EQ(respond(40).end, 15);
  copy.open_transactions = 3;
  const LogExtension refused = respond(40);
  EXPECT_TRUE(refused.empty());
  EXPECT_EQ(refused.error.cause, MirrorCause::kRecordsExpired);
}

TEST_F(FetchDecisions, ReachingTheHighWatermarkEndsTheFirstCopyOnce) {
  EXPECT_TRUE(respond(10).catches_up);
  EXPECT_FALSE(respond(-1).catches_up);
  add(10, 11);
  EXPECT_FALSE(respond(12).catches_up);
  EXPECT_TRUE(respond(11).catches_up);
  for (const CopyStage stage : {CopyStage::kCaughtUp, CopyStage::kUnknown}) {
    copy.stage = stage;
    EXPECT_FALSE(respond(11).catches_up);
  }
}

TEST_F(FetchDecisions, CompactionIsSafeOnlyWithinTheRetentionOfTombstones) {
  copy.delete_retention_ms = 100;
  copy.complete_at_ms = now_ms - 100;
  add(12, 13);
  EXPECT_EQ(respond(13).end, 13);
  EXPECT_FALSE(respond(13).aborts_transactions);
  ++now_ms;
  EXPECT_EQ(respond(13).error.cause, MirrorCause::kTombstonesExpired);
  EXPECT_FALSE(respond(13).catches_up);
  EXPECT_EQ(extend_to_source_end(copy, 13, now_ms).error.cause, MirrorCause::kTombstonesExpired);
  copy.is_empty = true;
  EXPECT_EQ(respond(13).end, 13);
  copy.is_empty = false;
  EXPECT_EQ(refuse(12), "");  // the values that a lost tombstone would delete are gone too
  EXPECT_EQ(respond(13).end, 13);
}

TEST_F(FetchDecisions, ErrorsOfTheSourceHaveTheirCauses) {
  const std::pair<client::FetchedPartition, std::string_view> cases[] = {
      {{.error_code = ErrorCode::kNotLeaderOrFollower}, MirrorCause::kSourceUnavailable},
      {{.error_code = ErrorCode::kTopicAuthorizationFailed}, MirrorCause::kNotAuthorized},
      {{.diverges_at = 5}, MirrorCause::kSourceTruncated}};
  for (const auto& [fetched, cause] : cases) EXPECT_EQ(decide_fetch(copy, fetched, {}, -1, now_ms).error.cause, cause);
}

TEST_F(FetchDecisions, TheBatchesBeforeAnInvalidOneAreCopiedFirst) {
  struct Damage {
    std::size_t at;
    std::byte value;
    std::string_view cause;
  };
  const Damage cases[] = {{protocol::batch_layout::kMagic, std::byte{1}, MirrorCause::kOldFormat},
                          {protocol::batch_layout::kMagic, std::byte{3}, MirrorCause::kInvalidBatch},
                          {protocol::batch_layout::kProducerId, std::byte{1}, MirrorCause::kInvalidBatch},  // the CRC
                          {7, std::byte{9}, MirrorCause::kInvalidBatch},   // the base offset falls
                          {2, std::byte{1}, MirrorCause::kInvalidBatch}};  // or leaps
  for (const Damage& damage : cases) {
    records.clear();
    add(10, 11);
    add(11, 12);
    records[protocol::kEndTxnBatchBytes + damage.at] = damage.value;
    copy.end = 10;
    EXPECT_EQ(respond(12).end, 11) << damage.at;
    copy.end = 11;
    EXPECT_EQ(respond(12).error.cause, damage.cause) << damage.at;
  }
}

}  // namespace braid::broker::fetch_decision_test
