#include "broker/partition/retention_floors.h"

#include <gtest/gtest.h>

#include <memory>

#include "broker/testing/tiered_node.h"

namespace braid::broker::retention_floors_test {
namespace {

using storage::Offset;

// The configuration rules refuse a tiered schedule topic, so the test changes the partition's settings directly.
TEST(RetentionFloors, RetentionStopsAtTheLowestFloorOfAllHolders) {
  TieredNode tiered;
  tiered.create({{"local.retention.ms", "1"}});
  tiered.bucket().begin_outage();
  tiered.append(6);
  ASSERT_TRUE(tiered.eventually([&] { return tiered.partition().settings().remote != nullptr; }));
  Partition& partition = tiered.partition();
  auto settings = std::make_shared<TopicSettings>(partition.settings());
  settings->schedule.emplace();
  settings->cleaning.retention.bytes = 0;
  tiered.node().node().registry.set_settings(partition.topic().id, settings);
  partition.retention_floors().set(RetentionHolder::kSchedule, Offset{4});
  tiered.idle();
  EXPECT_EQ(partition.view().start, Offset{0}) << "nothing has been uploaded";
  EXPECT_EQ(partition.retention_floors().of(RetentionHolder::kSchedule), Offset{4});

  settings = std::make_shared<TopicSettings>(*settings);
  settings->tiering = nullptr;
  tiered.node().node().registry.set_settings(partition.topic().id, settings);
  ASSERT_TRUE(tiered.eventually([&] { return partition.view().start > Offset{0}; }));
  tiered.idle();
  EXPECT_EQ(partition.view().start, Offset{4});
}

}  // namespace
}  // namespace braid::broker::retention_floors_test
