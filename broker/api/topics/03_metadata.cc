// Metadata, key 3, versions 0-13: brokers, topics, and who leads what. The bootstrap of every client.
//
// - Topics: version 0: none named means all; from 1 on null means all and none named means none (clients learn brokers
//   so). From 12 on a topic may be asked for by its id; where one is, names count for nothing. In 10 and 11, where ids
//   and null names are only on the wire, that is INVALID_REQUEST and all that is told. What is asked for twice is
//   answered once.
// - A named topic that is missing is made, if the request (from 4 on), auto.create.topics.enable and its name allow it,
//   and answered whole when it is durable; else UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID or
//   INVALID_TOPIC_EXCEPTION.
// - Live brokers are listed with their address on the client's listener. A partition without a live leader has
//   LEADER_NOT_AVAILABLE; from 6 on, one whose leader lacks that listener has LISTENER_NOT_FOUND.
//   Version 0 lists only live replicas, and reports REPLICA_NOT_AVAILABLE if it leaves one out.
// - A broker that knows its metadata to be outdated does not list itself, neither as a broker nor as a leader.
// - A producer gets LEADER_NOT_AVAILABLE for a partition whose leader serves only reads, so that it chooses others.
// - 8 authorised operations, for topics, known or not, and (8-10) the cluster. 7 leader epochs.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/advertised_host.h"
#include "broker/api/audit_rules.h"
#include "broker/api/broker_address.h"
#include "broker/api/connection_use.h"
#include "broker/api/later.h"
#include "broker/api/limits.h"
#include "broker/api/node.h"
#include "broker/api/response_memory.h"
#include "broker/api/throttling.h"
#include "broker/api/topics/partition_describer.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/service/topics.h"
#include "broker/runtime/request_hash.h"
#include "broker/runtime/together.h"
#include "broker/runtime/workers.h"
#include "protocol/messages/03_metadata.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::MetadataRequest;
using protocol::MetadataResponse;

constexpr std::int16_t kNullMeansAllFrom = 1;
constexpr std::int16_t kListenerErrorsFrom = 6;
constexpr std::int16_t kIdsFrom = 12;

struct Question {
  const MetadataRequest& request;
  const ReplyHead& head;
  const ClientFacts& client;
  std::string_view client_id;
};

bool asks_for_all(const MetadataRequest& request, std::int16_t version) {
  return version < kNullMeansAllFrom ? !request.topics || request.topics->empty() : !request.topics;
}

bool names_by_id_too_early(const MetadataRequest& request, std::int16_t version) {
  return version < kIdsFrom && request.topics &&
         std::ranges::any_of(*request.topics, [](const auto& topic) { return !topic.name || !topic.topic_id.unset(); });
}

bool wants_auto_creation(const Node& node, const MetadataRequest& request) {
  return request.allow_auto_topic_creation && node.config.boolean("auto.create.topics.enable");
}

bool is_too_large_for_loop(const MetadataImage& image, const MetadataRequest& request, std::int16_t version) {
  if (asks_for_all(request, version)) return image.partition_count > kPartitionsDescribedOnLoopMax;
  if (image.partition_count <= kPartitionsDescribedOnLoopMax) return false;
  std::size_t count = 0;
  for (const auto& asked : *request.topics) {
    const TopicImage* const topic =
        asked.topic_id.unset() ? image.find(asked.name.value_or("")) : image.find(asked.topic_id);
    count += topic != nullptr ? static_cast<std::size_t>(topic->partition_count) : 1;
    if (count > kPartitionsDescribedOnLoopMax) return true;
  }
  return false;
}

/// Builds one answer; what it points at lives as long as itself.
class MetadataAnswer {
 public:
  MetadataAnswer(Node& node, const Question& question)
      : node_(node),
        question_(question),
        image_(node.metadata.client_image()),
        describer_(node.metadata, *image_, question.client.listener,
                   question.head.version == 0 ? PartitionDescriber::OfflineReplicas::kOmit
                                              : PartitionDescriber::OfflineReplicas::kList,
                   only_produces(question.client) ? PartitionDescriber::ReadOnlyLeaders::kOmit
                                                  : PartitionDescriber::ReadOnlyLeaders::kName) {}

