// OffsetDelete, key 47, version 0: a group forgets what it committed for some partitions (KIP-496).
//
// - INVALID_GROUP_ID, GROUP_ID_NOT_FOUND; NON_EMPTY_GROUP for a group with members that are no consumers. For one
//   partition: GROUP_SUBSCRIBED_TO_TOPIC while a consumer of the group subscribes to its topic, or nobody knows to what
//   they subscribe; UNKNOWN_TOPIC_OR_PARTITION. One without an offset is no error. Answered when it is durable.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "protocol/messages/47_offset_delete.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::OffsetDeleteRequest;
using protocol::OffsetDeleteResponse;

namespace offset_delete_api {

using ToldTopic = OffsetDeleteResponse::Topic;
using ToldPartition = OffsetDeleteResponse::Partition;

/// The answer, and which of its partitions the coordinator has to judge.
struct Sorted {
  std::vector<OffsetStore::PartitionOfTopic> partitions;
  std::vector<ToldPartition*> places;
  bool refused = false;  // a partition that it is not asked about
};

Sorted sort(const OffsetDeleteRequest& request, const MetadataImage& image, const Permissions& permissions,
            protocol::Arena& arena, std::span<ToldTopic> told) {
  Sorted sorted;
  for (std::size_t i = 0; i < told.size(); ++i) {
    const auto& asked = request.topics[i];
    const TopicImage* const topic = image.find(asked.name);
    const bool denied = !permissions.authorize(AclOperation::kRead, topic_resource(asked.name));
    const auto partitions = arena.array<ToldPartition>(asked.partitions.size());
    for (std::size_t place = 0; place < partitions.size(); ++place) {
      const std::int32_t index = asked.partitions[place].partition_index;
      partitions[place].partition_index = index;
      if (denied || topic == nullptr || index < 0 || index >= topic->partition_count) {
        partitions[place].error_code =
            denied ? ErrorCode::kTopicAuthorizationFailed : ErrorCode::kUnknownTopicOrPartition;
        sorted.refused = true;
      } else {
        sorted.partitions.push_back({asked.name, index});
        sorted.places.push_back(&partitions[place]);
      }
    }
    told[i] = {asked.name, partitions};
  }
  return sorted;
}

boost::asio::awaitable<void> remove(Node& node, std::unique_ptr<KeptRequest<OffsetDeleteRequest>> request) {
  const OffsetDeleteRequest& asked = request->message;
  OffsetDeleteResponse response;
  response.error_code = ErrorCode::kGroupAuthorizationFailed;
  if (!request->client.permissions.authorize(AclOperation::kDelete, group_resource(asked.group_id)))
    co_return request->reply(response);
  response.error_code = ErrorCode::kInvalidGroupId;
  if (asked.group_id.empty()) co_return request->reply(response);
  const protocol::Instant deadline = node.groups.deadline();
  const GroupCoordinator::Access access = co_await node.groups.access(asked.group_id, deadline);
  response.error_code = access.error;
  if (access.log == nullptr) co_return request->reply(response);
  const auto image = node.metadata.image();
  const auto topics = request->arena.array<ToldTopic>(asked.topics.size());
  const Sorted sorted = sort(asked, *image, request->client.permissions, request->arena, topics);
  GroupOutcome outcome;
  const OffsetStore::DeletedOffsets deleted =
      access.log->machine().offsets().delete_offsets(asked.group_id, sorted.partitions, outcome);
  access.log->write(std::move(outcome));
  response.error_code = co_await access.log->committed_by(deadline);
  if (response.error_code != ErrorCode::kNone) co_return request->reply(response);
  response.error_code = deleted.error;
  for (std::size_t i = 0; i < deleted.errors.size(); ++i) sorted.places[i]->error_code = deleted.errors[i];
  if (deleted.error == ErrorCode::kNone)
    response.topics = with_partitions(sorted.refused ? each_once(topics, request->arena) : topics);
  request->reply(response);
}

}  // namespace offset_delete_api
}  // namespace

protocol::Result<Answer> answer_offset_delete(RequestContext& context) {
  return answer_later<OffsetDeleteRequest>(context, offset_delete_api::remove);
}

}  // namespace braid::broker
