#include "broker/api/data/produce_transaction.h"

#include <cstddef>
#include <optional>
#include <vector>

#include "broker/api/error_map.h"
#include "broker/api/node.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/partition/transaction_guard.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t kAbortableFrom = 11;
constexpr std::int16_t kImplicitAddFrom = 12;

/// Translates the coordinator's error into one that a producer of this version handles correctly.
void reject_unverified(ProduceBatch& batch, ErrorCode error, std::int16_t version) {
  batch.failed_verification = true;
  batch.reject(error);
  if (error == ErrorCode::kTransactionAbortable && version < kAbortableFrom) {
    batch.reject(ErrorCode::kInvalidTxnState);
    batch.result->error_message = "The partition is not part of the producer's ongoing transaction.";
  } else if (error == ErrorCode::kCoordinatorNotAvailable ||
             (error == ErrorCode::kConcurrentTransactions && version < kImplicitAddFrom)) {
    batch.reject(ErrorCode::kNotEnoughReplicas);  // every client retries this, without refreshing its metadata
    batch.result->error_message = "The transaction coordinator cannot confirm the partition yet.";
  }
}

void expect_retry(PartitionRegistry& registry, Partition& partition, const ProduceBatch& batch) {
  partition.producers().expect_retry(*ProducerBatch::of(protocol::RecordBatch(batch.records)),
                                     registry.lane().ages().stamp());
}

}  // namespace

boost::asio::awaitable<void> verify_transaction(Node& node, std::string_view transactional_id, std::int16_t version,
                                                Acks acks, std::span<ProduceBatch> batches) {
  const auto transaction_version = version >= kImplicitAddFrom ? TransactionVersion::kV2 : TransactionVersion::kV1;
  std::optional<ProducerIdentity> producer;
  std::vector<TransactionTarget> targets;
  std::vector<ProduceBatch*> unverified;
  for (ProduceBatch& batch : batches) {
    if (batch.is_rejected() || !batch.is_transactional) continue;
    const protocol::RecordBatch header(batch.records);
    const ProducerIdentity writer{protocol::ProducerId{header.producer_id()}, header.producer_epoch()};
    if (producer.value_or(writer) != writer) {
      for (const ProduceBatch& each : batches) each.reject(ErrorCode::kInvalidProducerIdMapping);
      co_return;
    }
    producer = writer;
    Partition* const partition = node.registry.find(batch.topic->id, batch.result->index);
    if (partition == nullptr || !partition->is_writable()) continue;
    // A leader that lacks its followers may not reach the coordinator either, so its refusal does not wait for that.
    if (const auto accepted = partition->check_writable(acks); accepted.has_error()) {
      batch.reject(to_kafka(accepted.error()));
      expect_retry(node.registry, *partition, batch);
      continue;
    }
    batch.guard.emplace(*partition, writer.id, transaction_version, node.transactions.markers().skipped());
    if (const auto checked = batch.guard->check(*partition, writer.epoch); checked.has_error())
      reject_unverified(batch, to_kafka(checked.error()), version);
    if (batch.is_rejected() || partition->producers().has_open_transaction(writer.id, writer.epoch)) continue;
    targets.push_back({batch.topic->name, batch.result->index});
    unverified.push_back(&batch);
  }
  if (targets.empty()) co_return;

  co_await node.transactions.enlist(transactional_id, *producer, transaction_version, targets);
  for (std::size_t i = 0; i < targets.size(); ++i) {
    if (targets[i].error == ErrorCode::kNone) continue;
    ProduceBatch& batch = *unverified[i];
    reject_unverified(batch, targets[i].error, version);
    Partition* const partition = node.registry.find(batch.topic->id, batch.result->index);
    if (partition != nullptr && batch.result->error_code == ErrorCode::kNotEnoughReplicas)
      expect_retry(node.registry, *partition, batch);
  }
}

ErrorCode check_transactional_append(Node& node, std::int16_t version, const ProduceBatch& batch) {
  const protocol::RecordBatch header(batch.records);
  Partition& partition = *batch.partition;
  const ErrorCode error = batch.guard && !awaits_remote_marker(partition, header.producer_id())
                              ? to_kafka(batch.guard->check(partition, header.producer_epoch()).error())
                              : ErrorCode::kNotLeaderOrFollower;
  if (error == ErrorCode::kNotLeaderOrFollower) expect_retry(node.registry, partition, batch);
  if (error != ErrorCode::kNone || version < kImplicitAddFrom || header.base_sequence() == 0) return error;
  // Every version 2 transaction begins with sequence 0, so a producer without an earlier batch has lost one.
  const ProducerEntry* const entry = partition.producers().find(protocol::ProducerId{header.producer_id()});
  return entry != nullptr && entry->batch_count > 0 ? ErrorCode::kNone : ErrorCode::kOutOfOrderSequenceNumber;
}

}  // namespace braid::broker
