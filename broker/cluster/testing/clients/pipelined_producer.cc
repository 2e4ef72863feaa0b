#include "broker/cluster/testing/clients/pipelined_producer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/directories/testing/clients/simulated_producer.h"
#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/00_produce.h"

namespace braid::broker {
namespace {

using ProducedPartition = protocol::ProduceResponse::PartitionProduceResponse;

constexpr std::chrono::minutes kDeliveryTimeout{2};
constexpr std::uint64_t kPipelinedRecordBytesMax = 3000;

bool means_stale_metadata(protocol::ErrorCode error) {
  using enum protocol::ErrorCode;
  return error == kNotLeaderOrFollower || error == kLeaderNotAvailable || error == kUnknownTopicOrPartition ||
         error == kKafkaStorageError || error == kNetworkException;
}

}  // namespace

PipelinedProducer::PipelinedProducer(NetworkClient& client, std::string topic, ProducerSession session)
    : client_(client), topic_(std::move(topic)), session_(std::move(session)) {}

std::uint64_t PipelinedProducer::append(std::int32_t partition, std::shared_ptr<const SeenTransaction> transaction) {
  const ClientContext& context = client_.context();
  Queue& queue = queues_[partition];
  const NamedPartition named{topic_, partition};
  const std::uint64_t serial = context.history.next_serial();
  const std::int32_t sequence = queue.next_sequence++;
  const std::size_t bytes = context.random.below(context.random.chance(1, 8) ? kPipelinedRecordBytesMax : 100);
  protocol::Bytes batch =
      protocol::build_owned({.producer_id = session_.id.value,
                             .producer_epoch = session_.epoch,
                             .base_sequence = sequence,
                             .transactional = transaction != nullptr},
                            {labelled_record(named, serial, bytes, context.history.calendar().true_ms())});
  queue.batches.push_back(
      std::make_shared<Batch>(Batch{named, serial, sequence, std::move(batch), std::move(transaction), virtual_now()}));
  return serial;
}

void PipelinedProducer::poll(std::chrono::nanoseconds duration) {
  while (error_ == protocol::ErrorCode::kNone && send_round()) continue;
  client_.poll(duration);
  for (const auto& [partition, queue] : queues_)
    if (!queue.batches.empty() && virtual_now() - queue.batches.front()->created_at > kDeliveryTimeout)
      error_ = protocol::ErrorCode::kRequestTimedOut;
}

protocol::ErrorCode PipelinedProducer::flush() {
  const auto is_empty = [](const auto& each) { return each.second.batches.empty(); };
  while (error_ == protocol::ErrorCode::kNone && !std::ranges::all_of(queues_, is_empty)) poll(kClientBackoffMax);
  return error_;
}

/// A retry waits until all earlier batches are acknowledged. A new batch may follow batches that are still in flight,
/// even to a former leader.
std::shared_ptr<PipelinedProducer::Batch> PipelinedProducer::next_to_send(const Queue& queue, KnownLeader leader) {
  const auto next = std::ranges::find(queue.batches, false, &Batch::is_in_flight);
  if (next == queue.batches.end()) return nullptr;
  const bool is_first = next == queue.batches.begin();
  // Kafka accepts any sequence from an unknown producer, so a second batch could lock out a first one that failed.
  if (!(*next)->sent_at) return is_first || queue.acknowledged_end > 0 ? *next : nullptr;
  return is_first && (virtual_now() >= (*next)->retry_at || leader.epoch > (*next)->leader_epoch) ? *next : nullptr;
}

/// Sends one request to each leader that has a batch waiting. Returns whether there was any.
bool PipelinedProducer::send_round() {
  std::map<HostId, Batches> requests;
  for (const auto& [partition, queue] : queues_) {
    if (queue.batches.empty()) continue;
    const std::optional<KnownLeader> leader = client_.leader_of({topic_, partition});
    const std::shared_ptr<Batch> batch = leader ? next_to_send(queue, *leader) : nullptr;
    if (batch == nullptr || !client_.is_ready(leader->broker)) continue;
    batch->is_in_flight = true;
    batch->sent_at = virtual_now();
    batch->leader_epoch = leader->epoch;
    requests[leader->broker].push_back(batch);
  }
  for (const auto& [broker, batches] : requests) send(broker, batches);
  return !requests.empty();
}

void PipelinedProducer::send(HostId broker, const Batches& batches) {
  using protocol::ProduceRequest;
  std::vector<ProduceRequest::PartitionProduceData> data;
  data.reserve(batches.size());
  for (const auto& batch : batches) data.push_back({batch->partition.index, batch->bytes});
  const ProduceRequest::TopicProduceData topic{.name = topic_, .partition_data = data};
  const auto timeout_ms = static_cast<std::int32_t>(client_.context().timeouts.request.count());
  const auto take = [this, batches](NetworkClient::Owned<protocol::ProduceResponse> response) {
    const ProducedPartition lost{.error_code = protocol::ErrorCode::kNetworkException};
    for (std::size_t i = 0; i < batches.size(); ++i) {
      const ProducedPartition& result =
          response == nullptr ? lost : response->message.responses[0].partition_responses[i];
      const KnownLeader leader{result.current_leader.leader_id.value, result.current_leader.leader_epoch};
      complete(batches[i], {result.error_code, result.base_offset, leader});
    }
  };
  client_.send<protocol::ProduceResponse>(
      broker, ProduceRequest{session_.transactional_id, -1, timeout_ms, {&topic, 1}}, session_.produce_version, take);
}

void PipelinedProducer::complete(const std::shared_ptr<Batch>& batch, const BatchResult& result) {
  using enum protocol::ErrorCode;
  Queue& queue = queues_[batch->partition.index];
  batch->is_in_flight = false;
  if (result.error_code == kNone) {
    const std::int64_t timestamp_ms = protocol::RecordBatch(batch->bytes).max_timestamp();
    client_.context().history.acknowledged(
        batch->partition, batch->serial,
        {result.base_offset, *batch->sent_at, virtual_now(), timestamp_ms, batch->transaction});
    queue.acknowledged_end = std::max(queue.acknowledged_end, batch->sequence + 1);
    std::erase(queue.batches, batch);
    return;
  }
  if (batch == queue.batches.front())
    trace_event(fmt::format("{} (sequence {}, leader epoch {}) failed with {}",
                            batch_label(batch->partition, batch->serial), batch->sequence, batch->leader_epoch,
                            protocol::name(result.error_code)));
  if (means_stale_metadata(result.error_code)) client_.request_refresh();
  if (result.current_leader.broker >= 0) client_.learn_leader(batch->partition, result.current_leader);
  // The Java producer assumes that an earlier batch has failed, unless this one is the next in sequence.
  const bool follows_a_failure =
      result.error_code == kOutOfOrderSequenceNumber && batch->sequence != queue.acknowledged_end;
  if (!protocol::is_retriable(result.error_code) && !follows_a_failure && error_ == kNone) error_ = result.error_code;
  // While it waited at a silent leader, later batches have pushed it out of the five that the successor remembers. It
  // fails at the delivery timeout, as with Kafka.
  if (follows_a_failure && batch->sequence < queue.acknowledged_end && client_.context().progress.has_silent_machine())
    error_ = kRequestTimedOut;
  batch->retry_at = virtual_now() + batch->retries.next();
}

}  // namespace braid::broker
