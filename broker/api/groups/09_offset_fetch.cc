// OffsetFetch, key 9, versions 1-10: what groups have committed.
//
// - No offset: -1 without an error. That is also the answer for a group or a topic that nobody knows. From 2 on null
//   topics are all that the group has committed for; from 8 on there are several groups.
// - A group whose coordinator can't answer yet has an error, never a missing offset: at each partition in version 1, at
//   the top from 2 on, at the group from 8 on.
// - 5 leader epoch; 9 a member's id and epoch, which a consumer group checks: UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH; 10
//   topics are named by id: UNKNOWN_TOPIC_ID.
// - 7 require_stable: UNSTABLE_OFFSET_COMMIT for a partition with an offset in an open transaction (KIP-447). In a
//   cluster, the coordinator also confirms that it has no successor, or returns a retriable error. With such an error
//   for the group, the requested partitions are unstable too, because librdkafka would not retry otherwise.
#include "broker/api/handlers.h"

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/api/limits.h"
#include "broker/api/piecewise_response.h"
#include "broker/runtime/workers.h"
#include "protocol/messages/09_offset_fetch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::OffsetFetchRequest;
using protocol::OffsetFetchResponse;

namespace offset_fetch_api {

using ToldGroup = OffsetFetchResponse::Group;
using ToldTopic = OffsetFetchResponse::Topics;
using ToldPartition = OffsetFetchResponse::Partitions;

constexpr std::int16_t kTopLevelErrorFrom = 2;
constexpr std::int16_t kGroupsFrom = 8;
constexpr std::int16_t kTopicIdsFrom = 10;

struct AskedTopic {
  std::string_view name;
  protocol::Uuid id;
  std::span<const std::int32_t> partitions;
};

/// One group, whatever the version.
struct AskedGroup {
  std::string_view id;
  std::optional<std::vector<AskedTopic>> topics;  // none: all
  std::optional<std::string_view> member_id;
  std::int32_t member_epoch = -1;
};

template <class Group>
AskedGroup asked_group(const Group& group) {
  AskedGroup asked;
  asked.id = group.group_id;
  if constexpr (requires { group.member_id; }) {
    asked.member_id = group.member_id;
    asked.member_epoch = group.member_epoch;
  }
  if (!group.topics) return asked;
  asked.topics.emplace();
  for (const auto& topic : *group.topics) {
    AskedTopic& added = asked.topics->emplace_back();
    added.name = topic.name;
    if constexpr (requires { topic.topic_id; }) added.id = topic.topic_id;
    added.partitions = topic.partition_indexes;
  }
  return asked;
}

/// Builds what is told of one group; its memory is the arena's.
class GroupOffsets {
 public:
  GroupOffsets(const MetadataImage& image, const KeptRequest<OffsetFetchRequest>& request, protocol::Arena& arena)
      : image_(image),
        permissions_(request.client.permissions),
        by_id_(request.head.version >= kTopicIdsFrom),
        require_stable_(request.message.require_stable),
        arena_(arena) {}

  /// Every partition that was asked, with the same error.
  std::span<const ToldTopic> failed(const std::vector<AskedTopic>& asked, ErrorCode error) {
    const auto told = arena_.array<ToldTopic>(asked.size());
    for (std::size_t i = 0; i < told.size(); ++i) told[i] = unknown(asked[i], error);
    return told;
  }

  std::span<const ToldTopic> asked(const std::vector<AskedTopic>& asked, std::string_view group,
                                   const DurableGroups& durable) {
    const auto told = arena_.array<ToldTopic>(asked.size());
    for (std::size_t i = 0; i < told.size(); ++i) {
      const TopicImage* const topic = by_id_ ? image_.find(asked[i].id) : nullptr;
      if (by_id_ && topic == nullptr) {
        told[i] = unknown(asked[i], ErrorCode::kUnknownTopicId);
        continue;
      }
      const std::string_view name = by_id_ ? std::string_view(topic->name) : asked[i].name;
      if (!permissions_.authorize(AclOperation::kDescribe, topic_resource(name))) {
        told[i] = unknown(asked[i], ErrorCode::kTopicAuthorizationFailed);
        continue;
      }
      told[i].name = asked[i].name;
      told[i].topic_id = asked[i].id;
      const auto partitions = arena_.array<ToldPartition>(asked[i].partitions.size());
      for (std::size_t place = 0; place < partitions.size(); ++place) {
        const std::int32_t index = asked[i].partitions[place];
        partitions[place] =
            told_of(index, durable.find_offset(group, name, index), durable.has_pending(group, name, index));
      }
      told[i].partitions = partitions;
    }
    return told;
  }

