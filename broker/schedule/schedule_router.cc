#include "broker/schedule/schedule_router.h"

#include <memory>
#include <string>
#include <utility>

#include "broker/client/produce_messages.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/peer/leader_route.h"
#include "broker/peer/peers.h"

namespace braid::broker {
namespace {

NewTopic schedule_state_topic() {
  NewTopic topic;
  topic.name = kScheduleStateTopic;
  topic.partition_count = kScheduleStatePartitions;
  topic.configs = {{"cleanup.policy", "delete"}, {"compression.type", "producer"},
                   {"flush.mode", "sync"},       {"retention.bytes", "-1"},
                   {"retention.ms", "-1"},       {"unclean.leader.election.enable", "false"}};
  return topic;
}

/// TOPIC_ID:PARTITION, which selects the partition of __schedule_state.
std::string progress_coordinator_key(const ScheduleKey& key) {
  return protocol::to_text(key.topic) + ":" + std::to_string(key.partition);
}

}  // namespace

const TopicImage* find_schedule_target(const MetadataImage& image, const protocol::Uuid& schedule_topic) {
  const TopicImage* const topic = image.find(schedule_topic);
  return topic != nullptr && topic->settings->schedule ? image.find(topic->settings->schedule->target) : nullptr;
}

ScheduleRouter::ScheduleRouter(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, Peers& peers,
                               LocalProduce produce_locally)
    : registry_(registry),
      metadata_(metadata),
      peers_(peers),
      produce_locally_(std::move(produce_locally)),
      runtime_(registry, metadata, topics, schedule_state_topic(), protocol::Codec::kNone,
               [this](CoordinatorContext& context, Partition& partition) {
                 return std::make_shared<ScheduleProgressLog>(context, partition, metadata_);
               }),
      batcher_(registry.lane().loop(), [this](const HostPort& address, Calls calls) { return send(address, calls); }) {}

std::optional<HostPort> ScheduleRouter::remote_broker(const ScheduleCall& call) const {
  if (!metadata_.clustered()) return std::nullopt;
  const auto image = metadata_.image();
  const bool delivers = call.operation == ScheduleCall::Operation::kDeliver;
  const TopicImage* const topic =
      delivers ? find_schedule_target(*image, call.key.topic) : image->find(kScheduleStateTopic);
  if (topic == nullptr) return std::nullopt;
  const std::int32_t index =
      delivers ? call.key.partition : coordinator_partition(progress_coordinator_key(call.key), topic->partition_count);
  return route_to_leader(*image, *topic, index, peers_.listener_name()).remote;
}

boost::asio::awaitable<void> ScheduleRouter::submit(ScheduleCall& call) {
  if (call.operation == ScheduleCall::Operation::kLoad) {
    call.error = co_await runtime_.prepare();
    if (call.error != protocol::ErrorCode::kNone) co_return;
  }
  const std::optional<HostPort> address = remote_broker(call);
  if (address) {
    co_await batcher_.submit(*address, &call);
  } else {
    co_await serve(call);
  }
}

boost::asio::awaitable<void> ScheduleRouter::send(HostPort address, Calls calls) {
  while (!calls.empty()) {
    std::size_t count = 1;
    for (std::size_t bytes = calls.front()->payload.size(); count < calls.size(); ++count) {
      bytes += calls[count]->payload.size();
      if (bytes > kScheduleRequestBytesMax) break;
    }
    const Calls sent = calls.first(count);
    calls = calls.subspan(count);
    auto pending = peers_.exchange(address, static_cast<protocol::ApiKey>(kScheduleCallsApiKey), 0,
                                   encode_schedule_calls(sent), 2 * kScheduleCallTimeout);
    const protocol::Result<protocol::Bytes> received = co_await std::move(pending);
    if (received.has_value() && decode_schedule_results(*received, sent).has_value()) continue;
    for (ScheduleCall* const call : sent) call->error = protocol::ErrorCode::kNetworkException;
  }
}

boost::asio::awaitable<void> ScheduleRouter::serve(ScheduleCall& call) {
  auto serving = call.operation == ScheduleCall::Operation::kDeliver ? serve_delivery(call) : serve_progress(call);
  const protocol::ErrorCode error = co_await std::move(serving);
  call.error = error;
}

boost::asio::awaitable<protocol::ErrorCode> ScheduleRouter::serve_progress(ScheduleCall& call) {
  const protocol::Instant deadline = registry_.lane().clock().now() + kScheduleCallTimeout;
  const std::string key = progress_coordinator_key(call.key);
  const Runtime::Access access = co_await runtime_.access(key, deadline);
  if (access.log == nullptr) co_return access.error;
  access.log->execute(call);
  if (call.error != protocol::ErrorCode::kNone) co_return call.error;
  co_return co_await access.log->committed_by(deadline);
}

// The number is checked before Produce validates the batch, so a refusal proves that the batch was not appended before.
boost::asio::awaitable<protocol::ErrorCode> ScheduleRouter::serve_delivery(ScheduleCall& call) {
  using enum protocol::ErrorCode;
  constexpr std::int16_t kVersion = 9;
  if (call.payload.size() < protocol::kBatchHeaderBytes) co_return kInvalidRequest;
  const auto image = metadata_.image();
  const TopicImage* const target = find_schedule_target(*image, call.key.topic);
  if (target == nullptr) co_return kUnknownTopicId;
  Partition* const partition = registry_.find(target->id, call.key.partition);
  if (partition == nullptr || !partition->is_writable()) co_return kNotLeaderOrFollower;

  const protocol::ProducerId producer{scheduler_producer_id(call.key.topic)};
  call.target_number = next_number_in(partition->producers(), producer.value);
  if (call.target_number > 0 && call.target_number > first_number_of(protocol::RecordBatch(call.payload))) {
    const storage::Offset end{partition->producers().find(producer)->last_offset.value + 1};
    const protocol::Instant deadline = registry_.lane().clock().now() + kScheduleCallTimeout;
    const protocol::Result<void> committed = co_await partition->store().committed(*partition, end, deadline);
    co_return committed.has_value() ? kNone : kRequestTimedOut;
  }
  const client::PartitionBatch batch{call.key.partition, call.payload};
  auto pending = produce_locally_(
      kVersion, client::encode_produce_body(target->name, batch,
                                            static_cast<std::int32_t>(kScheduleCallTimeout.count()), kVersion));
  call.payload = protocol::Bytes();
  const protocol::Result<protocol::Bytes> received = co_await std::move(pending);
  co_return received.has_value() ? client::error_of_produce_body(*received, kVersion) : kUnknownServerError;
}

}  // namespace braid::broker
