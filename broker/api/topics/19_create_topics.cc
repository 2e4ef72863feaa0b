// CreateTopics, key 19, versions 2-7: topics with so many partitions and their own configuration.
//
// - Each topic for itself: one that can't be made keeps no other from being made. A name twice in a request:
//   INVALID_REQUEST for it. -1 for partitions or replicas is the broker's default (from 4 on; earlier clients never
//   send it). An assignment in place of both must give each partition, from 0 on, equally many brokers.
// - Answered when all of it is durable; the topic is in the next Metadata answer. validate_only checks everything and
//   makes nothing.
// - POLICY_VIOLATION above kNewPartitionsPerRequestMax (for every topic) or max.broker.partitions.
// - 5 echoes partitions, replicas and every configuration value in force; 7 the new topic's id.
#include "broker/api/handlers.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/broker_address.h"
#include "broker/api/configs/config_access.h"
#include "broker/api/configs/config_lines.h"
#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/throttling.h"
#include "broker/api/topics/creation_access.h"
#include "broker/api/topics/named_topics.h"
#include "broker/api/unsupported.h"
#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/metadata/topics/topic_message.h"
#include "broker/runtime/together.h"
#include "protocol/messages/19_create_topics.h"

namespace braid::broker {
namespace {

using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;
using protocol::ErrorCode;

namespace create_topics_api {

using Asked = CreateTopicsRequest::CreatableTopic;
using Told = CreateTopicsResponse::CreatableTopicResult;

struct Wish {
  NewTopic topic;
  std::optional<TopicOutcome> objection;      // when its name is good
  std::optional<TopicOutcome> to_assignment;  // when all else is good
};

/// Checks the form of an assignment. Topics checks its brokers.
std::optional<TopicOutcome> assignment_objection(const Asked& asked) {
  if (asked.num_partitions != -1)
    return topic_error(ErrorCode::kInvalidRequest,
                       "A manual partition assignment was specified, but numPartitions was not set to -1.");
  if (asked.replication_factor != -1)
    return topic_error(ErrorCode::kInvalidRequest,
                       "A manual partition assignment was specified, but replication factor was not set to -1.");
  std::vector<bool> seen(asked.assignments.size());
  for (const auto& each : asked.assignments) {
    const bool in_range = each.partition_index >= 0 && static_cast<std::size_t>(each.partition_index) < seen.size();
    if (!in_range || seen[static_cast<std::size_t>(each.partition_index)])
      return topic_error(ErrorCode::kInvalidReplicaAssignment, "Partitions must be consecutive 0-based integers.");
    seen[static_cast<std::size_t>(each.partition_index)] = true;
  }
  return std::nullopt;
}

Wish wish_of(const Asked& asked) {
  Wish wish;
  wish.topic.name = asked.name;
  wish.topic.partition_count = asked.num_partitions;
  wish.topic.replication_factor = asked.replication_factor;
  if (!asked.assignments.empty()) {
    wish.to_assignment = assignment_objection(asked);
    wish.topic.partition_count = static_cast<std::int32_t>(asked.assignments.size());
    wish.topic.replication_factor = 1;
  }
  if (!wish.to_assignment) {
    wish.topic.assignments.resize(asked.assignments.size());
    for (const auto& each : asked.assignments)
      wish.topic.assignments[static_cast<std::size_t>(each.partition_index)] = broker_ids_of(each.broker_ids);
  }
  for (const auto& config : asked.configs) {
    if (!config.value && !wish.objection)
      wish.objection =
          topic_error(ErrorCode::kInvalidConfig, "Null value not supported for topic configs: " + excerpt(config.name));
    wish.topic.configs.insert_or_assign(std::string(config.name), std::string(trimmed(config.value.value_or(""))));
  }
  return wish;
}

/// The configurations that a response echoes. Topics with the same overrides share one list.
class EchoedConfigs {
 public:
  explicit EchoedConfigs(std::shared_ptr<const Config> broker) : broker_(std::move(broker)) {}

  /// When the lists exceed their arena, the topic is reported as created but without its configuration.
  void fill(const OwnConfigs& overrides, Told& result) {
    if (!lists_.contains(overrides) && !arena_.exhausted()) add(overrides);
    if (const auto found = lists_.find(overrides); found != lists_.end()) {
      result.configs = found->second;
    } else {
      result.topic_config_error_code = ErrorCode::kPolicyViolation;
    }
  }

 private:
  using Entry = CreateTopicsResponse::CreatableTopicConfigs;

  void add(const OwnConfigs& overrides) {
    const std::vector<ConfigLine> lines = lines_of_new_topic(overrides, *broker_);
    const auto entries = arena_.array<Entry>(lines.size());
    for (std::size_t i = 0; i < entries.size(); ++i) {
      entries[i].name = lines[i].key->name;
      if (lines[i].value) entries[i].value = arena_.copy(*lines[i].value);
      entries[i].config_source = static_cast<std::int8_t>(lines[i].source);
    }
    if (!arena_.exhausted()) lists_.emplace(overrides, entries);
  }

