#include "broker/api/data/replicated_produce.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"

namespace braid::broker {

ReplicatedProduce::ReplicatedProduce(Node& serving, Response response, std::size_t part_count)
    : node_(serving), response_(std::move(response)), parts_(part_count) {}

void ReplicatedProduce::hold(Node& node, Response response, std::span<const ProducePart> parts,
                             const ProduceAppender& appender, protocol::Instant deadline) {
  ReplicatedProduce& held = *new ReplicatedProduce(node, std::move(response), parts.size());
  held.local_waits_left_ = appender.acknowledgements();
  node.lane.deadlines().add(held, deadline);
  for (std::size_t index = 0; index < parts.size(); ++index) {
    if (!parts[index].commit_end) continue;
    held.parts_[index].owner = &held;
    ++held.commits_left_;
    parts[index].partition->await_commit(*parts[index].commit_end, held.parts_[index]);
  }
  appender.await(held);  // last, because until then the object cannot finish
}

void ReplicatedProduce::PartWait::committed(const boost::system::error_code& outcome) {
  error = to_kafka(outcome);
  --owner->commits_left_;
  owner->advance();
}

void ReplicatedProduce::acknowledged(bool reached) {
  store_failed_ = store_failed_ || !reached;
  if (--local_waits_left_ > 0) return;
  for (PartWait& part : parts_)
    if (part.owner == nullptr)
      part.error = store_failed_ ? protocol::ErrorCode::kKafkaStorageError : protocol::ErrorCode::kNone;
  advance();
}

void ReplicatedProduce::disk_is_full() {
  for (PartWait& part : parts_)
    if (part.error == protocol::ErrorCode::kRequestTimedOut) part.error = protocol::ErrorCode::kKafkaStorageError;
  passed();
}

void ReplicatedProduce::passed() {
  if (std::exchange(answered_, true)) return;
  for (PartWait& part : parts_) part.CommitHook::unlink();
  commits_left_ = 0;
  response_.promise.complete(final_reply());
  advance();
}

void ReplicatedProduce::advance() {
  if (commits_left_ > 0 || local_waits_left_ > 0) return;
  const std::unique_ptr<ReplicatedProduce> self(this);
  if (!answered_) response_.promise.complete(final_reply());
}

Reply ReplicatedProduce::final_reply() {
  using protocol::ErrorCode;
  using protocol::ProduceResponse;
  if (std::ranges::all_of(parts_, [](const PartWait& part) { return part.error == ErrorCode::kNone; }))
    return std::move(response_.reply);

  protocol::Arena arena;
  auto message = read_reply<ProduceResponse>(response_.head, response_.reply, arena);
  std::vector topics(message.responses.begin(), message.responses.end());
  std::vector<ProduceResponse::PartitionProduceResponse> partitions;
  partitions.reserve(parts_.size());  // the topics point into it
  LeaderHints<ProduceResponse> hints(node_, response_.listener);
  for (auto& topic : topics) {
    for (auto partition : topic.partition_responses) {
      if (partition.error_code == ErrorCode::kNone) partition.error_code = parts_[partitions.size()].error;
      if (partition.error_code != ErrorCode::kNone) partition.base_offset = partition.log_append_time_ms = -1;
      if (partition.error_code == ErrorCode::kNotLeaderOrFollower && response_.head.version >= kProduceHintsFrom)
        partition.current_leader = hints.add(topic.topic_id, topic.name, partition.index);
      partitions.push_back(partition);
    }
    topic.partition_responses = std::span(partitions).last(topic.partition_responses.size());
  }
  message.responses = topics;
  message.node_endpoints = hints.endpoints();
  return make_reply(response_.head, message);
}

}  // namespace braid::broker
