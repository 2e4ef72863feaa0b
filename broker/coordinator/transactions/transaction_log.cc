#include "broker/coordinator/transactions/transaction_log.h"

#include <algorithm>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/coordinator/runtime/limits.h"
#include "broker/coordinator/transactions/limits.h"
#include "broker/coordinator/transactions/transaction_rules.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"

namespace braid::broker {

using protocol::ErrorCode;

namespace {

/// The deadline is on the monotonic clock, so that no later change of the wall clock moves it.
protocol::Instant transaction_deadline(const TransactionMetadata& ongoing, const storage::AgeClock& ages) {
  const std::int64_t timeout_ms = std::max<std::int64_t>(ongoing.timeout_ms, 0);
  const std::int64_t due_ms =
      std::clamp(ages.due_ms(ongoing.started_at_ms, timeout_ms), ages.now_ms(), ages.now_ms() + timeout_ms);
  return ages.instant() + std::chrono::milliseconds(due_ms - ages.now_ms());
}

}  // namespace

TransactionLog::TransactionLog(CoordinatorContext& context, Partition& stored_in, TransactionContext& shared)
    : CoordinatorLog(context, stored_in),
      shared_(shared),
      record_bytes_max_(context.batch_bytes_max),
      timeouts_due_(context.registry.lane().clock().now() + shared.timeout_interval),
      expiry_due_(context.registry.lane().clock().now() + shared.expiry_interval) {}

const TransactionMetadata* TransactionLog::find(std::string_view id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second.metadata;
}

bool TransactionLog::write(std::string_view id, TransactionMetadata next) {
  std::vector<CoordinatorRecord> records;
  records.push_back(transaction_record(id, &next));
  // The end of a transaction adds only a few bytes to its record, and must not fail.
  if (records.front().size_bytes() > record_bytes_max_ && !next.is_prepared() && !next.is_complete()) return false;
  if (const auto found = entries_.find(id); found != entries_.end())
    found->second.metadata.last_epoch = next.last_epoch;
  append(std::move(records));
  if (next.is_prepared()) complete(id, std::move(next));
  return true;
}

boost::asio::awaitable<ErrorCode> TransactionLog::confirm_leadership(std::string_view id, protocol::Instant deadline) {
  if (!has_enough_replicas() || !admits_commit()) co_return ErrorCode::kCoordinatorNotAvailable;
  std::vector<CoordinatorRecord> records;
  records.push_back(transaction_record(id, find(id)));
  append(std::move(records));
  co_return co_await durable_by(deadline, false);
}

boost::asio::awaitable<ErrorCode> TransactionLog::durable_by(protocol::Instant deadline, bool needs_fsync) {
  const ErrorCode error = co_await committed_by(deadline);
  if (error != ErrorCode::kNone) co_return error;
  if (has_resigned()) co_return ErrorCode::kNotCoordinator;
  // The retry of a request whose fsync took too long finds its decision made, and has to wait for that fsync too.
  const std::uint64_t failed_before = failed_syncs_;
  needs_fsync = needs_fsync || failed_before > covered_syncs_;
  // Otherwise a power loss could keep a batch or marker, and lose the state that it depends on.
  if (!commits_without_fsync(partition()) || (shared_.appends_are_ordered() && !needs_fsync))
    co_return ErrorCode::kNone;
  StorePositions appended;
  appended.add(partition().store(), partition().store().appended_end());
  const protocol::Result<void> synced = co_await appended.synced_unless_full(lane(), deadline);
  if (synced.has_error()) {
    ++failed_syncs_;
    co_return ErrorCode::kCoordinatorNotAvailable;
  }
  covered_syncs_ = std::max(covered_syncs_, failed_before);
  co_return ErrorCode::kNone;
}

protocol::Result<void> TransactionLog::replay(const ReplayedRecord& record) {
  TRY(const std::string_view id, decode_transaction_key(record.key));
  TransactionMetadata next;
  if (record.value) {
    TRY(next, decode_transaction_value(*record.value));
  }
  auto place = entries_.find(id);
  if (place == entries_.end()) {
    place = entries_.try_emplace(std::string(id)).first;
    place->second.id = place->first;
  } else {
    --state_counts_.at(static_cast<std::size_t>(place->second.metadata.state));
    ongoing_.erase(id);
  }
  Entry& entry = place->second;
  if (!record.value) {
    live_.remove(entry);
    entries_.erase(place);
    return protocol::ok();
  }
  next.last_epoch = entry.metadata.last_epoch;
  const bool continues =
      entry.metadata.state == TransactionState::kOngoing && entry.metadata.started_at_ms == next.started_at_ms;
  if (next.state == TransactionState::kOngoing && !continues)
    entry.times_out_at = transaction_deadline(next, lane().ages());
  entry.metadata = std::move(next);
  ++state_counts_.at(static_cast<std::size_t>(entry.metadata.state));
  if (entry.metadata.state == TransactionState::kOngoing) ongoing_.insert(entry.id);
  live_.put_last(entry, record.place, record.key.size() + record.value->size());
  return protocol::ok();
}

std::vector<CoordinatorRecord> TransactionLog::oldest(std::int64_t bytes_max) const {
  std::vector<CoordinatorRecord> records;
  for (auto next = live_.begin(); next != live_.end() && bytes_max > 0; ++next) {
    const auto& entry = static_cast<const Entry&>(*next);
    records.push_back(transaction_record(entry.id, &entry.metadata));
    bytes_max -= entry.bytes;
  }
  return records;
}

std::int64_t TransactionLog::slack_bytes() const {
  return shared_.has_commit_log ? kCoordinatorSlackBytes : kPartitionLayoutSlackBytes;
}

void TransactionLog::loaded() {
  const storage::AgeClock& ages = lane().ages();
  const std::int64_t now_ms = ages.stamp().milliseconds;
  for (auto& [id, entry] : entries_) {
    TransactionMetadata& metadata = entry.metadata;
    // A previous coordinator whose clock was ahead must not keep an id, or hide a long transaction.
    if (ages.due_ms(metadata.updated_at_ms, 0) > now_ms) metadata.updated_at_ms = now_ms;
    metadata.started_at_ms = std::min(metadata.started_at_ms, now_ms);
    if (metadata.version == TransactionVersion::kV2 && (metadata.is_prepared() || metadata.is_complete()))
      metadata.last_epoch = static_cast<std::int16_t>(metadata.producer.epoch - 1);
    if (metadata.is_prepared()) complete(id, metadata);
  }
}

std::optional<protocol::Instant> TransactionLog::next_due() const {
  if (entries_.empty()) return std::nullopt;
  return ongoing_.empty() ? expiry_due_ : std::min(timeouts_due_, expiry_due_);
}

void TransactionLog::tick() {
  const protocol::Instant now = lane().clock().now();
  if (now >= timeouts_due_ && abort_timed_out()) timeouts_due_ = now + shared_.timeout_interval;
  if (now >= expiry_due_ && is_available() && expire_ids()) expiry_due_ = now + shared_.expiry_interval;
}

bool TransactionLog::abort_timed_out() {
  const std::int64_t now_ms = lane().ages().stamp().milliseconds;
  const protocol::Instant now = lane().clock().now();
  std::vector<std::string_view> due;
  for (const std::string_view id : ongoing_) {
    if (entries_.find(id)->second.times_out_at < now) due.push_back(id);
    if (due.size() == kTransactionsPerTickMax) break;
  }
  for (const std::string_view id : due) {
    if (!is_available()) return false;
    if (const auto suppressed = shared_.log_rate.admit(lane().clock().now()))
      log(LogLevel::kInfo, "transactions", "aborting a transaction that has timed out",
          {{"transactional_id", excerpt(id)},
           {"timeout_ms", std::to_string(find(id)->timeout_ms)},
           {"suppressed", std::to_string(*suppressed)}});
    ++shared_.counters.timed_out;
    write(id, fence_transaction(*find(id), now_ms));
  }
  return due.size() < kTransactionsPerTickMax;
}

bool TransactionLog::expire_ids() {
  const storage::AgeClock& ages = lane().ages();
  std::vector<CoordinatorRecord> tombstones;
  for (const auto& [id, entry] : entries_) {
    if (!entry.metadata.is_active() &&
        ages.due_ms(entry.metadata.updated_at_ms, shared_.id_expiration_ms) <= ages.now_ms())
      tombstones.push_back(transaction_record(id, nullptr));
    if (tombstones.size() == kTransactionsPerTickMax) break;
  }
  const bool is_done = tombstones.size() < kTransactionsPerTickMax;
  if (!admits_commit(tombstones)) return true;  // their producers cannot renew them either
  if (!tombstones.empty()) append(std::move(tombstones));
  return is_done;
}

}  // namespace braid::broker
