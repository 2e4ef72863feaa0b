// OffsetForLeaderEpoch, key 23, versions 2-4: where an epoch of a partition ended, so that a client sees whether what
// it has read is still there (KIP-101, KIP-320).
//
// - The current epoch ends at the log's end; an older one where the next began, told with the largest epoch at or below
//   the asked one that has records. One before all known ones is told with the start of the first. Above the current,
//   or -1: -1 and -1, no error.
// - The client's own idea of the current epoch is checked: FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH.
// - Only the leader answers: NOT_LEADER_OR_FOLLOWER. A leader whose lease may have expired gives that error too for an
//   epoch above its own, which may be its successor's: -1 and -1 would make the consumer reset its offset.
// - An epoch that ended in the remote part of a tiered partition: OFFSET_NOT_AVAILABLE until it has been looked up
//   there. Clients retry. Waiting instead would hold up their other partitions during an outage.
// - 3 the id of a replica, which is served like a consumer.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"
#include "broker/api/later.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/read/offset_lookup.h"
#include "protocol/messages/23_offset_for_leader_epoch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::OffsetForLeaderEpochRequest;
using protocol::OffsetForLeaderEpochResponse;

namespace offset_for_leader_epoch_api {

using Asked = OffsetForLeaderEpochRequest::OffsetForLeaderPartition;
using Told = OffsetForLeaderEpochResponse::EpochEndOffset;

Told look_up(Node& node, const TopicImage* topic, const Asked& asked) {
  Told told;
  told.partition = asked.partition;
  const auto led = find_led_replica(node.registry, topic, asked.partition, asked.current_leader_epoch);
  if (led.has_error()) {
    told.error_code = to_kafka(led.error());
    return told;
  }
  if (asked.leader_epoch > (*led)->leader_epoch().value && node.metadata.applied().may_be_fenced(node.clock.now())) {
    told.error_code = ErrorCode::kNotLeaderOrFollower;
    return told;
  }
  const protocol::Result<EpochEnd> end = find_epoch_end(node.registry, **led, asked.leader_epoch);
  if (end.has_error()) {
    const bool is_pending = end.error() == PartitionErrc::remote_pending;
    told.error_code = is_pending ? ErrorCode::kOffsetNotAvailable : to_kafka(end.error());
    return told;
  }
  told.leader_epoch = end->epoch;
  told.end_offset = end->end_offset;
  return told;
}

boost::asio::awaitable<void> find_epochs(Node& node,
                                         std::unique_ptr<KeptRequest<OffsetForLeaderEpochRequest>> request) {
  const auto image = node.metadata.image();
  const auto& topics = request->message.topics;
  std::vector<std::vector<Told>> told(topics.size());
  std::vector<OffsetForLeaderEpochResponse::OffsetForLeaderTopicResult> answers;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const TopicImage* const topic = image->find_stored(topics[i].topic);
    const bool authorized =
        request->client.permissions.allows(AclOperation::kClusterAction, kClusterResource) ||
        request->client.permissions.authorize(AclOperation::kDescribe, topic_resource(topics[i].topic));
    for (const Asked& asked : topics[i].partitions)
      told[i].push_back(authorized ? look_up(node, topic, asked)
                                   : Told{ErrorCode::kTopicAuthorizationFailed, asked.partition});
    answers.push_back({topics[i].topic, told[i]});
  }
  OffsetForLeaderEpochResponse response;
  response.topics = answers;
  request->reply(response);
  co_return;
}

}  // namespace offset_for_leader_epoch_api
}  // namespace

protocol::Result<Answer> answer_offset_for_leader_epoch(RequestContext& context) {
  return answer_later<OffsetForLeaderEpochRequest>(context, offset_for_leader_epoch_api::find_epochs);
}

}  // namespace braid::broker