  Reply build() {
    if (names_by_id_too_early(question_.request, question_.head.version)) return refusal();
    MetadataResponse response;
    std::vector<MetadataResponse::Broker> brokers;
    for (const BrokerAddress& broker : broker_addresses(node_.facts, *image_, question_.client.listener)) {
      if (broker.fenced) continue;
      brokers.push_back(
          {broker.id, advertised_host_for(node_, question_.client, broker.host), broker.port, broker.rack});
    }
    response.brokers = brokers;
    response.cluster_id = node_.facts.cluster_id;
    response.controller_id = advertised_controller(node_.facts, *image_, question_.client.listener);
    const std::int16_t version = question_.head.version;
    if (version >= 8 && version <= 10 && question_.request.include_cluster_authorized_operations)
      response.cluster_authorized_operations = permissions().allows(AclOperation::kDescribe, kClusterResource)
                                                   ? permissions().operations(kClusterResource)
                                                   : 0;
    if (asks_for_all(question_.request, version)) {
      for (const auto& topic : image_->by_name)
        if (permissions().allows(AclOperation::kDescribe, topic_resource(topic->name))) add(*topic);
    } else {
      add_asked();
    }
    response.topics = topics_;
    return make_reply(question_.head, response);
  }

 private:
  const Permissions& permissions() const { return question_.client.permissions; }

  bool authorize(std::string_view name, bool exists) const {
    if (!permissions().authorize(AclOperation::kDescribe, topic_resource(name))) return false;
    return exists || !wants_auto_creation(node_, question_.request) ||
           permissions().allows(AclOperation::kCreate, kClusterResource) ||
           permissions().authorize(AclOperation::kCreate, topic_resource(name));
  }

  /// Repeats only what the client sent: it learns neither the id of a name nor the name of an id.
  void add_denied(const MetadataRequest::Topic& requested) {
    MetadataResponse::Topic& topic = topics_.emplace_back();
    topic.name = requested.topic_id.unset() ? requested.name : std::nullopt;
    topic.topic_id = requested.topic_id;
    topic.error_code = ErrorCode::kTopicAuthorizationFailed;
  }

  void audit_denied_creation(std::string_view name) const {
    if (!wants_auto_creation(node_, question_.request)) return;
    NewTopic wanted;
    wanted.name = name;
    audit_automatic_creation(node_, question_.client, question_.client_id, wanted,
                             topic_error(ErrorCode::kTopicAuthorizationFailed, ""));
  }

  /// Nothing but the error, as Kafka has it.
  Reply refusal() {
    for (const auto& asked : *question_.request.topics) {
      MetadataResponse::Topic topic;
      topic.error_code = ErrorCode::kInvalidRequest;
      topic.name = asked.name.value_or("");
      topic.topic_id = asked.topic_id;
      topics_.push_back(topic);
    }
    MetadataResponse response;
    response.topics = topics_;
    return make_reply(question_.head, response);
  }

  void add_asked() {
    const auto has_id = [](const MetadataRequest::Topic& asked) { return !asked.topic_id.unset(); };
    const bool by_id = std::ranges::any_of(*question_.request.topics, has_id);
    RequestSet<std::pair<std::string_view, protocol::Uuid>> seen;
    for (const auto& asked : *question_.request.topics) {
      if (by_id && !has_id(asked)) continue;
      if (!seen.emplace(by_id ? "" : asked.name.value_or(""), asked.topic_id).second) continue;
      const bool by_name = !by_id && asked.name;
      const TopicImage* topic = by_name ? image_->find(*asked.name) : image_->find(asked.topic_id);
      if (by_name ? !authorize(*asked.name, topic != nullptr) : topic != nullptr && !authorize(topic->name, true)) {
        add_denied(asked);
        if (by_name && topic == nullptr) audit_denied_creation(*asked.name);
      } else if (topic != nullptr) {
        add(*topic);
      } else if (by_name) {
        add_unknown(*asked.name);
      } else {
        add_unknown(asked.topic_id);
      }
    }
  }

  void add_unknown(protocol::Uuid id) {
    MetadataResponse::Topic topic;
    topic.name = std::nullopt;
    topic.topic_id = id;
    topic.error_code = ErrorCode::kUnknownTopicId;
    topics_.push_back(topic);
  }

  void add_unknown(std::string_view name) {
    MetadataResponse::Topic topic;
    topic.name = name;
    topic.is_internal = is_internal_topic(name);
    topic.error_code = is_topic_name(name) ? ErrorCode::kUnknownTopicOrPartition : ErrorCode::kInvalidTopicException;
    if (question_.request.include_topic_authorized_operations)
      topic.topic_authorized_operations = permissions().operations(topic_resource(name));
    topics_.push_back(topic);
  }

  void add(const TopicImage& image) {
    MetadataResponse::Topic topic;
    topic.name = image.name;
    topic.topic_id = image.id;
    topic.is_internal = is_internal_topic(image.name);
    if (question_.request.include_topic_authorized_operations)
      topic.topic_authorized_operations = permissions().operations(topic_resource(image.name));
    auto& partitions = partitions_.emplace_back(static_cast<std::size_t>(image.partition_count));
    for (std::int32_t i = 0; i < image.partition_count; ++i) {
      MetadataResponse::Partition& partition = partitions[static_cast<std::size_t>(i)];
      partition.error_code = describer_.fill(image, i, partition).error;
      if (partition.error_code == ErrorCode::kListenerNotFound && question_.head.version < kListenerErrorsFrom)
        partition.error_code = ErrorCode::kLeaderNotAvailable;
    }
    topic.partitions = partitions;
    topics_.push_back(topic);
  }

