// Loading replays the partition up to its log end, because a new leader's high watermark can be below records that its
// predecessor acknowledged.
#include <algorithm>

#include "broker/coordinator/runtime/coordinator_log.h"
#include "broker/coordinator/runtime/limits.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "protocol/records/record_iterator.h"
#include "storage/env/resource_shortage.h"
#include "storage/errors.h"

namespace braid::broker {

boost::asio::awaitable<void> CoordinatorLog::load() {
  storage::Offset next{0};
  std::optional<protocol::Instant> repair_deadline;
  while (!has_resigned()) {
    next = std::max(next, partition_->view().start);
    if (next >= end_offset()) {  // read anew each time: markers are appended during the load
      loaded_ = true;
      if (!partition_->store().has_space_for(storage::Purpose::kCommit)) drop_history();
      loaded();
      co_return context_.arm_timer(*this);
    }
    const protocol::Result<storage::Offset> reached = co_await load_some(next);
    if (reached.has_value()) {
      next = *reached;
      repair_deadline.reset();
    }
    if (reached.has_value() || has_resigned() || next < partition_->view().start) continue;

    const protocol::Instant now = lane().clock().now();
    if (!repair_deadline) repair_deadline = now + kCoordinatorRepairWaitMax;
    if (reached.error() == make_error_code(storage::StorageErrc::not_yet) ||
        reached.error() == make_error_code(storage::StorageErrc::failed) ||
        reached.error() == make_error_code(storage::StorageErrc::stale_read)) {
      repair_deadline.reset();  // the record is intact
      co_await lane().moved();
    } else if (storage::is_resource_shortage(reached.error()) ||
               (partition_->has_other_replicas() && now < *repair_deadline)) {
      partition_->store().report_read_error(*partition_, next, reached.error());
      co_await lane().moved();
    } else {
      report(next, std::string("skipped a record that cannot be read: ").append(reached.error().message()));
      ++next.value;
    }
  }
}

/// Returns the offset to continue at.
boost::asio::awaitable<protocol::Result<storage::Offset>> CoordinatorLog::load_some(storage::Offset from) {
  // A read sees only what has been written, which the latest marker or replicated batch may not be.
  const storage::Offset end = end_offset();
  const storage::LogPosition appended = partition_->store().appended_end();
  const bool is_written = co_await partition_->store().reached(storage::Durability::kWritten, appended);
  if (!is_written || has_resigned()) co_return make_error_code(storage::StorageErrc::not_yet);

  const auto plan = partition_->store().plan_read(*partition_, {from, end, kCoordinatorLoadBytes});
  if (plan.has_error()) co_return plan.error();
  auto reading = read_on_disk(partition_->store(), *plan, storage::IoClass::kHigh);
  const protocol::Result<storage::ReadBatches> read = co_await std::move(reading);
  if (has_resigned()) co_return from;
  if (read.has_error()) co_return read.error();
  if (read->batches.empty()) co_return make_error_code(storage::StorageErrc::corrupt);

  for (const protocol::ByteView bytes : read->batches) {
    const protocol::RecordBatch batch(bytes);
    if (const auto replayed = replay_batch(batch); replayed.has_error())
      report(storage::Offset{batch.base_offset()},
             std::string("skipped an invalid record: ").append(replayed.error().message()));
    if (keeps_history()) history_.add({batch.base_offset(), written_bytes_}, lane().clock().now());
    written_bytes_ += static_cast<std::int64_t>(bytes.size());
    from = storage::Offset{batch.next_offset()};
  }
  co_return from;
}

/// An invalid record fails the call, but the other records of its batch are replayed.
protocol::Result<void> CoordinatorLog::replay_batch(const protocol::RecordBatch& batch) {
  if (batch.control()) {
    TRY(const protocol::EndTxnMarker marker, protocol::read_end_txn_batch(batch));
    replay_marker(marker);
    return protocol::ok();
  }
  protocol::Bytes buffer;
  TRY(const protocol::ByteView body,
      record_body(batch, kCoordinatorBatchContentBytesMax, context_.decompressor, buffer));
  const std::int64_t producer_id = batch.transactional() ? batch.producer_id() : protocol::kNoProducerId;
  protocol::RecordIterator records(batch, body);
  protocol::Result<void> outcome = protocol::ok();
  while (true) {
    TRY(const std::optional<protocol::Record> record, records.next());
    if (!record) return outcome;
    const auto replayed = replay(
        {record->key.value_or(protocol::ByteView{}), record->value, {record->offset, written_bytes_}, producer_id});
    if (replayed.has_error()) outcome = replayed;
  }
}

void CoordinatorLog::report(storage::Offset offset, const std::string& problem) const {
  log(LogLevel::kError, "coordinator", problem,
      {{"topic", partition_->topic().name},
       {"partition", std::to_string(index_)},
       {"offset", std::to_string(offset.value)}});
}

}  // namespace braid::broker
