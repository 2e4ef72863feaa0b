// Appending and waiting for commits. Loading and trimming have their own files.
#include "broker/coordinator/runtime/coordinator_log.h"

#include <utility>

#include "broker/coordinator/runtime/limits.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/replication_hooks.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"
#include "protocol/base/check.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;
using protocol::Result;

struct SuspendedCommit final : CommitWaiter, Deadline {
  explicit SuspendedCommit(asio::io_context& loop) : wake(loop) {}

  void committed(const boost::system::error_code& error) override {
    outcome = coordinator_error(error);
    wake.now();
  }
  void passed() override { wake.now(); }

  Wake wake;
  ErrorCode outcome = ErrorCode::kCoordinatorNotAvailable;
};

/// How many records fit into one batch; at least one.
std::size_t batch_record_count(std::span<const CoordinatorRecord> records, std::size_t bytes_max) {
  std::size_t bytes = records.front().size_bytes();
  std::size_t count = 1;
  for (; count < records.size(); ++count) {
    bytes += records[count].size_bytes();
    if (bytes > bytes_max) break;
  }
  return count;
}

}  // namespace

ErrorCode coordinator_error(const boost::system::error_code& error) {
  if (!error) return ErrorCode::kNone;
  return error == make_error_code(PartitionErrc::not_leader) ? ErrorCode::kNotCoordinator
                                                             : ErrorCode::kCoordinatorNotAvailable;
}

CoordinatorLog::CoordinatorLog(CoordinatorContext& context, Partition& led)
    : context_(context), partition_(&led), index_(led.place().index), epoch_(led.leader_epoch().value) {}

std::optional<ErrorCode> CoordinatorLog::availability() const {
  if (has_resigned()) return ErrorCode::kNotCoordinator;
  if (!loaded_) return ErrorCode::kCoordinatorLoadInProgress;
  if (lane().failed() || disk_full_) return ErrorCode::kCoordinatorNotAvailable;
  return decision_waits() ? std::nullopt : std::optional(ErrorCode::kNone);
}

bool CoordinatorLog::admits_commit(std::span<const CoordinatorRecord> records) {
  if (has_resigned()) return false;
  std::size_t bytes = 0;
  for (const CoordinatorRecord& record : records) bytes += record.size_bytes();
  if (partition_->store().has_space_for(storage::Purpose::kCommit, bytes)) return true;
  if (loaded_) drop_history();
  return false;
}

asio::awaitable<ErrorCode> CoordinatorLog::available_by(protocol::Instant deadline) {
  while (!availability()) {
    const bool in_time = co_await lane().moved_by(deadline);
    if (!in_time) break;
  }
  co_return availability().value_or(ErrorCode::kCoordinatorNotAvailable);
}

void CoordinatorLog::resign() {
  partition_ = nullptr;
  waiting_.clear();
  release_behind_waiting();
  resigned();
}

// -- appending

void CoordinatorLog::append(std::vector<CoordinatorRecord> records) {
  protocol::check(loaded_ && !has_resigned() && !decision_waits(), "a decision is made on an available log");
  waiting_ = std::move(records);
  if (append_waiting()) return context_.arm_timer(*this);
  spawn(lane().loop(), wait_for_space(shared_from_this()));
}

bool CoordinatorLog::try_append(std::span<const CoordinatorRecord> records,
                                const protocol::BatchProperties& properties) {
  if (!is_available() || !has_enough_replicas() || !admits_commit(records)) return false;
  // The records that a transaction replaces cannot be rewritten while it is open, and stay live if it aborts.
  if (properties.transactional) keep_small();
  if (!records.empty() && append_batch(records, properties, storage::Purpose::kEssential).has_error()) return false;
  keep_small();
  context_.arm_timer(*this);
  return true;
}

void CoordinatorLog::marker_appended(const protocol::EndTxnMarker& marker) {
  if (!loaded_) return;  // the load will read it
  written_bytes_ += static_cast<std::int64_t>(protocol::kEndTxnBatchBytes);
  replay_marker(marker);
}

/// Returns true if nothing is left to wait for.
bool CoordinatorLog::append_waiting() {
  while (decision_waits()) {
    const Result<std::size_t> count = append_some(waiting_, decision_purpose());
    disk_full_ = count.has_error() && count.error() == make_error_code(storage::StorageErrc::disk_full);
    if (count.has_value()) {
      waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(*count));
    } else if (count.error() == make_error_code(storage::StorageErrc::too_large)) {
      report(end_offset(), "a record is larger than a log file, so the partition is reloaded without it");
      context_.reload(*this);
    } else {
      return false;
    }
  }
  if (!has_resigned()) keep_small();
  return true;
}