  const std::shared_ptr<const Config> broker_;
  protocol::Arena arena_;
  std::map<OwnConfigs, std::span<const Entry>> lists_;
};

/// The result points into `outcome`.
Told told_of(const TopicOutcome& outcome, std::string_view name) {
  Told told;
  told.name = name;
  outcome.write_to(told);
  if (!outcome.ok()) return told;
  told.topic_id = outcome.topic->id;
  told.num_partitions = outcome.topic->partition_count;
  told.replication_factor = outcome.replication_factor;
  return told;
}

void withhold_configs(Told& result) {
  result.topic_config_error_code = ErrorCode::kTopicAuthorizationFailed;
  result.num_partitions = -1;
  result.replication_factor = -1;
}

std::int64_t requested_partitions(const Node& node, const Asked& asked) {
  if (!asked.assignments.empty()) return std::ssize(asked.assignments);
  return asked.num_partitions == -1 ? node.metadata.image()->broker->integer("num.partitions") : asked.num_partitions;
}

using Creation = NamedTopic<Asked>;

boost::asio::awaitable<void> create_one(Node& node, const Permissions& permissions, const MutationThrottle& throttle,
                                        Creation& creation, bool validate_only) {
  Wish wish = wish_of(*creation.asked);
  const std::int64_t partitions = requested_partitions(node, *creation.asked);
  if (!creation.named_once) {
    creation.outcome = topic_error(ErrorCode::kInvalidRequest, "Found multiple entries for this topic.");
  } else if (auto denied = creation_denial(permissions, wish.topic)) {
    creation.outcome = *std::move(denied);
  } else if (wish.objection) {
    creation.outcome = node.topics.name_objection(wish.topic.name).value_or(*wish.objection);
  } else if (validate_only || wish.to_assignment) {
    creation.outcome = node.topics.preview(wish.topic);
    if (creation.outcome.ok() && wish.to_assignment) creation.outcome = *std::move(wish.to_assignment);
  } else if (!throttle.admit(partitions)) {
    creation.outcome = topic_error(ErrorCode::kThrottlingQuotaExceeded, std::string(MutationThrottle::kExceeded));
  } else {
    creation.outcome = co_await node.topics.create(wish.topic);
    if (!creation.outcome.ok()) throttle.refund(partitions);
  }
  hide_denied_topics(creation.outcome, permissions);
}

boost::asio::awaitable<void> create_topics(Node& node, std::unique_ptr<KeptRequest<CreateTopicsRequest>> request) {
  std::vector<Creation> all = named_topics<Asked>(request->message.topics);
  const ResponseDeadline timeout(node, *request, [&] {
    const std::vector<Told> timed_out = timed_out_results<Told>(all);
    CreateTopicsResponse late;
    late.topics = timed_out;
    request->reply(late);
  });
  constexpr std::int16_t kQuotaErrorFrom = 6;
  const MutationThrottle throttle(node, *request, kQuotaErrorFrom);
  const auto create_it = [&](std::size_t i) {
    return create_one(node, request->client.permissions, throttle, all[i], request->message.validate_only);
  };
  const auto added_partitions = [&](const Asked& asked) { return requested_partitions(node, asked); };
  if (!refuse_excess_partitions(all, added_partitions)) co_await together(node.lane.loop(), all.size(), create_it);
  std::vector<Told> told;
  told.reserve(all.size());
  constexpr std::int16_t kEchoesConfigsFrom = 5;
  EchoedConfigs configs(node.metadata.image()->broker);
  for (const Creation& each : all) {
    told.push_back(told_of(each.outcome, each.asked->name));
    if (each.outcome.ok() && request->head.version >= kEchoesConfigsFrom) {
      if (request->client.permissions.allows(AclOperation::kDescribeConfigs, topic_resource(each.asked->name))) {
        configs.fill(each.outcome.topic->configs, told.back());
      } else {
        withhold_configs(told.back());
      }
    }
    if (each.outcome.error == ErrorCode::kInvalidReplicationFactor && each.asked->replication_factor > 1 &&
        !node.metadata.clustered())
      warn_unsupported("replication without cluster.etcd.endpoints", *request);
  }
  CreateTopicsResponse response;
  response.topics = told;
  throttle.reply(*request, response);
}

}  // namespace create_topics_api
}  // namespace

std::optional<TopicOutcome> creation_denial(const Permissions& permissions, const NewTopic& topic) {
  if (!permissions.allows(AclOperation::kCreate, kClusterResource) &&
      !permissions.authorize(AclOperation::kCreate, topic_resource(topic.name)))
    return topic_error(ErrorCode::kTopicAuthorizationFailed, std::string(kTopicDenied));
  const auto source = topic.configs.find("view.source");
  if (source != topic.configs.end() && !may_define_view(permissions, source->second))
    return topic_error(ErrorCode::kTopicAuthorizationFailed, std::string(kViewSourceDenied));
  const auto target = topic.configs.find("schedule.target");
  if (target != topic.configs.end() &&
      !permissions.authorize(AclOperation::kWrite, topic_resource(trimmed(target->second))))
    return topic_error(ErrorCode::kTopicAuthorizationFailed,
                       "Creating a schedule topic requires Write permission on its schedule.target.");
  return std::nullopt;
}

protocol::Result<Answer> answer_create_topics(RequestContext& context) {
  return answer_later<CreateTopicsRequest>(context, create_topics_api::create_topics);
}

}  // namespace braid::broker
