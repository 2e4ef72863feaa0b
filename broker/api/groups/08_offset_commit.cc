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
// - The commits of a connection take effect in order, and none waits for the fsync or the replicas of an earlier one.
#include "broker/api/handlers.h"

#include <algorithm>
#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/api/groups/commit_results.h"
#include "broker/api/topic_results.h"
#include "broker/partition/pending_operations.h"
#include "broker/runtime/client_scheduler.h"
#include "protocol/base/limits.h"
#include "protocol/messages/08_offset_commit.h"

namespace braid::broker {

/// The commits of one connection that wait until their group's log can take them, in order. Lane only.
struct CommitBacklog {
  struct Entry {
    std::unique_ptr<KeptRequest<protocol::OffsetCommitRequest>> request;
    protocol::Instant deadline;
  };

  std::list<Entry> entries;
};

namespace {

using protocol::ErrorCode;
using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;

namespace offset_commit_api {

using KeptCommit = KeptRequest<OffsetCommitRequest>;
using Results = CommitResults<OffsetCommitRequest, OffsetCommitResponse>;

constexpr std::int16_t kMemberEpochsFrom = 9;
constexpr std::int16_t kTopicIdsFrom = 10;

/// A response that waits until its records are below the high watermark. The request is not kept.
class PendingCommit final : public PendingOperation, public CommitWaiter, public Deadline {
 public:
  PendingCommit(PendingOperations& owner, ReplyPromise promise, const ReplyHead& head,
                const OffsetCommitResponse& response)
      : owner_(owner),
        promise_(std::move(promise)),
        head_(head),
        results_(response.topics, &OffsetCommitResponse::Topic::partitions) {
    auto next = results_.partitions().begin();
    for (const auto& topic : response.topics) next = std::ranges::copy(topic.partitions, next).out;
  }

  void committed(const boost::system::error_code& error) override { finish(coordinator_error(error)); }
  void passed() override { finish(ErrorCode::kCoordinatorNotAvailable); }

 private:
  void finish(ErrorCode error) {
    for (OffsetCommitResponse::Partition& result : results_.partitions())
      if (result.error_code == ErrorCode::kNone) result.error_code = error;
    OffsetCommitResponse response;
    response.topics = results_.topics();
    promise_.complete(make_reply(head_, response));
    owner_.remove(*this);
  }

  PendingOperations& owner_;
  ReplyPromise promise_;
  const ReplyHead head_;
  TopicResults<OffsetCommitResponse::Topic, OffsetCommitResponse::Partition> results_;
};

/// Nothing of the request is used afterwards.
void commit(Node& node, const GroupCoordinator::Access& access, const ReplyHead& head, ReplyPromise promise,
            const OffsetCommitRequest& asked, const Permissions& permissions, protocol::Arena& arena) {
  if (!permissions.authorize(AclOperation::kRead, group_resource(asked.group_id))) {
    const OffsetCommitResponse denial = Results::failed(asked, ErrorCode::kGroupAuthorizationFailed, arena);
    return promise.complete(arena.exhausted() ? Refusal{std::string(kRequestTooLarge)}
                                              : Completion(make_reply(head, denial)));
  }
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
  const std::vector<ErrorCode> errors = access.log->machine().commit(question, node.groups.time(), outcome);
  if (!outcome.records.empty() && !access.log->admits_commit(outcome.records)) {  // only its records change offsets
    results.set_all(ErrorCode::kCoordinatorNotAvailable);
    return promise.complete(make_reply(head, results.finish()));
  }
  results.set(errors);
  access.log->write(std::move(outcome));
  PendingOperations& owner = node.lane.pending();
  PendingCommit& pending =
      owner.add(std::make_unique<PendingCommit>(owner, std::move(promise), head, results.finish()));
  node.lane.deadlines().add(pending, node.groups.deadline());
  access.log->await_committed(pending);
}

void commit_kept(Node& node, const GroupCoordinator::Access& access, KeptCommit& request) {
  commit(node, access, request.head, std::move(request.promise), request.message, request.client.permissions,
         request.arena);
}

/// The group's log, unless the commit has to wait for it or for an earlier commit of its connection. Lane only.
std::optional<GroupCoordinator::Access> access_in_order(Node& node, const CommitBacklog& backlog,
                                                        const OffsetCommitRequest& request) {
  return backlog.entries.empty() ? node.groups.access_now(request.group_id) : std::nullopt;
}

boost::asio::awaitable<void> work_off(Node& node, std::shared_ptr<CommitBacklog> backlog) {
  while (!backlog->entries.empty()) {
    const CommitBacklog::Entry& first = backlog->entries.front();
    const GroupCoordinator::Access access =
        co_await node.groups.access(first.request->message.group_id, first.deadline);
    commit_kept(node, access, *first.request);
    backlog->entries.pop_front();
  }
}

/// Lane only.
void commit_or_queue(Node& node, std::unique_ptr<KeptCommit> request) {
  // A queued request must not keep its own backlog alive.
  const std::shared_ptr<CommitBacklog> backlog = std::move(request->client.commit_backlog);
  if (const auto access = access_in_order(node, *backlog, request->message))
    return commit_kept(node, *access, *request);
  backlog->entries.push_back({std::move(request), node.groups.deadline()});
  if (backlog->entries.size() == 1) spawn_for_client(node.lane.loop(), work_off(node, backlog));
}

}  // namespace offset_commit_api
}  // namespace

protocol::Result<Answer> answer_offset_commit(RequestContext& context) {
  using offset_commit_api::KeptCommit;
  Node& node = context.node;
  std::shared_ptr<CommitBacklog>& backlog = context.client.commit_backlog;
  if (backlog == nullptr) backlog = std::make_shared<CommitBacklog>();
  if (node.lane.here()) {
    OffsetCommitRequest request;
    protocol::Reader in(context.body);
    TRY_DO(protocol::decode(in, context.version(), context.arena, request));
    if (const auto access = offset_commit_api::access_in_order(node, *backlog, request)) {
      offset_commit_api::commit(node, *access, context.head, context.promise(), request, context.client.permissions,
                                context.arena);
      return Answer(Later{.state_bytes = context.arena.used_bytes()});
    }
  }
  TRY(std::unique_ptr<KeptCommit> kept, keep<OffsetCommitRequest>(context));
  const Later later{.state_bytes = sizeof(KeptCommit) + protocol::kArenaFirstChunkBytes + kept->arena.used_bytes()};
  if (node.lane.here()) {
    offset_commit_api::commit_or_queue(node, std::move(kept));
  } else {
    post_for_client(node.lane.loop(), [&node, moved = std::move(kept)] mutable {
      offset_commit_api::commit_or_queue(node, std::move(moved));
    });
  }
  return Answer(later);
}

}  // namespace braid::broker
