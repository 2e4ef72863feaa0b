// OffsetCommit, key 8, versions 2-10: a group's places in partitions.
//
// - A topic or partition that is not there: UNKNOWN_TOPIC_OR_PARTITION for it, from 10 on, where topics are named by
//   id, UNKNOWN_TOPIC_ID; metadata of more UTF-16 units than offset.metadata.max.bytes: OFFSET_METADATA_TOO_LARGE. The
//   others go on.
// - A member commits in its generation: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID (from 7 on), ILLEGAL_GENERATION,
//   REBALANCE_IN_PROGRESS while the group waits for its assignment. Without a generation anybody commits to a group
//   that has no members. A generation in a group that is not there: ILLEGAL_GENERATION, from 9 on GROUP_ID_NOT_FOUND.
// - Any offset is taken: one that is out of range shows when it is read. Leader epoch (from 6 on) and metadata come
//   back as they were sent. retention_time_ms (2-4), if it is not negative, is in place of offsets.retention.minutes.
// - Answered when it is durable; offsets.commit.timeout.ms after it was written COORDINATOR_NOT_AVAILABLE, though it
//   may stand.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/held_reply.h"
#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "protocol/messages/08_offset_commit.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;

namespace offset_commit_api {

using ToldTopic = OffsetCommitResponse::Topic;
using ToldPartition = OffsetCommitResponse::Partition;

constexpr std::int16_t kOwnErrorFrom = 9;
constexpr std::int16_t kTopicIdsFrom = 10;

/// The answer, and which of its partitions the coordinator has to judge.
struct Sorted {
  std::vector<OffsetToCommit> offsets;
  std::vector<ToldPartition*> places;  // of each of them
  bool refused = false;                // a partition that it is not asked about
};

Sorted sort(const OffsetCommitRequest& request, std::int16_t version, const MetadataImage& image,
            const Permissions& permissions, protocol::Arena& arena, std::span<ToldTopic> told) {
  Sorted sorted;
  for (std::size_t i = 0; i < told.size(); ++i) {
    const auto& asked = request.topics[i];
    const bool by_id = version >= kTopicIdsFrom;
    const TopicImage* const topic = by_id ? image.find(asked.topic_id) : image.find(asked.name);
    const bool by_unknown_id = by_id && topic == nullptr;
    const std::string_view name = topic != nullptr ? topic->name : asked.name;
    const bool denied = !by_unknown_id && !permissions.authorize(AclOperation::kRead, topic_resource(name));
    const auto partitions = arena.array<ToldPartition>(asked.partitions.size());
    for (std::size_t place = 0; place < partitions.size(); ++place) {
      const auto& partition = asked.partitions[place];
      partitions[place].partition_index = partition.partition_index;
      if (denied) {
        partitions[place].error_code = ErrorCode::kTopicAuthorizationFailed;
        sorted.refused = true;
      } else if (topic == nullptr || partition.partition_index < 0 ||
                 partition.partition_index >= topic->partition_count) {
        partitions[place].error_code = by_unknown_id ? ErrorCode::kUnknownTopicId : ErrorCode::kUnknownTopicOrPartition;
        sorted.refused = true;
      } else {
        sorted.offsets.push_back({topic->name, partition.partition_index, partition.committed_offset,
                                  partition.committed_leader_epoch, partition.committed_metadata.value_or("")});
        sorted.places.push_back(&partitions[place]);
      }
    }
    told[i].name = asked.name;
    told[i].topic_id = asked.topic_id;
    told[i].partitions = partitions;
  }
  return sorted;
}

/// The same answer, with COORDINATOR_NOT_AVAILABLE for what had no error.
Reply when_late(const ReplyHead& head, const Reply& reply) {
  protocol::Arena arena;
  auto response = read_reply<OffsetCommitResponse>(head, reply, arena);
  const auto topics = arena.array<ToldTopic>(response.topics.size());
  std::ranges::copy(response.topics, topics.begin());
  for (ToldTopic& topic : topics) {
    const auto partitions = arena.array<ToldPartition>(topic.partitions.size());
    std::ranges::copy(topic.partitions, partitions.begin());
    for (ToldPartition& partition : partitions)
      if (partition.error_code == ErrorCode::kNone) partition.error_code = ErrorCode::kCoordinatorNotAvailable;
    topic.partitions = partitions;
  }
  response.topics = topics;
  return make_reply(head, response);
}

Completion when_lost(const ReplyHead& head, const Reply& reply) { return when_late(head, reply); }

constexpr HeldReply::Instead kInstead{when_lost, when_late};

/// Nothing of the request is used afterwards.
void commit(Node& node, const GroupCoordinator::Access& access, const ReplyHead& head, ReplyPromise promise,
            const OffsetCommitRequest& asked, const Permissions& permissions, protocol::Arena& arena) {
  const auto image = node.metadata.image();
  const auto topics = arena.array<ToldTopic>(asked.topics.size());
  Sorted sorted = sort(asked, head.version, *image, permissions, arena, topics);
  if (arena.exhausted()) return promise.complete(Refusal{std::string(kRequestTooLarge)});
  OffsetCommitResponse response;
  const auto reply = [&] {
    response.topics = with_partitions(sorted.refused ? each_once(topics, arena) : topics);
    return make_reply(head, response);
  };
  if (access.log == nullptr || sorted.offsets.empty()) {
    for (ToldPartition* const place : sorted.places) place->error_code = access.error;
    return promise.complete(reply());
  }
  CommitQuestion question;
  question.group_id = asked.group_id;
  question.claim = {asked.member_id, asked.group_instance_id, asked.generation_id_or_member_epoch};
  if (asked.retention_time_ms >= 0) question.retention_ms = asked.retention_time_ms;
  question.unknown_group_has_own_error = head.version >= kOwnErrorFrom;
  question.offsets = std::move(sorted.offsets);
  GroupOutcome outcome;
  const std::vector<ErrorCode> errors = access.log->machine().commit(question, node.groups.time(), outcome);
  for (std::size_t i = 0; i < errors.size(); ++i) sorted.places[i]->error_code = errors[i];
  node.groups.write(*access.log, std::move(outcome));
  HeldReply& held = HeldReply::hold(std::move(promise), head, reply(), kInstead, 1);
  node.shard.deadlines().add(held, node.groups.deadline());
  access.log->await_durable(held);
}

OffsetCommitResponse group_denied(const OffsetCommitRequest& request, protocol::Arena& arena) {
  const auto denied = [](const auto& partition) {
    return ToldPartition{partition.partition_index, ErrorCode::kGroupAuthorizationFailed};
  };
  OffsetCommitResponse response;
  response.topics = mapped(arena, request.topics, [&](const auto& topic) {
    return ToldTopic{topic.name, topic.topic_id, mapped(arena, topic.partitions, denied)};
  });
  return response;
}

/// A copy of the request waits until its group's log can take a question.
boost::asio::awaitable<void> commit_later(Node& node, std::unique_ptr<KeptRequest<OffsetCommitRequest>> request) {
  if (!request->client.permissions.authorize(AclOperation::kRead, group_resource(request->message.group_id)))
    co_return request->reply(group_denied(request->message, request->arena));
  const GroupCoordinator::Access access =
      co_await node.groups.access(request->message.group_id, node.groups.deadline());
  commit(node, access, request->head, std::move(request->promise), request->message, request->client.permissions,
         request->arena);
}

}  // namespace offset_commit_api
}  // namespace

protocol::Result<Answer> answer_offset_commit(RequestContext& context) {
  if (!context.node.shard.lane().here())
    return answer_later<OffsetCommitRequest>(context, offset_commit_api::commit_later);
  OffsetCommitRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  const auto access = context.node.groups.access_now(request.group_id);
  if (!access || !context.client.permissions.allows(AclOperation::kRead, group_resource(request.group_id)))
    return answer_later<OffsetCommitRequest>(context, offset_commit_api::commit_later);
  offset_commit_api::commit(context.node, *access, context.head, context.promise(), request, context.client.permissions,
                            context.arena);
  return Answer(Later{});
}

}  // namespace braid::broker
