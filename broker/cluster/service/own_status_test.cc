#include "broker/cluster/service/own_status.h"

#include <gtest/gtest.h>
#include <memory>
#include <tuple>

#include "broker/cluster/model/partition_image.h"

namespace braid::broker::own_status_test {

TEST(OwnStatus, ANewProcessRecordsWhatItMayHaveLost) {
  const protocol::Uuid store = protocol::uuid_from_halves(1, 1);
  ClusterImage cluster;
  cluster.last_broker_epoch = 8;
  cluster.brokers[1] = {.id = 1,
                        .status = {.epoch = 5, .crash_epoch = 3, .store_epoch = 2},
                        .store_id = store,
                        .endpoints = {{"PLAINTEXT", "host", 1}}};
  const auto epochs = [&](BrokerId id, const protocol::Uuid& store_id, BrokerEpoch clean_shutdown_epoch) {
    const BrokerStatus status = status_of_new_process(cluster, {.id = id, .store_id = store_id}, clean_shutdown_epoch);
    return std::tuple(status.epoch, status.crash_epoch, status.store_epoch);
  };
  EXPECT_EQ(epochs(1, store, 5), std::tuple(9, 3, 2)) << "a clean shutdown";
  EXPECT_EQ(epochs(1, store, 3), std::tuple(9, 9, 2)) << "only an earlier process shut down cleanly";
  EXPECT_EQ(epochs(1, {}, 5), std::tuple(9, 9, 9)) << "another store";
  EXPECT_EQ(epochs(2, store, 5), std::tuple(9, 9, 9)) << "an unknown broker";
}

TEST(OwnStatus, AHandOverIsFinishedOnceTheBrokerLeadsNoSharedIsr) {
  const auto cluster = std::make_shared<ClusterImage>();
  for (const BrokerId id : {1, 2}) cluster->brokers[id].status.alive = true;
  const auto image_with = [&](BrokerId leader, const decltype(PartitionState::isr)& isr) {
    const auto partition = std::make_shared<PartitionImage>();
    partition->state.replicas = {1, 2};
    partition->state.isr = isr;
    partition->state.leader = leader;
    TopicImage topic;
    topic.partition_count = 1;
    topic.partitions.set(0, partition);
    MetadataImage image;
    image.node_id = 1;
    image.cluster = cluster;
    image.by_id.put(std::make_shared<const TopicImage>(topic));
    return image;
  };
  EXPECT_TRUE(leads_a_shared_isr(image_with(1, {1, 2})));
  EXPECT_FALSE(leads_a_shared_isr(image_with(1, {1}))) << "nobody could take over";
  EXPECT_FALSE(leads_a_shared_isr(image_with(2, {1, 2})));
  EXPECT_TRUE(shares_an_isr(image_with(2, {1, 2})));
}

}  // namespace braid::broker::own_status_test
