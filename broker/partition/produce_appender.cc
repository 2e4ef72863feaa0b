#include "broker/partition/produce_appender.h"

#include <algorithm>

#include "protocol/records/record_batch.h"
#include "storage/errors.h"

namespace braid::broker {

void ProduceAppender::expect(protocol::ByteView batch) { expected_bytes_ += shard_.store().entry_bytes(batch.size()); }

protocol::Result<void> ProduceAppender::reserve() {
  if (expected_bytes_ == 0) return protocol::ok();
  if (shard_.failed()) return make_error_code(storage::StorageErrc::failed);
  TRY(reservation_, shard_.reserve(expected_bytes_, storage::Purpose::kProduce));
  return protocol::ok();
}

protocol::Result<ProduceAppender::Stored> ProduceAppender::append(Partition& partition, protocol::ByteView batch,
                                                                  std::span<const std::int64_t> tag_hashes) {
  const auto producer = ProducerBatch::of(protocol::RecordBatch(batch));
  if (const auto writable = partition.check_writable(acks_); writable.has_error()) {
    if (producer) shard_.producers(partition).expect_retry(*producer, shard_.age_now());
    return writable.error();
  }
  if (producer) {
    TRY(const std::optional<RememberedBatch> original, shard_.producers(partition).judge(*producer));
    if (original) {
      // The original may not be durable or replicated yet.
      const storage::Offset end{original->base.value + original->last_offset_delta + 1};
      return Stored{original->base, require(partition, end, original->end_position), original->timestamp_max};
    }
  }
  const storage::Appended appended = shard_.append(partition, batch, now_, reservation_, tag_hashes);
  for (TopicCounters* const counters : {&shard_.counters(), &partition.counters()}) {
    counters->messages_in += static_cast<std::uint64_t>(appended.end.value - appended.base.value);
    counters->bytes_in += batch.size();
  }
  return Stored{appended.base, require(partition, appended.end, appended.end_position)};
}

void ProduceAppender::await(AckWaiter& waiter) const {
  shard_.await(storage::Durability::kWritten, written_, waiter);
  shard_.await(storage::Durability::kSynced, synced_, waiter);
}

std::optional<storage::Offset> ProduceAppender::require(const Partition& partition, storage::Offset end,
                                                        storage::LogPosition position) {
  storage::LogPosition& required = partition.durability() == storage::Durability::kSynced ? synced_ : written_;
  required = std::max(required, position);
  if (acks_ == Acks::kAll && partition.status().replicates_synchronously) return end;
  return std::nullopt;
}

}  // namespace braid::broker