  std::span<const ToldTopic> all(std::string_view group, const DurableGroups& durable) {
    const DurableGroups::DurableGroup* const known = durable.find(group);
    if (known == nullptr) return {};
    const auto told = arena_.array<ToldTopic>(known->offsets.size());
    std::size_t count = 0;
    for (const auto& [name, committed] : known->offsets) {
      if (!permissions_.allows(AclOperation::kDescribe, topic_resource(name))) continue;
      const TopicImage* const topic = by_id_ ? image_.find(name) : nullptr;
      if (by_id_ && topic == nullptr) continue;  // it has no id to be named by
      if (count == told.size()) break;           // the arena is exhausted, and the answer fails
      ToldTopic& each = told[count++];
      each.name = by_id_ ? std::string_view() : arena_.copy(name);
      if (by_id_) each.topic_id = topic->id;
      const auto partitions = arena_.array<ToldPartition>(committed.size());
      std::size_t place = 0;
      for (const auto& [index, offset] : committed)
        if (place < partitions.size()) partitions[place++] = told_of(index, &offset, known->has_pending(name, index));
      each.partitions = partitions;
    }
    return told.first(count);
  }

 private:
  ToldPartition told_of(std::int32_t index, const CommittedOffset* committed, bool is_pending = false) {
    ToldPartition told;
    if (require_stable_ && is_pending) {
      told.error_code = ErrorCode::kUnstableOffsetCommit;
      committed = nullptr;
    }
    told.partition_index = index;
    told.committed_offset = committed == nullptr ? -1 : committed->offset;
    told.committed_leader_epoch = committed == nullptr ? -1 : committed->leader_epoch;
    told.metadata = committed == nullptr ? std::string_view() : arena_.copy(committed->metadata);
    return told;
  }

  ToldTopic unknown(const AskedTopic& asked, ErrorCode error) {
    ToldTopic told;
    told.name = asked.name;
    told.topic_id = asked.id;
    const auto partitions = arena_.array<ToldPartition>(asked.partitions.size());
    for (std::size_t place = 0; place < partitions.size(); ++place) {
      partitions[place] = told_of(asked.partitions[place], nullptr);
      partitions[place].error_code = error;
    }
    told.partitions = partitions;
    return told;
  }

  const MetadataImage& image_;
  const Permissions& permissions_;
  const bool by_id_;
  const bool require_stable_;
  protocol::Arena& arena_;
};

/// Before 8 the one group's answer is the answer, in fields of its own.
void tell_as_one(const ToldGroup& group, OffsetFetchResponse& response, protocol::Arena& arena) {
  const auto topics = arena.array<OffsetFetchResponse::Topic>(group.topics.size());
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const auto partitions = arena.array<OffsetFetchResponse::Partition>(group.topics[i].partitions.size());
    for (std::size_t place = 0; place < partitions.size(); ++place) {
      const ToldPartition& told = group.topics[i].partitions[place];
      partitions[place] = {told.partition_index, told.committed_offset, told.committed_leader_epoch, told.metadata,
                           told.error_code};
    }
    topics[i] = {group.topics[i].name, partitions};
  }
  response.topics = topics;
  response.error_code = group.error_code;
}

std::size_t partition_count_of(const ToldGroup& group) {
  std::size_t count = 0;
  for (const ToldTopic& topic : group.topics) count += topic.partitions.size();
  return count;
}

/// The error of each requested partition of a group that has failed, or none if the response does not list them.
ErrorCode partition_error(const KeptRequest<OffsetFetchRequest>& request, ErrorCode of_group) {
  if (request.head.version < kTopLevelErrorFrom) return of_group;
  const bool is_retriable = of_group == ErrorCode::kNotCoordinator || of_group == ErrorCode::kCoordinatorNotAvailable;
  return is_retriable && request.message.require_stable ? ErrorCode::kUnstableOffsetCommit : ErrorCode::kNone;
}

