#include "broker/share/state/share_coordinator.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/peer/leader_route.h"
#include "broker/peer/peers.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/together.h"

namespace braid::broker {
namespace {

NewTopic share_state_topic(const Config& config) {
  const auto text = [&](std::string_view key) { return std::to_string(config.integer(key)); };
  NewTopic topic;
  topic.name = kShareStateTopic;
  topic.partition_count = static_cast<std::int32_t>(config.integer("share.coordinator.state.topic.num.partitions"));
  topic.configs = {{"cleanup.policy", "delete"},
                   {"compression.type", "producer"},
                   {"min.insync.replicas", text("share.coordinator.state.topic.min.isr")},
                   {"retention.ms", "-1"},
                   {"segment.bytes", text("share.coordinator.state.topic.segment.bytes")}};
  return topic;
}

protocol::Codec share_state_codec(const Config& config) {
  const std::int64_t codec = config.integer("share.coordinator.state.topic.compression.codec");
  const bool is_known = codec > 0 && codec <= static_cast<std::int64_t>(protocol::Codec::kZstd);
  return is_known ? static_cast<protocol::Codec>(codec) : protocol::Codec::kNone;
}

bool is_worth_retrying(const StateCall& call) {
  using enum protocol::ErrorCode;
  // A coordinator's metadata may lack a topic that was just created.
  if (call.error == kUnknownTopicOrPartition) return call.operation == StateOperation::kInitialize;
  return call.error == kNotCoordinator || call.error == kCoordinatorLoadInProgress ||
         call.error == kCoordinatorNotAvailable || call.error == kNetworkException;
}

}  // namespace

ShareCoordinator::ShareCoordinator(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, Peers& peers,
                                   const Config& config)
    : lane_(registry.lane()),
      metadata_(metadata),
      peers_(peers),
      write_timeout_(config.integer("share.coordinator.write.timeout.ms")),
      runtime_(registry, metadata, topics, share_state_topic(config), share_state_codec(config),
               [this, updates = config.integer("share.coordinator.snapshot.update.records.per.snapshot")](
                   CoordinatorContext& context, Partition& partition) {
                 return std::make_shared<ShareStateLog>(context, partition, metadata_, updates);
               }),
      remote_(lane_, peers, write_timeout_ + kSharePeerMargin) {}

void ShareCoordinator::start() {
  metadata_.listen([this](const MetadataChange& change) {
    std::vector<protocol::Uuid> deleted;
    for (const TopicChange& topic : change.topics)
      if (topic.after == nullptr) deleted.push_back(topic.before->id);
    if (deleted.empty()) return;
    post_to(lane_.loop(), [this, topics = std::move(deleted)] {
      for (const auto& state_log : runtime_.logs()) state_log->forget_topics(topics);
    });
  });
  runtime_.start();
}

boost::asio::awaitable<void> ShareCoordinator::serve(StateCall& call, protocol::Instant until) {
  const std::string key = call.key.coordinator_key();
  const Runtime::Access access = co_await runtime_.access(key, until);
  call.error = access.error;
  if (access.log == nullptr) co_return;
  access.log->execute(call);
  const protocol::ErrorCode error = co_await access.log->committed_by(until);
  if (error != protocol::ErrorCode::kNone) call.error = error;
}

std::optional<HostPort> ShareCoordinator::remote_coordinator(const ShareKey& key) const {
  if (!metadata_.clustered()) return std::nullopt;
  const auto image = metadata_.image();
  const TopicImage* const topic = image->find(kShareStateTopic);
  if (topic == nullptr) return std::nullopt;
  const std::int32_t index = coordinator_partition(key.coordinator_key(), topic->partition_count);
  return route_to_leader(*image, *topic, index, peers_.listener_name()).remote;
}

boost::asio::awaitable<void> ShareCoordinator::attempt(StateCall& call, protocol::Instant until) {
  call.error = co_await runtime_.prepare();
  if (call.error != protocol::ErrorCode::kNone) co_return;
  const std::optional<HostPort> address = remote_coordinator(call.key);
  if (address) {
    co_await remote_.call(*address, call);
  } else {
    call.is_local = true;
    co_await serve(call, until);
  }
}

boost::asio::awaitable<void> ShareCoordinator::submit(StateCall& call, protocol::Instant until) {
  const std::int32_t leader_epoch = call.state.leader_epoch;
  Backoff backoff(kShareBackoffMin, kShareBackoffMax);
  while (true) {
    call.state.leader_epoch = leader_epoch;  // the result of a read that did not commit may have replaced it
    co_await attempt(call, until);
    if (!is_worth_retrying(call)) co_return;
    if (lane_.clock().now() + backoff.pause() >= until || lane_.failed()) break;
    co_await delay(backoff.next());
  }
  call.error = protocol::ErrorCode::kCoordinatorNotAvailable;
}

boost::asio::awaitable<void> ShareCoordinator::submit_all(std::span<StateCall> calls, protocol::Instant until) {
  if (calls.empty()) co_return;
  static_cast<void>(co_await runtime_.prepare());  // once for all; each call reports a failure
  const auto submit_one = [&](std::size_t i) { return submit(calls[i], until); };
  co_await together(lane_.loop(), calls.size(), submit_one);
}

}  // namespace braid::broker
