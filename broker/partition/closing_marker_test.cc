#include "broker/partition/closing_marker.h"

#include <gtest/gtest.h>

#include "broker/partition/hosted_store.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/testing/manual_tiering.h"

namespace braid::broker::closing_marker_test {
namespace {

using protocol::ControlType;
using protocol::ProducerId;

void append_and_commit(ManualTiering& log, const ClosingMarker& marker) {
  Partition& partition = log.partition();
  ASSERT_TRUE(append_closing_marker(partition, marker, log.node().node().clock.wall_now()).has_value());
  log.node().run_until([&] { return partition.high_watermark() == partition.view().end; });
}

TEST(ClosingMarker, EndsOneTransactionWithItsOutcome) {
  ManualTiering log;
  log.append({1}, 7);
  log.append({1}, 8);
  append_and_commit(log, {ProducerId{7}});
  const auto open = producers_in_transaction(log.partition());
  ASSERT_EQ(open.size(), 1U);
  EXPECT_EQ(open.front().producer, ProducerId{8});
  append_and_commit(log, {ProducerId{8}, 0, ControlType::kCommit});
  EXPECT_EQ(log.consume(0, true), std::vector<std::int64_t>{1});
}

TEST(ClosingMarker, KeepsTheKnownEpochsAndTheGivenTimestamp) {
  ManualTiering log;
  log.append({1}, 7);
  Partition& partition = log.partition();
  const protocol::WallTime now = log.node().node().clock.wall_now();
  const protocol::Bytes fence = protocol::build_end_txn_batch({ControlType::kAbort, 7, 3, 5}, now);
  ASSERT_TRUE(partition.store().append_internal(partition, fence, now, storage::Purpose::kEssential).has_value());
  append_and_commit(log, {ProducerId{7}, 2, ControlType::kAbort, protocol::WallTime{42}});
  const ProducerEntry* const entry = partition.producers().find(ProducerId{7});
  ASSERT_NE(entry, nullptr);
  EXPECT_EQ(entry->epoch, 3);
  EXPECT_EQ(entry->coordinator_epoch, 5);
  EXPECT_EQ(entry->last_timestamp, 42);
}

}  // namespace
}  // namespace braid::broker::closing_marker_test