/// What the groups of one request share.
struct FetchScope {
  protocol::Instant deadline;
  std::map<std::shared_ptr<const CoordinatorLog>, ErrorCode> confirmations = {};  // one holds for the whole request
};

/// The result lives in `arena`.
boost::asio::awaitable<ToldGroup> fetch_group(Node& node, const KeptRequest<OffsetFetchRequest>& request,
                                              AskedGroup asked, protocol::Arena& arena, FetchScope& scope) {
  const protocol::Instant deadline = scope.deadline;
  ToldGroup told{asked.id};
  GroupCoordinator::Access access;
  access.error = ErrorCode::kGroupAuthorizationFailed;
  if (request.client.permissions.authorize(AclOperation::kDescribe, group_resource(asked.id)))
    access = co_await node.groups.access(asked.id, deadline);
  const auto image = node.metadata.image();
  GroupOffsets offsets(*image, request, arena);
  told.error_code = access.error;
  if (access.log != nullptr) {
    const DurableGroups& known = access.log->machine().durable();
    told.topics = asked.topics ? offsets.asked(*asked.topics, asked.id, known) : offsets.all(asked.id, known);
    const ErrorCode fenced = access.log->machine().offsets().check_fetch(asked.id, asked.member_id, asked.member_epoch);
    told.error_code = co_await access.log->committed_by(deadline);
    if (told.error_code == ErrorCode::kNone && request.message.require_stable) {
      const auto entry = scope.confirmations.try_emplace(access.log);
      if (entry.second) entry.first->second = co_await access.log->confirm_epoch(deadline);
      told.error_code = entry.first->second;
    }
    if (told.error_code == ErrorCode::kNone) told.error_code = fenced;
  }
  if (told.error_code == ErrorCode::kNone) co_return told;
  const ErrorCode error = asked.topics ? partition_error(request, told.error_code) : ErrorCode::kNone;
  told.topics = error != ErrorCode::kNone ? offsets.failed(*asked.topics, error) : std::span<const ToldTopic>();
  co_return told;
}

boost::asio::awaitable<void> fetch_one(Node& node, std::unique_ptr<KeptRequest<OffsetFetchRequest>> request) {
  FetchScope scope{node.groups.deadline()};
  auto fetching = fetch_group(node, *request, asked_group(request->message), request->arena, scope);
  const ToldGroup told = co_await std::move(fetching);
  const auto respond = [&] {
    OffsetFetchResponse response;
    tell_as_one(told, response, request->arena);
    request->reply(response);
  };
  if (partition_count_of(told) <= kPartitionsDescribedOnLoopMax) co_return respond();
  co_await node.workers.finish(node.lane.loop(), respond);
}

boost::asio::awaitable<void> fetch_many(Node& node, std::unique_ptr<KeptRequest<OffsetFetchRequest>> request) {
  PiecewiseResponse response(node, request->head, OffsetFetchResponse(), request->message.groups.size());
  protocol::Arena arena(request_arena_bytes_max());
  FetchScope scope{node.groups.deadline()};
  for (const OffsetFetchRequest::Group& group : request->message.groups) {
    auto fetching = fetch_group(node, *request, asked_group(group), arena, scope);
    const ToldGroup told = co_await std::move(fetching);
    if (arena.exhausted()) co_return request->refuse_as_too_large();
    auto adding = response.add(OffsetFetchResponse{.groups = {&told, 1}});
    arena.reset();
    const bool fits = co_await std::move(adding);
    if (!fits) co_return request->refuse_as_too_large();
  }
  request->promise.complete(std::move(response).finish());
}

}  // namespace offset_fetch_api
}  // namespace

protocol::Result<Answer> answer_offset_fetch(RequestContext& context) {
  namespace own = offset_fetch_api;
  return answer_later<OffsetFetchRequest>(context,
                                          context.version() < own::kGroupsFrom ? own::fetch_one : own::fetch_many);
}

}  // namespace braid::broker
