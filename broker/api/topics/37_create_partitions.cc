// CreatePartitions, key 37, versions 0-3: topics get more partitions.
//
// - One result for each topic; one that fails keeps no other from succeeding. A topic twice: INVALID_REQUEST.
// - The count must grow, else INVALID_PARTITIONS; UNKNOWN_TOPIC_OR_PARTITION. Assignments, if there are any, must give
//   each new partition as many distinct, registered brokers as the first has, else INVALID_REPLICA_ASSIGNMENT.
// - Answered when all of it is durable. validate_only checks everything and makes nothing.
// - 2 is flexible; 3 is as 2, and its clients know that they may be throttled.
#include "broker/api/handlers.h"

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/broker_address.h"
#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/throttling.h"
#include "broker/api/topics/named_topics.h"
#include "broker/metadata/topics/topic_message.h"
#include "broker/runtime/together.h"
#include "protocol/messages/37_create_partitions.h"

namespace braid::broker {
namespace {

using protocol::CreatePartitionsRequest;
using protocol::CreatePartitionsResponse;
using protocol::ErrorCode;

namespace create_partitions_api {

using Asked = CreatePartitionsRequest::CreatePartitionsTopic;
using Told = CreatePartitionsResponse::CreatePartitionsTopicResult;

std::optional<ReplicaAssignments> assignments_of(const Asked& asked) {
  if (!asked.assignments) return std::nullopt;
  ReplicaAssignments assignments;
  assignments.reserve(asked.assignments->size());
  for (const auto& partition : *asked.assignments) assignments.push_back(broker_ids_of(partition.broker_ids));
  return assignments;
}

std::int64_t new_partitions(const Node& node, const Asked& asked) {
  const auto image = node.metadata.image();
  const TopicImage* const topic = image->find(asked.name);
  return topic == nullptr ? 0 : std::int64_t{asked.count} - topic->partition_count;
}

using Growth = NamedTopic<Asked>;

boost::asio::awaitable<void> grow_one(Node& node, const Permissions& permissions, const MutationThrottle& throttle,
                                      Growth& growth, bool validate_only) {
  const Asked& asked = *growth.asked;
  const std::int64_t partitions = new_partitions(node, asked);
  if (!growth.named_once) {
    growth.outcome = topic_error(ErrorCode::kInvalidRequest, "Duplicate topic name.");
  } else if (!permissions.authorize(AclOperation::kAlter, topic_resource(asked.name))) {
    growth.outcome = topic_error(ErrorCode::kTopicAuthorizationFailed, std::string(kTopicDenied));
  } else if (validate_only) {
    growth.outcome =
        node.topics.growth_objection(asked.name, asked.count, assignments_of(asked)).value_or(TopicOutcome{});
  } else if (!throttle.admit(partitions)) {
    growth.outcome = topic_error(ErrorCode::kThrottlingQuotaExceeded, std::string(MutationThrottle::kExceeded));
  } else {
    auto growing = node.topics.grow(std::string(asked.name), asked.count, assignments_of(asked));
    growth.outcome = co_await std::move(growing);
    if (!growth.outcome.ok()) throttle.refund(partitions);
  }
  hide_denied_topics(growth.outcome, permissions);
}

boost::asio::awaitable<void> create_partitions(Node& node,
                                               std::unique_ptr<KeptRequest<CreatePartitionsRequest>> request) {
  std::vector<Growth> all = named_topics<Asked>(request->message.topics);
  const ResponseDeadline timeout(node, *request, [&] {
    const std::vector<Told> timed_out = timed_out_results<Told>(all);
    CreatePartitionsResponse late;
    late.results = timed_out;
    request->reply(late);
  });
  constexpr std::int16_t kQuotaErrorFrom = 3;
  const MutationThrottle throttle(node, *request, kQuotaErrorFrom);
  const auto grow_it = [&](std::size_t i) {
    return grow_one(node, request->client.permissions, throttle, all[i], request->message.validate_only);
  };
  const auto added_partitions = [&](const Asked& asked) -> std::int64_t {
    return request->client.permissions.allows(AclOperation::kAlter, topic_resource(asked.name))
               ? new_partitions(node, asked)
               : 0;
  };
  if (!refuse_excess_partitions(all, added_partitions)) co_await together(node.lane.loop(), all.size(), grow_it);
  std::vector<Told> results;
  for (const Growth& each : all) {
    Told& told = results.emplace_back();
    told.name = each.asked->name;
    each.outcome.write_to(told);
  }
  CreatePartitionsResponse response;
  response.results = results;
  throttle.reply(*request, response);
}

}  // namespace create_partitions_api
}  // namespace

protocol::Result<Answer> answer_create_partitions(RequestContext& context) {
  return answer_later<CreatePartitionsRequest>(context, create_partitions_api::create_partitions);
}

}  // namespace braid::broker