asio::awaitable<void> CoordinatorLog::wait_for_space(std::shared_ptr<CoordinatorLog> self) {
  while (!self->lane().failed()) {
    co_await self->lane().moved();
    if (self->append_waiting()) break;
  }
  self->waiting_.clear();
  self->release_behind_waiting();
  if (self->is_available()) self->resumed();
  self->context_.arm_timer(*self);
}

/// Returns how many of the records it appended.
Result<std::size_t> CoordinatorLog::append_some(std::span<const CoordinatorRecord> records, storage::Purpose purpose) {
  const std::size_t count = batch_record_count(records, context_.batch_bytes_max);
  TRY_DO(append_batch(records.first(count), {}, purpose));
  return count;
}

Result<void> CoordinatorLog::append_batch(std::span<const CoordinatorRecord> records,
                                          protocol::BatchProperties properties, storage::Purpose purpose) {
  if (context_.batch.capacity() > kCoordinatorBufferBytesMax) {
    context_.batch = protocol::Bytes();
    context_.builder = {};
  }
  const protocol::WallTime now = lane().clock().wall_now();
  properties.codec = context_.codec;
  context_.builder.start(properties);
  for (const CoordinatorRecord& record : records)
    context_.builder.add({now.milliseconds, protocol::ByteView(record.key), record.value_view()});
  context_.batch.clear();
  TRY_DO(context_.builder.finish(context_.compressor, context_.batch, 2 * context_.builder.uncompressed_bytes()));
  TRY(const storage::Appended appended, partition_->store().append_internal(*partition_, context_.batch, now, purpose));

  RecordPlace place{appended.base.value, written_bytes_};
  if (keeps_history()) history_.add(place, lane().clock().now());
  written_bytes_ += static_cast<std::int64_t>(context_.batch.size());
  for (const CoordinatorRecord& record : records) {
    const Result<void> replayed = replay({record.key, record.value_view(), place, properties.producer_id});
    protocol::check(replayed.has_value(), "a coordinator can replay its own record");
    ++place.offset;
  }
  return protocol::ok();
}

// -- waiting

void CoordinatorLog::await_committed(CommitWaiter& waiter) {
  if (has_resigned()) return waiter.committed(make_error_code(PartitionErrc::not_leader));
  if (decision_waits()) return behind_waiting_.push_back(waiter);
  const storage::Offset end = end_offset();
  if (!has_enough_replicas() && partition_->high_watermark() < end)
    return waiter.committed(make_error_code(PartitionErrc::not_enough_replicas_after_append));
  partition_->await_commit(end, waiter);
}

void CoordinatorLog::release_behind_waiting() {
  while (!behind_waiting_.empty() && !decision_waits()) {
    CommitWaiter& waiter = behind_waiting_.front();
    behind_waiting_.pop_front();
    await_committed(waiter);
  }
}

asio::awaitable<ErrorCode> CoordinatorLog::committed_by(protocol::Instant deadline) {
  SuspendedCommit commit(lane().loop());
  await_committed(commit);
  lane().deadlines().add(commit, deadline);
  co_await commit.wake.wait();
  co_return commit.outcome;
}

asio::awaitable<ErrorCode> CoordinatorLog::confirm_epoch(protocol::Instant deadline) {
  if (has_resigned()) co_return ErrorCode::kNotCoordinator;
  ReplicationHooks* const replication = context_.registry.stores().replication();
  if (replication == nullptr) co_return ErrorCode::kNone;
  const Result<void> confirmed = co_await replication->confirm_epoch(*partition_, deadline);
  co_return coordinator_error(confirmed.error());
}

asio::awaitable<bool> CoordinatorLog::committed() {
  while (decision_waits()) co_await lane().moved();
  while (!has_resigned() && !lane().failed()) {  // a shrinking ISR ends one wait, but not the need for it
    SuspendedCommit commit(lane().loop());
    partition_->await_commit(end_offset(), commit);
    co_await commit.wake.wait();
    if (commit.outcome != ErrorCode::kCoordinatorNotAvailable)
      co_return commit.outcome == ErrorCode::kNone && !has_resigned();
  }
  co_return false;
}

}  // namespace braid::broker
