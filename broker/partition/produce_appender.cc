#include "broker/partition/produce_appender.h"

#include <algorithm>

#include "broker/partition/hosted_store.h"
#include "protocol/records/record_batch.h"
#include "storage/errors.h"

namespace braid::broker {

ProduceAppender::Share& ProduceAppender::share_of(const Partition& partition) {
  for (Share& share : shares_)
    if (share.store == &partition.store()) return share;
  shares_.push_back({.store = &partition.store()});
  return shares_.back();
}

void ProduceAppender::expect(const Partition& partition, protocol::ByteView batch) {
  share_of(partition).expected_bytes += partition.store().log().entry_bytes(batch.size());
  has_paused_partition_ = has_paused_partition_ || partition.is_paused();
}

bool ProduceAppender::reserve() {
  if (has_paused_partition_) return false;
  for (Share& share : shares_) {
    auto reserved = share.store->reserve(share.expected_bytes, storage::Purpose::kProduce);
    if (reserved.error() == make_error_code(storage::StorageErrc::not_yet)) return false;
    share.refusal = reserved.error();
    if (reserved.has_value()) share.reservation = *std::move(reserved);
  }
  return true;
}

protocol::Result<ProduceAppender::Stored> ProduceAppender::append(Partition& partition, protocol::ByteView batch,
                                                                  std::span<const std::int64_t> tag_hashes,
                                                                  const storage::BatchLoan* loan) {
  const auto producer = ProducerBatch::of(protocol::RecordBatch(batch));
  if (const auto writable = partition.check_writable(acks_); writable.has_error()) {
    if (producer) registry_.producers(partition).expect_retry(*producer, registry_.lane().ages().stamp());
    return writable.error();
  }
  if (producer) {
    TRY(const std::optional<RememberedBatch> original, registry_.producers(partition).judge(*producer));
    if (original) {
      // The original may not be durable or replicated yet.
      const storage::Offset end{original->base.value + original->last_offset_delta + 1};
      return Stored{original->base, require(partition, end, original->end_position), original->timestamp_max};
    }
  }
  const storage::Appended appended =
      partition.store().append(partition, batch, now_, share_of(partition).reservation, tag_hashes, loan);
  for (TopicCounters* const counters : {&registry_.counters(), &partition.counters()}) {
    counters->messages_in += static_cast<std::uint64_t>(appended.end.value - appended.base.value);
    counters->bytes_in += batch.size();
  }
  return Stored{appended.base, require(partition, appended.end, appended.end_position)};
}

int ProduceAppender::acknowledgements() const { return 1 + 2 * static_cast<int>(shares_.size()); }

void ProduceAppender::await(AckWaiter& waiter) const {
  for (const Share& share : shares_) {
    share.store->await(storage::Durability::kWritten, share.written, waiter);
    share.store->await(storage::Durability::kSynced, share.synced, waiter);
  }
  waiter.acknowledged(true);
}

std::optional<storage::Offset> ProduceAppender::require(const Partition& partition, storage::Offset end,
                                                        storage::LogPosition position) {
  Share& share = share_of(partition);
  storage::LogPosition& required =
      partition.durability() == storage::Durability::kSynced ? share.synced : share.written;
  required = std::max(required, position);
  if (acks_ == Acks::kAll && partition.status().replicates_synchronously) return end;
  return std::nullopt;
}

}  // namespace braid::broker
