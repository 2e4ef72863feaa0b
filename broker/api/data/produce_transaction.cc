// The part of a Produce that ties transactional batches to their coordinator's transaction (KIP-890).
#include <optional>
#include <vector>

#include "broker/api/data/produce_run.h"
#include "broker/api/error_map.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/partition/transaction_guard.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t kAbortableFrom = 11;
constexpr std::int16_t kImplicitAddFrom = 12;

/// Translates the coordinator's refusal into an error that a producer of this version handles correctly.
void refuse_unverified(ProducePart& part, ErrorCode error, std::int16_t version) {
  part.unverified = true;
  part.refuse(error);
  if (error == ErrorCode::kTransactionAbortable && version < kAbortableFrom) {
    part.refuse(ErrorCode::kInvalidTxnState);
    part.error_message = "The partition is not part of the producer's ongoing transaction.";
  } else if (error == ErrorCode::kCoordinatorNotAvailable ||
             (error == ErrorCode::kConcurrentTransactions && version < kImplicitAddFrom)) {
    part.refuse(ErrorCode::kNotEnoughReplicas);  // every client retries this, without refreshing its metadata
    part.error_message = "The transaction coordinator cannot confirm the partition yet.";
  }
}

void expect_retry(PartitionRegistry& registry, Partition& partition, const ProducePart& part) {
  partition.producers().expect_retry(*ProducerBatch::of(protocol::RecordBatch(part.batch)), registry.lane().age_now());
}

}  // namespace

boost::asio::awaitable<void> ProduceRun::enlist() {
  const auto version = head_.version >= kImplicitAddFrom ? TransactionVersion::kV2 : TransactionVersion::kV1;
  std::optional<ProducerIdentity> producer;
  std::vector<TransactionTarget> targets;
  std::vector<ProducePart*> asking;
  for (ProducePart& part : parts_) {
    if (!part.good() || !part.transactional) continue;
    const protocol::RecordBatch batch(part.batch);
    const ProducerIdentity writer{protocol::ProducerId{batch.producer_id()}, batch.producer_epoch()};
    if (producer.value_or(writer) != writer) co_return refuse_all(ErrorCode::kInvalidProducerIdMapping);
    producer = writer;
    const Partition* const partition = find_partition(part);
    if (partition == nullptr || !partition->is_writable()) continue;
    part.guard.emplace(*partition, writer.id, version, node_->transactions.markers().skipped());
    if (const auto checked = part.guard->check(*partition, writer.epoch); checked.has_error())
      refuse_unverified(part, to_kafka(checked.error()), head_.version);
    if (!part.good() || partition->producers().has_open_transaction(writer.id, writer.epoch)) continue;
    targets.push_back({part.image->name, partition->place().index});
    asking.push_back(&part);
  }
  if (targets.empty()) co_return;
  co_await node_->transactions.enlist(*request_->transactional_id, *producer, version, targets);
  for (std::size_t i = 0; i < targets.size(); ++i) {
    if (targets[i].error == ErrorCode::kNone) continue;
    ProducePart& part = *asking[i];
    refuse_unverified(part, targets[i].error, head_.version);
    Partition* const partition = find_partition(part);
    if (partition != nullptr && part.error == ErrorCode::kNotEnoughReplicas)
      expect_retry(node_->registry, *partition, part);
  }
}

ErrorCode ProduceRun::admit_transactional(const ProducePart& part) const {
  const protocol::RecordBatch batch(part.batch);
  const ErrorCode error = part.guard && !awaits_remote_marker(*part.partition, batch.producer_id())
                              ? to_kafka(part.guard->check(*part.partition, batch.producer_epoch()).error())
                              : ErrorCode::kNotLeaderOrFollower;
  if (error == ErrorCode::kNotLeaderOrFollower) expect_retry(node_->registry, *part.partition, part);
  if (error != ErrorCode::kNone || head_.version < kImplicitAddFrom || batch.base_sequence() == 0) return error;
  // Every version 2 transaction begins with sequence 0, so a producer without an earlier batch has lost one.
  const ProducerEntry* const entry = part.partition->producers().find(protocol::ProducerId{batch.producer_id()});
  return entry != nullptr && entry->batch_count > 0 ? ErrorCode::kNone : ErrorCode::kOutOfOrderSequenceNumber;
}

}  // namespace braid::broker
