// DescribeShareGroupOffsets, key 90, versions 0-1: the start offset of a share group in each partition.
//
// - Null topics stand for all that the group has state for and the client may describe.
// - The start offset is -1, without an error, for an unknown group, topic or partition, and before the first fetch.
// - 1 adds the lag: the offsets from the start to the high watermark that are not complete (KIP-1226).
#include "broker/api/handlers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/piecewise_response.h"
#include "broker/api/share/share_progress.h"
#include "broker/api/share/share_request.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "protocol/messages/90_describe_share_group_offsets.h"

namespace braid::broker {
namespace {
namespace describe_share_group_offsets_api {

using protocol::ErrorCode;
using Message = protocol::DescribeShareGroupOffsetsRequest;
using Response = protocol::DescribeShareGroupOffsetsResponse;
using Request = KeptRequest<Message>;

/// One group of the response, and what it points at.
struct Described {
  std::vector<ShareProgress> progress;
  std::vector<Response::Partition> partitions;
  std::vector<Response::Topic> topics;

  std::span<const Response::Topic> encode() {
    partitions.reserve(progress.size());
    for (const ShareProgress& each : progress) {
      partitions.push_back({each.partition, each.start_offset, each.leader_epoch, each.lag, each.error,
                            offsets_error_message(each.error)});
      if (topics.empty() || topics.back().topic_name != each.topic)
        topics.push_back({each.topic, each.topic_id, {&partitions.back(), std::size_t{0}}});
      auto& listed = topics.back().partitions;
      listed = {listed.data(), listed.size() + 1};
    }
    return topics;
  }
};

/// Returns false if the partitions would take too much memory.
bool list_named(const Node& node, const Request& request, const Message::Group& group,
                std::vector<ShareProgress>& partitions) {
  std::size_t memory_bytes = 0;
  const auto image = node.metadata.image();
  for (const Message::Topic& named : *group.topics) {
    memory_bytes += named.partitions.size() * (sizeof(ShareProgress) + named.topic_name.size() + group.group_id.size());
    if (memory_bytes > response_bytes_max()) return false;
    ShareProgress entry{std::string(named.topic_name)};
    if (!request.client.permissions.authorize(AclOperation::kDescribe, topic_resource(named.topic_name))) {
      entry.error = ErrorCode::kTopicAuthorizationFailed;
    } else if (const TopicImage* const topic = image->find(named.topic_name)) {
      entry.topic_id = topic->id;
    }
    for (const std::int32_t index : named.partitions) {
      entry.partition = index;
      partitions.push_back(entry);
    }
  }
  return true;
}

boost::asio::awaitable<ErrorCode> list_all(Node& node, const Request& request, std::string_view group_id,
                                           std::vector<ShareProgress>& partitions) {
  const GroupCoordinator::Access access = co_await node.groups.access(group_id, node.groups.deadline());
  if (access.log == nullptr) co_return access.error;
  if (const ShareGroup* const group = access.log->machine().groups().find_as<ShareGroup>(group_id))
    partitions = initialized_partitions(*group);
  std::erase_if(partitions, [&](const ShareProgress& each) {
    return !request.client.permissions.allows(AclOperation::kDescribe, topic_resource(each.topic));
  });
  co_return co_await access.log->committed_by(node.groups.deadline());
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  PiecewiseResponse response(node, request->head, Response(), request->message.groups.size());
  for (const Message::Group& group : request->message.groups) {
    ErrorCode error = check_share_request(node, request->client, AclOperation::kDescribe, group.group_id).error;
    Described described;
    std::vector<ShareProgress>& partitions = described.progress;
    if (error == ErrorCode::kNone && group.topics) {
      if (!list_named(node, *request, group, partitions)) co_return request->refuse_as_too_large();
    } else if (error == ErrorCode::kNone) {
      error = co_await list_all(node, *request, group.group_id, partitions);
    }
    if (error != ErrorCode::kNone) partitions.clear();
    co_await load_share_progress(node, group.group_id, partitions);
    const Response::Group result{group.group_id, described.encode(), error, offsets_error_message(error)};
    auto adding = response.add(Response{.groups = {&result, 1}});
    const bool fits = co_await std::move(adding);
    if (!fits) co_return request->refuse_as_too_large();
  }
  request->promise.complete(std::move(response).finish());
}

}  // namespace describe_share_group_offsets_api
}  // namespace

protocol::Result<Answer> answer_describe_share_group_offsets(RequestContext& context) {
  return answer_later<protocol::DescribeShareGroupOffsetsRequest>(context, describe_share_group_offsets_api::serve);
}

}  // namespace braid::broker