  Node& node_;
  const Question question_;
  const std::shared_ptr<const MetadataImage> image_;
  PartitionDescriber describer_;
  std::vector<MetadataResponse::Topic> topics_;
  std::vector<std::vector<MetadataResponse::Partition>> partitions_;
};

bool may_auto_create(const Permissions& permissions, std::string_view name) {
  return permissions.allows(AclOperation::kDescribe, topic_resource(name)) &&
         (permissions.allows(AclOperation::kCreate, kClusterResource) ||
          permissions.allows(AclOperation::kCreate, topic_resource(name)));
}

/// Names that are missing and may be made.
std::vector<std::string> names_to_make(const Node& node, const Permissions& permissions, const MetadataRequest& request,
                                       std::int16_t version) {
  std::vector<std::string> names;
  if (!wants_auto_creation(node, request) || asks_for_all(request, version) || names_by_id_too_early(request, version))
    return names;
  const auto image = node.metadata.image();
  // Topics above the limit stay unknown until the client asks again.
  const std::int64_t names_max = kNewPartitionsPerRequestMax / image->broker->integer("num.partitions");
  for (const auto& asked : *request.topics) {
    if (std::ssize(names) == names_max) break;
    if (asked.name && asked.topic_id.unset() && is_topic_name(*asked.name) && !is_internal_topic(*asked.name) &&
        image->find(*asked.name) == nullptr && may_auto_create(permissions, *asked.name))
      names.emplace_back(*asked.name);
  }
  return names;
}

/// Whatever becomes of it shows in the answer: another request may have made it first.
boost::asio::awaitable<void> make(Node& node, const KeptRequest<MetadataRequest>& request,
                                  const MutationThrottle& throttle, const std::string& name) {
  const std::int64_t partitions = node.metadata.image()->broker->integer("num.partitions");
  NewTopic wanted;
  wanted.name = name;
  TopicOutcome outcome = topic_error(ErrorCode::kThrottlingQuotaExceeded, std::string(MutationThrottle::kExceeded));
  if (throttle.admit(partitions)) {
    auto creating = node.topics.create(wanted);
    outcome = co_await std::move(creating);
    if (!outcome.ok()) throttle.refund(partitions);
  }
  audit_automatic_creation(node, request.client, request.client_id, wanted, outcome);
  if (outcome.error == ErrorCode::kInvalidReplicationFactor)
    warn_once("metadata", "cannot auto-create topics with default.replication.factor", {{"reason", outcome.message}});
}

boost::asio::awaitable<void> make_and_answer(Node& node, std::unique_ptr<KeptRequest<MetadataRequest>> request) {
  const std::vector<std::string> names =
      names_to_make(node, request->client.permissions, request->message, request->head.version);
  const MutationThrottle throttle(node, request->client, request->client_id, /*rejects=*/true);
  const auto make_it = [&](std::size_t i) { return make(node, *request, throttle, names[i]); };
  // Waiting for an etcd that is down would hold up the produce and fetch responses on this connection.
  if (node.metadata.applied().backend_available()) co_await together(node.lane.loop(), names.size(), make_it);
  ByteShare memory;
  const auto respond = [&] {
    Reply reply = MetadataAnswer(node, {request->message, request->head, request->client, request->client_id}).build();
    memory.become(reply.size_bytes());
    reply.share = std::move(memory);
    request->promise.complete(std::move(reply));
  };
  if (!is_too_large_for_loop(*node.metadata.image(), request->message, request->head.version)) co_return respond();
  const std::size_t expected_bytes = node.metadata.image()->partition_count * kMetadataResponseBytesPerPartition;
  memory = co_await take_response_memory(node, expected_bytes);
  if (request->promise.is_pointless()) co_return;
  co_await node.workers.finish(node.lane.loop(), respond);
}

}  // namespace

protocol::Result<Answer> answer_metadata(RequestContext& context) {
  MetadataRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  if (is_too_large_for_loop(*context.node.metadata.image(), request, context.version()) ||
      !names_to_make(context.node, context.client.permissions, request, context.version()).empty())
    return answer_later<MetadataRequest>(context, make_and_answer);
  const ReplyHead head = context.head;
  return Answer(MetadataAnswer(context.node, {request, head, context.client, context.client_id}).build());
}

}  // namespace braid::broker
