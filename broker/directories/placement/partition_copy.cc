#include "broker/directories/placement/partition_copy.h"

#include <algorithm>

#include "broker/directories/limits.h"
#include "broker/directories/placement/copy_rules.h"
#include "broker/directories/placement/epoch_copy.h"
#include "broker/indexing/queue_format_service.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/suspended_ack.h"
#include "broker/partition/write_retry.h"
#include "protocol/base/check.h"
#include "protocol/records/record_batch.h"
#include "storage/batches/gap_batch.h"
#include "storage/errors.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::Offset;
using storage::StorageErrc;

// This share of the write buffer is one that producers cannot take, so they cannot prolong the pause.
constexpr storage::Purpose kCopyPurpose = storage::Purpose::kReplicate;

storage::Batch copied_batch(const Partition& original, protocol::ByteView bytes, storage::LeaderEpoch epoch,
                            protocol::WallTime now) {
  return {.bytes = bytes,
          .epoch = epoch,
          .tag_hashes = {},  // the indexer fills them in
          .durability = storage::Durability::kWritten,
          .now = now,
          .segments = original.settings().segments};
}

}  // namespace

PartitionCopy::PartitionCopy(PartitionRegistry& registry, const Partition& original, HostedStore& destination)
    : registry_(registry),
      key_(original.topic().id, original.place().index),
      origin_(original.store()),
      original_(original.place().stored),
      target_(destination),
      revision_(revision()),
      next_(original.view().start) {}

Partition* PartitionCopy::source() const {
  Partition* const found = registry_.find(key_.first, key_.second);
  return found != nullptr && &found->store() == &origin_ && found->place().stored == original_ ? found : nullptr;
}

PartitionCopy::Revision PartitionCopy::revision() const {
  const storage::RelocatingStore& store = *origin_.parts().relocation;
  return {store.table().truncations(original_), store.table().entry(original_).generation};
}

Result<const Partition*> PartitionCopy::unchanged_source() const {
  const Partition* const original = source();
  if (original == nullptr) return make_error_code(StorageErrc::unknown_partition);
  if (target_.failed() || origin_.failed()) return make_error_code(StorageErrc::failed);
  if (revision() != revision_ || next_ < original->view().start) return make_error_code(StorageErrc::stale_read);
  return original;
}

FutureReplica PartitionCopy::progress() const {
  const Partition* const original = source();
  if (original == nullptr || target_.failed()) return {&target_};
  return {&target_, copy_ ? target_.log().view(*copy_).size_bytes : 0,
          std::max<std::int64_t>(0, original->view().end.value - next_.value)};
}

asio::awaitable<Result<std::size_t>> PartitionCopy::step() {
  Result<const Partition*> original = unchanged_source();
  if (original.has_error()) co_return original.error();
  const Offset end = (*original)->view().end;
  // A read sees only what is written, and the rest would look like a gap.
  static_cast<void>(co_await origin_.reached(storage::Durability::kWritten, origin_.appended_end()));
  original = unchanged_source();
  if (original.has_error()) co_return original.error();
  caught_up_ = next_ >= end;
  if (caught_up_) co_return std::size_t{0};

  const auto plan = origin_.plan_read(**original, {next_, end, kMoveStepBytes});
  Result<storage::ReadBatches> read = storage::ReadBatches{};
  if (plan.has_value()) {
    auto reading = read_on_disk(origin_, *plan, storage::IoClass::kBackground);
    read = co_await std::move(reading);
  }
  const boost::system::error_code error = plan.has_error() ? plan.error() : read.error();
  if (error == make_error_code(StorageErrc::offset_out_of_range)) co_return make_error_code(StorageErrc::stale_read);
  if (error == make_error_code(StorageErrc::not_yet)) {  // the partition's index is being rebuilt
    co_await registry_.lane().moved();
    co_return std::size_t{0};
  }
  if (error) co_return error;

  read_ = *std::move(read);
  std::size_t bytes = 0;
  for (const protocol::ByteView batch : read_.batches) bytes += batch.size();
  const Result<void> appended = co_await apply(&PartitionCopy::append_read);
  read_ = {};
  if (appended.has_error()) co_return appended.error();
  caught_up_ = bytes == 0 || next_ >= end;
  // The wait keeps a move from filling the target's write buffer.
  static_cast<void>(co_await target_.reached(storage::Durability::kWritten, copied_to_));
  co_return bytes;
}

asio::awaitable<Result<void>> PartitionCopy::apply(Change change) {
  return write_when_possible(registry_.lane(), [this, change] {
    TRY(const Partition* const original, unchanged_source());
    const Result<void> changed = (this->*change)(*original);
    target_.tell_writer_soon();
    return changed.error();
  });
}

Result<void> PartitionCopy::note(const Result<storage::LogPosition>& position) {
  if (position.has_error()) return position.error();
  copied_to_ = std::max(copied_to_, *position);
  return protocol::ok();
}

