#include "broker/replication/service/amended_image.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/cluster/model/partition_image.h"
#include "broker/cluster/model/partition_state.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

MetadataImage amended_image(const MetadataImage& image, std::span<const ReportedLeader> leaders) {
  std::map<protocol::Uuid, std::shared_ptr<TopicImage>> copies;
  for (const ReportedLeader& reported : leaders) {
    const TopicImage* const topic = image.find(reported.key.topic);
    const PartitionState* const state = topic != nullptr ? topic->partitions.find(reported.key.index) : nullptr;
    if (state == nullptr || state->leader_epoch >= reported.leader_epoch) continue;
    auto partition = std::make_shared<PartitionImage>(*topic->partitions.image(reported.key.index));
    partition->state.leader = reported.leader;
    partition->state.leader_epoch = reported.leader_epoch;
    std::erase(partition->state.isr, image.node_id);  // it cannot follow yet, so consumers must not stay with it
    std::shared_ptr<TopicImage>& copy = copies[topic->id];
    if (copy == nullptr) copy = std::make_shared<TopicImage>(*topic);
    copy->partitions.set(reported.key.index, std::move(partition));
  }
  MetadataImage amended = image;
  for (const auto& [id, copy] : copies) {
    amended.by_name.put(copy);
    amended.by_id.put(copy);
  }
  return amended;
}

}  // namespace braid::broker
