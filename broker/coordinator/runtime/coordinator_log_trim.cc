// Coordinators write the same keys again and again, so the oldest records are mostly obsolete and the log start moves
// over them. Live records that hold it back are rewritten at the end first. A crash in between leaves duplicates.
#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/coordinator/runtime/coordinator_log.h"
#include "broker/coordinator/runtime/limits.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/log_figures.h"
#include "broker/partition/stored_partitions.h"
#include "broker/runtime/spawn.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {

std::int64_t CoordinatorLog::slack_bytes() const { return kCoordinatorSlackBytes; }

/// Keeps the partition within twice its live size plus its history, rewriting at most one batch per decision.
void CoordinatorLog::keep_small() {
  expire_history();
  const std::int64_t history_bytes = written_bytes_ - history_.start(end_place()).bytes_before;
  const std::int64_t allowed_bytes = 2 * live_records().bytes() + history_bytes + slack_bytes();
  if (written_bytes_ - trimmed_bytes_ <= allowed_bytes) return;
  // Without the margin, the start would have to move again with the next record.
  if (written_bytes_ - first_needed().bytes_before > allowed_bytes - slack_bytes() / 2) {
    const std::vector<CoordinatorRecord> copies = oldest(kCoordinatorRewriteBytes);
    if (!copies.empty()) static_cast<void>(append_some(copies, storage::Purpose::kProduce));  // the next call retries
  }
  trim();
}

boost::asio::awaitable<void> CoordinatorLog::renew() {
  const std::int64_t end_bytes = written_bytes_;
  if (!loaded_ || has_resigned()) co_return;
  expire_history();
  history_.renew(end_place());
  HostedStore& store = partition_->store();
  const decltype(renewed_in_) file(&store, store.figures().progress.written.value / log_file_bytes(store));
  // A second copy in the same file frees nothing, and would take the space that other work needs.
  if (file == renewed_in_ && !store.has_space_for(storage::Purpose::kProduce)) co_return trim();
  while (!has_resigned() && !lane().failed()) {
    const std::vector<CoordinatorRecord> copies = oldest(kCoordinatorRewriteBytes);
    const bool is_complete = first_needed().bytes_before >= end_bytes;
    if (is_complete) renewed_in_ = file;
    if (copies.empty() || is_complete || !has_enough_replicas()) co_return trim();
    if (decision_waits() || append_some(copies, storage::Purpose::kUpkeep).has_error()) {
      co_await lane().moved();
    } else {
      static_cast<void>(co_await committed());  // only to pace the loop, whose condition sees a failure
    }
  }
}

RecordPlace CoordinatorLog::first_needed() const { return live_records().first().value_or(end_place()); }

RecordPlace CoordinatorLog::first_kept() const {
  return std::ranges::min(first_needed(), history_.start(end_place()), {}, &RecordPlace::offset);
}

void CoordinatorLog::expire_history() {
  if (!keeps_history()) return;
  const std::chrono::milliseconds delete_retention{partition_->settings().cleaning.delete_retention_ms};
  history_.expire(end_place(), lane().clock().now(), std::min(delete_retention, kCoordinatorHistoryMax));
}

/// Without further decisions, nothing else would let the cleaner free the space that the last ones took.
void CoordinatorLog::drop_history() {
  history_ = {};
  if (first_kept().bytes_before - trimmed_bytes_ <= slack_bytes()) return;
  // A trim that also stores the partition's state and indexes can take more space than it frees.
  HostedStore& store = partition_->store();
  const bool is_costly =
      store.parts().relocation != nullptr && store.parts().relocation->layout().trim_persists_state();
  if (!is_costly || store.has_space_for(storage::Purpose::kUpkeep)) trim();
}

/// A record is obsolete only once the one that replaces it is committed. With one replica the store ensures that, as a
/// trim becomes durable after all earlier appends, and both can share an fsync.
void CoordinatorLog::trim() {
  if (!partition_->has_other_replicas()) return trim_to(first_kept());
  trim_wanted_ = true;
  if (!std::exchange(trimming_, true)) spawn(lane().loop(), trim_when_committed(shared_from_this()));
}

boost::asio::awaitable<void> CoordinatorLog::trim_when_committed(std::shared_ptr<CoordinatorLog> self) {
  while (std::exchange(self->trim_wanted_, false) && !self->has_resigned()) {
    const RecordPlace start = self->first_kept();
    const bool is_committed = co_await self->committed();
    if (is_committed) self->trim_to(start);
  }
  self->trimming_ = false;
}

void CoordinatorLog::trim_to(RecordPlace start) {
  const storage::Offset offset{start.offset};
  if (partition_->producers().first_unstable_offset().value_or(offset) < offset) return;
  if (partition_->store().trim(*partition_, offset).has_value())
    trimmed_bytes_ = start.bytes_before;  // else the next call retries
}

}  // namespace braid::broker