Result<void> PartitionCopy::create(const Partition& original, Offset start) {
  if (!copy_) {
    const storage::QueueId queue{key_.second};
    protocol::check(&original.store() != &target_, "the leftover that a move deletes is not the original");
    if (const auto leftover = target_.log().find(key_.first, queue)) TRY_DO(target_.log().remove(*leftover));
    TRY(const storage::Created created, target_.log().create({key_.first, original.topic().name, queue, start}));
    copy_ = created.partition;
    copied_to_ = created.end_position;
    keep_queue_format(original.store(), target_, key_.first, queue);
  }
  if (is_marked_) return protocol::ok();
  target_.log().keep_state(*copy_, target_.log().view(*copy_).start, kUnfinishedCopyState);
  TRY_DO(note(target_.parts().relocation->layout().persist_state(*copy_)));
  is_marked_ = true;
  return protocol::ok();
}

Result<void> PartitionCopy::append_read(const Partition& original) {
  for (const protocol::ByteView bytes : read_.batches) {
    const protocol::RecordBatch header(bytes);
    const Offset base{header.base_offset()};
    if (header.next_offset() <= next_.value) continue;  // an earlier attempt has appended it
    // The log start may lie inside the first batch, which is copied whole and trimmed at the end.
    TRY_DO(create(original, std::min(base, next_)));
    storage::Batch batch = copied_batch(original, bytes, storage::LeaderEpoch{header.partition_leader_epoch()},
                                        registry_.lane().clock().wall_now());
    TRY_DO(note(copy_gap_and_epochs(target_.log(), *copy_, original.view().epochs, base, batch, kCopyPurpose)));
    if (const auto epochs = target_.log().view(*copy_).epochs; !epochs.empty())
      batch.epoch = std::max(batch.epoch, epochs.back().epoch);
    TRY(const storage::Appended appended, target_.log().append_at(*copy_, base, batch, kCopyPurpose));
    protocol::check(appended.end.value == header.next_offset(), "a moved batch keeps its offsets");
    copied_to_ = appended.end_position;
    next_ = appended.end;
  }
  return protocol::ok();
}

Result<void> PartitionCopy::copy_state(const Partition& original) {
  // The rest of the log is filled with gap batches, which would hide records that were not copied.
  protocol::check(original.is_paused(), "a move completes while its partition is paused");
  protocol::check(caught_up_, "a move completes only after it has caught up");
  TRY_DO(create(original, next_));
  const Offset end = original.view().end;
  const storage::GapBatch gap = storage::make_gap_batch(1, 0);
  const storage::Batch next = copied_batch(original, gap, original.leader_epoch(), registry_.lane().clock().wall_now());
  TRY_DO(note(copy_gap_and_epochs(target_.log(), *copy_, original.view().epochs, end, next, kCopyPurpose)));
  const ProducerTable& producers = original.producers();
  target_.log().keep_state(*copy_, producers.reversible_from().value_or(end), producers.encode());
  TRY_DO(note(target_.parts().relocation->layout().persist_state(*copy_)));
  return note(target_.log().trim(*copy_, original.view().start));
}

asio::awaitable<Result<void>> PartitionCopy::sync() {
  const bool synced = co_await target_.reached(storage::Durability::kSynced, copied_to_);
  if (!synced) co_return make_error_code(StorageErrc::failed);
  co_return protocol::ok();
}

asio::awaitable<Result<void>> PartitionCopy::complete() {
  // A pending trim shows only when it is fsynced. Afterwards the old store has nothing left to say of the partition.
  const storage::LogPosition end = std::max(origin_.appended_end(), origin_.parts().relocation->changes().end());
  origin_.log().request_sync();
  origin_.tell_writer_soon();
  for (const storage::Durability durability : {storage::Durability::kWritten, storage::Durability::kSynced}) {
    SuspendedAck drained(registry_.lane().loop());
    origin_.await(durability, end, drained);
    static_cast<void>(co_await drained.wait());  // the next step notices a failure
  }
  do {
    const Result<std::size_t> copied = co_await step();
    if (copied.has_error()) co_return copied.error();
  } while (!caught_up_);
  Result<void> done = co_await apply(&PartitionCopy::copy_state);
  if (done.has_value()) done = co_await sync();
  if (done.has_error()) co_return done;
  if (const auto original = unchanged_source(); original.has_error()) co_return original.error();
  co_return protocol::ok();
}

void PartitionCopy::switch_over(Partition& partition) {
  // Either disk may have failed while the ledger was saved.
  if (!origin_.failed() && !target_.failed()) {
    protocol::check(target_.log().view(*copy_).end == partition.view().end, "a move keeps the log end offset");
    protocol::check(target_.log().progress().synced >= copied_to_, "a copy is fsynced before it is served");
  }
  registry_.switch_store(partition, target_, *copy_);
  // Loading the saved state instead would forget which writes must be retried first.
  partition.producers().forget_log_positions();
}

}  // namespace braid::broker
