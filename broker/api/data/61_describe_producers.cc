// DescribeProducers, key 61, version 0: the idempotent producers that a partition remembers, by rising id.
//
// - Those that were silent longer than producer.id.expiration.ms are not among them.
// - Each has the coordinator epoch of its last marker and the first offset of its open transaction, or -1.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/api/data/routing.h"
#include "broker/api/denials.h"
#include "broker/api/error_map.h"
#include "broker/api/later.h"
#include "protocol/messages/61_describe_producers.h"

namespace braid::broker {
namespace {

using protocol::DescribeProducersRequest;
using protocol::DescribeProducersResponse;

namespace describe_producers_api {

using Told = DescribeProducersResponse::PartitionResponse;
using State = DescribeProducersResponse::ProducerState;

Told describe(Node& node, const TopicImage* topic, std::int32_t index, protocol::Arena& arena) {
  Told told;
  told.partition_index = index;
  const auto found = find_replica(node.registry, topic, index);  // as in Kafka, a follower answers too
  if (found.has_error()) {
    told.error_code = to_kafka(found.error());
    told.error_message = "This server does not host this topic-partition.";
    return told;
  }
  Partition* const partition = *found;
  if (arena.exhausted()) return told;  // the request will be refused
  const auto listed = node.registry.producers(*partition).list();
  const auto states = arena.array<State>(listed.size());
  for (std::size_t i = 0; i < states.size(); ++i) {
    states[i].producer_id = listed[i].producer;
    states[i].producer_epoch = listed[i].epoch;
    states[i].last_sequence = listed[i].last_sequence;
    states[i].last_timestamp = listed[i].last_timestamp;
    states[i].coordinator_epoch = listed[i].coordinator_epoch;
    states[i].current_txn_start_offset = listed[i].transaction_first.value_or(storage::Offset{-1}).value;
  }
  told.active_producers = states;
  return told;
}

boost::asio::awaitable<void> describe_all(Node& node, std::unique_ptr<KeptRequest<DescribeProducersRequest>> request) {
  const auto image = node.metadata.image();
  const auto& topics = request->message.topics;
  std::vector<std::vector<Told>> told(topics.size());
  std::vector<DescribeProducersResponse::TopicResponse> answers;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const TopicImage* const topic = image->find_stored(topics[i].name);
    const bool authorized = request->client.permissions.authorize(AclOperation::kRead, topic_resource(topics[i].name));
    for (const std::int32_t index : topics[i].partition_indexes)
      told[i].push_back(authorized ? describe(node, topic, index, request->arena)
                                   : Told{index, protocol::ErrorCode::kTopicAuthorizationFailed, kTopicDenied, {}});
    answers.push_back({topics[i].name, told[i]});
  }
  DescribeProducersResponse response;
  response.topics = answers;
  request->reply(response);
  co_return;
}

}  // namespace describe_producers_api
}  // namespace

protocol::Result<Answer> answer_describe_producers(RequestContext& context) {
  return answer_later<DescribeProducersRequest>(context, describe_producers_api::describe_all);
}

}  // namespace braid::broker
