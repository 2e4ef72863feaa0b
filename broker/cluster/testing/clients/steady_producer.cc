#include "broker/cluster/testing/clients/steady_producer.h"

#include <fmt/format.h>

#include <vector>

#include "broker/cluster/testing/clients/pipelined_producer.h"
#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/22_init_producer_id.h"

namespace braid::broker {
namespace {

/// Stands for buffer.memory, and for the merging of records into the last batch.
constexpr std::size_t kPendingBatchesMax = 15;

std::string writing_to(const NamedPartition& partition) { return "writing to " + partition.text(); }

ProducerSession begin_idempotent_session(NetworkClient& client) {
  for (;; client.sleep(kClientBackoffMin)) {
    const auto response = client.call<protocol::InitProducerIdResponse>(
        client.least_loaded_broker(), protocol::InitProducerIdRequest{std::nullopt}, 4);
    if (response != nullptr && response->message.error_code == protocol::ErrorCode::kNone)
      return {response->message.producer_id, response->message.producer_epoch};
  }
}

/// Returns the error that ends the producer.
protocol::ErrorCode produce_steadily(NetworkClient& client, const std::string& topic,
                                     std::chrono::milliseconds interval) {
  const ClientContext& context = client.context();
  PipelinedProducer producer(client, topic, begin_idempotent_session(client));
  std::vector<std::int32_t> acknowledged_counts(static_cast<std::size_t>(context.broker_count));
  for (protocol::Instant due_at; producer.error() == protocol::ErrorCode::kNone;) {
    const bool is_due = virtual_now() >= due_at;
    if (is_due) due_at = virtual_now() + interval * context.random.below(200) / 100;
    for (std::int32_t index = 0; std::int32_t& count : acknowledged_counts) {
      if (is_due && producer.pending_count(index) < kPendingBatchesMax) producer.append(index);
      if (std::exchange(count, producer.acknowledged_count(index)) != producer.acknowledged_count(index))
        context.progress.succeeded(writing_to({topic, index}));
      ++index;
    }
    producer.poll(due_at - virtual_now());
  }
  return producer.error();
}

}  // namespace

void run_steady_producer(SimulatedProcess& process, const ClientContext& context, const std::string& topic,
                         std::chrono::milliseconds interval) {
  for (std::int32_t index = 0; index < context.broker_count; ++index)
    context.progress.expect(writing_to({topic, index}));
  while (true) {
    NetworkClient client(process, context);
    const protocol::ErrorCode error = produce_steadily(client, topic, interval);
    if (error == protocol::ErrorCode::kRequestTimedOut) {
      count_event("delivery timeouts", topic);
    } else {
      report_violation("a correct producer gets no fatal error", fmt::format("{}: {}", topic, protocol::name(error)));
    }
  }
}

}  // namespace braid::broker
