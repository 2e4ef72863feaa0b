// OffsetCommit, key 8, versions 2-10: a group's places in partitions.
//
// - A topic or partition that is not there: UNKNOWN_TOPIC_OR_PARTITION for it, from 10 on, where topics are named by
//   id, UNKNOWN_TOPIC_ID; metadata of more UTF-16 units than offset.metadata.max.bytes: OFFSET_METADATA_TOO_LARGE. The
//   others go on.
// - A member commits in its generation: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID (from 7 on), ILLEGAL_GENERATION,
//   REBALANCE_IN_PROGRESS while the group waits for its assignment. Without a generation anybody commits to a group
//   that has no members. A generation in a group that is not there: ILLEGAL_GENERATION, from 9 on GROUP_ID_NOT_FOUND.
// - A member of a consumer group needs version 9. An older epoch is STALE_MEMBER_EPOCH, unless the member has held all
//   the partitions since then.
// - Any offset is taken: one that is out of range shows when it is read. Leader epoch (from 6 on) and metadata come
//   back as they were sent. retention_time_ms (2-4), if it is not negative, is in place of offsets.retention.minutes.
// - Answered when it is durable; offsets.commit.timeout.ms after it was written COORDINATOR_NOT_AVAILABLE, though it
//   may stand.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "broker/api/groups/commit_results.h"
#include "broker/api/later.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/messages/08_offset_commit.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;

namespace offset_commit_api {

using ToldTopic = OffsetCommitResponse::Topic;
using ToldPartition = OffsetCommitResponse::Partition;
using Results = CommitResults<OffsetCommitRequest, OffsetCommitResponse>;

constexpr std::int16_t kMemberEpochsFrom = 9;
constexpr std::int16_t kTopicIdsFrom = 10;

/// The same response, with `error` for the partitions that had none.
Reply with_error(const ReplyHead& head, const Reply& reply, ErrorCode error) {
  protocol::Arena arena;
  auto response = read_reply<OffsetCommitResponse>(head, reply, arena);
  const auto topics = arena.array<ToldTopic>(response.topics.size());
  std::ranges::copy(response.topics, topics.begin());
  for (ToldTopic& topic : topics) {
    const auto partitions = arena.array<ToldPartition>(topic.partitions.size());
    std::ranges::copy(topic.partitions, partitions.begin());
    for (ToldPartition& partition : partitions)
      if (partition.error_code == ErrorCode::kNone) partition.error_code = error;
    topic.partitions = partitions;
  }
  response.topics = topics;
  return make_reply(head, response);
}

/// An encoded response that waits for the commit of its records, so that the request need not be kept. It deletes
/// itself.
class PendingResponse final : public CommitWaiter, public Deadline {
 public:
  PendingResponse(ReplyPromise promise, const ReplyHead& head, Reply reply)
      : promise_(std::move(promise)), head_(head), reply_(std::move(reply)) {}

  static void* operator new(std::size_t bytes) { return protocol::take_recycled(bytes); }
  static void operator delete(void* block, std::size_t bytes) noexcept { protocol::give_recycled(block, bytes); }

  void committed(const boost::system::error_code& error) override { finish(coordinator_error(error)); }
  void passed() override { finish(ErrorCode::kCoordinatorNotAvailable); }

 private:
  void finish(ErrorCode error) {
    const std::unique_ptr<PendingResponse> self(this);
    promise_.complete(error == ErrorCode::kNone ? std::move(reply_) : with_error(head_, reply_, error));
  }

  ReplyPromise promise_;
  const ReplyHead head_;
  Reply reply_;
};

/// Nothing of the request is used afterwards.
void commit(Node& node, const GroupCoordinator::Access& access, const ReplyHead& head, ReplyPromise promise,
            const OffsetCommitRequest& asked, const Permissions& permissions, protocol::Arena& arena) {
  const auto image = node.metadata.image();
  Results results(asked, arena);
  CommitQuestion question;
  question.offsets = results.select(head.version >= kTopicIdsFrom, *image, permissions);
  if (arena.exhausted()) return promise.complete(Refusal{std::string(kRequestTooLarge)});
  if (access.log == nullptr || !access.log->has_enough_replicas() || question.offsets.empty()) {
    results.set_all(access.log == nullptr ? access.error : ErrorCode::kCoordinatorNotAvailable);
    return promise.complete(make_reply(head, results.finish()));
  }
  question.group_id = asked.group_id;
  question.claim = {asked.member_id, asked.group_instance_id, asked.generation_id_or_member_epoch};
  if (asked.retention_time_ms >= 0) question.retention_ms = asked.retention_time_ms;
  question.knows_member_epochs = head.version >= kMemberEpochsFrom;
  GroupOutcome outcome;
  results.set(access.log->machine().commit(question, node.groups.time(), outcome));
  access.log->write(std::move(outcome));
  auto& pending = *new PendingResponse(std::move(promise), head, make_reply(head, results.finish()));
  node.lane.deadlines().add(pending, node.groups.deadline());
  access.log->await_committed(pending);
}

/// A copy of the request waits until its group's log can take a question.
boost::asio::awaitable<void> commit_later(Node& node, std::unique_ptr<KeptRequest<OffsetCommitRequest>> request) {
  if (!request->client.permissions.authorize(AclOperation::kRead, group_resource(request->message.group_id)))
    co_return request->reply(Results::failed(request->message, ErrorCode::kGroupAuthorizationFailed, request->arena));
  const GroupCoordinator::Access access =
      co_await node.groups.access(request->message.group_id, node.groups.deadline());
  commit(node, access, request->head, std::move(request->promise), request->message, request->client.permissions,
         request->arena);
}

}  // namespace offset_commit_api
}  // namespace

protocol::Result<Answer> answer_offset_commit(RequestContext& context) {
  if (!context.node.lane.here()) return answer_later<OffsetCommitRequest>(context, offset_commit_api::commit_later);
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
