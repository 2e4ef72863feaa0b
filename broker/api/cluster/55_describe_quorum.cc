// DescribeQuorum, key 55, versions 0-2: who leads the log of the cluster's metadata, and who follows.
//
// - The controller is reported as the leader and only voter, because a cluster's real quorum is etcd's. The offsets
//   are those of this broker's copy of the metadata.
// - The log is partition 0 of __cluster_metadata. As in Kafka, a request for anything else, or for more, gets
//   UNKNOWN_TOPIC_OR_PARTITION for every partition, and no nodes.
// - 1 when a replica fetched last: a leader has always just done so. 2 nodes with their listeners, and messages.
// - While etcd has an alarm, the partition has a message that explains it, but no error code.
#include "broker/api/handlers.h"

#include <vector>

#include "broker/api/broker_address.h"
#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/metadata_topic.h"
#include "protocol/messages/55_describe_quorum.h"

namespace braid::broker {
namespace {

using protocol::DescribeQuorumRequest;
using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;

namespace describe_quorum_api {

using ToldPartition = DescribeQuorumResponse::PartitionData;

bool asks_only_for_the_log(const DescribeQuorumRequest& request) {
  if (request.topics.size() != 1) return false;
  const auto& topic = request.topics[0];
  return topic.topic_name == kMetadataTopic && topic.partitions.size() == 1 && topic.partitions[0].partition_index == 0;
}

ToldPartition unknown_partition(std::int32_t index) {
  ToldPartition told;
  told.partition_index = index;
  told.error_code = ErrorCode::kUnknownTopicOrPartition;
  told.error_message = "The request must name only partition 0 of __cluster_metadata.";
  return told;
}

/// The quorum of one.
class Quorum {
 public:
  Quorum(const Node& node, protocol::BrokerId controller)
      : log_(node.metadata.log()), alarm_(node.metadata.applied().etcd_alarm()) {
    leader_.replica_id = controller;
    leader_.log_end_offset = log_.view().end.value;
    leader_.last_fetch_timestamp = node.clock.wall_now().milliseconds;
    leader_.last_caught_up_timestamp = leader_.last_fetch_timestamp;
  }

  ToldPartition tell() const {
    ToldPartition told;
    if (!alarm_.empty()) told.error_message = alarm_;
    told.leader_id = leader_.replica_id;
    told.leader_epoch = log_.leader_epoch().value;
    told.high_watermark = log_.high_watermark().value;
    told.current_voters = {&leader_, 1};
    return told;
  }

 private:
  const Partition& log_;
  const std::string_view alarm_;
  DescribeQuorumResponse::ReplicaState leader_;
};

boost::asio::awaitable<void> describe(Node& node, std::unique_ptr<KeptRequest<DescribeQuorumRequest>> request) {
  const auto image = node.metadata.image();
  const protocol::BrokerId controller = advertised_controller(node.facts, *image, request->client.listener);
  const Quorum quorum(node, controller);
  DescribeQuorumResponse response;
  if (!request->client.permissions.authorize(AclOperation::kDescribe, kClusterResource)) {
    response.error_code = ErrorCode::kClusterAuthorizationFailed;
    response.error_message = kClusterDenied;
    co_return request->reply(response);
  }
  const bool is_valid = asks_only_for_the_log(request->message);
  std::vector<DescribeQuorumResponse::TopicData> topics;
  for (const auto& asked : request->message.topics) {
    topics.push_back({asked.topic_name, mapped(request->arena, asked.partitions, [&](const auto& partition) {
                        return is_valid ? quorum.tell() : unknown_partition(partition.partition_index);
                      })});
  }
  response.topics = topics;
  std::vector<DescribeQuorumResponse::Listener> listeners;
  listeners.reserve(node.facts.addresses.size());
  if (const BrokerRegistration* const registration = image->cluster->find(controller.value)) {
    for (const Endpoint& endpoint : registration->endpoints)
      listeners.push_back({endpoint.name, endpoint.host, endpoint.port});
  } else {
    for (const AdvertisedAddress& address : node.facts.addresses)
      listeners.push_back({address.listener, address.host, address.port});
  }
  const DescribeQuorumResponse::Node voter{controller, listeners};
  if (is_valid && request->head.version >= 2) response.nodes = {&voter, 1};
  request->reply(response);
  co_return;
}

}  // namespace describe_quorum_api
}  // namespace

protocol::Result<Answer> answer_describe_quorum(RequestContext& context) {
  return answer_later<DescribeQuorumRequest>(context, describe_quorum_api::describe);
}

}  // namespace braid::broker
