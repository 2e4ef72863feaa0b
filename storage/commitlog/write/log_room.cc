#include "storage/commitlog/write/log_room.h"

#include <algorithm>
#include <span>

#include "protocol/base/check.h"
#include "storage/errors.h"
#include "storage/limits.h"

namespace braid::storage {

Result<Reservation> LogRoom::reserve(std::int64_t bytes, Purpose purpose) {
  const ReserveState reserve_state = reserve_state_();
  const std::lock_guard lock(mutex_);
  const SpaceAccount current = account(reserve_state);
  // A larger one would be proof too far away (Identity::unsynced_bytes_max).
  const std::int64_t largest =
      std::min(current.free_bytes_max - (is_for_records(purpose) ? options_.essential_bytes : 0),
               std::max(options_.tail_bytes, kReservedBytesMax));
  if (bytes > largest) return make_error_code(StorageErrc::too_large);
  used_.renew(current);
  const Admission admission = admit_write(current, used_, purpose, bytes);
  const bool replicates = purpose == Purpose::kReplicate;
  if (admission.supply_for) {
    if (replicates && !disk_full_) kept_for_replication_ = std::max(bytes, options_.tail_bytes / 8);
    std::int64_t& refused = refused_bytes_.at(static_cast<std::size_t>(*admission.supply_for));
    refused = std::max(refused, admission.needed_bytes);
  }
  if (admission.refusal) return make_error_code(*admission.refusal);
  if (withheld_from_ && !blocks_suffice(admission.needed_bytes, *withheld_from_))
    return make_error_code(StorageErrc::not_yet);
  if (replicates) kept_for_replication_ -= std::min(kept_for_replication_, bytes);
  reserved_bytes_ += bytes;
  return Reservation(this, static_cast<std::size_t>(bytes), purpose);
}

SpaceAccount LogRoom::account(const ReserveState& reserve_state) const {
  const LogPosition written_file_end = options_.geometry.next_file(written_);
  const std::int64_t skipped = end_ > written_file_end ? written_file_end.value - usable_end(written_).value : 0;
  SpaceAccount current{.is_preallocated = true,
                       .is_full = disk_full_,
                       .free_bytes = free_bytes(prepared_),
                       .free_bytes_max = options_.geometry.entry_bytes_max() - kEntryHeaderBytes,  // for a filler
                       .kept_bytes = kept_back_,
                       .margin_bytes = options_.essential_bytes,
                       .replication_bytes = kept_for_replication_,
                       .reserve = reserve_state,
                       .buffered_bytes = end_.value - written_.value - skipped + reserved_bytes_,
                       .buffer_bytes = options_.tail_bytes,
                       .buffer_excess_bytes = kUnlimitedBytes};
  // The reserve refills the blocks that are kept back, and the blocks beyond those came from it.
  current.reserve.left_bytes += current.free_bytes - kept_back_;
  return current;
}

/// What can be appended below `blocks_end` beside the open reservations. Negative if not even those fit.
std::int64_t LogRoom::free_bytes(LogPosition blocks_end) const {
  const LogPosition begin = options_.geometry.entry_after(end_);
  const LogPosition file_end = options_.geometry.next_file(begin);
  std::int64_t bytes = std::min(blocks_end, usable_end(begin)).value - begin.value;
  // Any of it may meet the file's end and be the first in the next file: then all has to fit there.
  if (blocks_end > file_end)
    bytes =
        std::max(bytes, std::min(blocks_end.value - file_end.value, options_.geometry.file_bytes) - kSuperblockBytes);
  return bytes - reserved_bytes_ - kEntryHeaderBytes;
}

LogPosition LogRoom::usable_end(LogPosition position) const {
  const LogGeometry& geometry = options_.geometry;
  const bool closes_early = early_end_ && geometry.file_of(*early_end_) == geometry.file_of(position);
  return closes_early ? *early_end_ : geometry.next_file(position);
}

bool LogRoom::passes_early_end(LogPosition begin, std::int64_t size_bytes) const {
  return early_end_ && begin < *early_end_ && begin.value + size_bytes + kEntryHeaderBytes > early_end_->value &&
         usable_end(begin) == *early_end_;
}

LogPosition LogRoom::prepared_in_file(LogPosition position) const {
  const std::lock_guard lock(mutex_);
  return std::min(prepared_, usable_end(position));
}

LogPosition LogRoom::advance(LogPosition from, std::int64_t bytes) const {
  const std::lock_guard lock(mutex_);
  const std::int64_t left = std::max<std::int64_t>(usable_end(from).value - from.value, 0);
  return LogPosition{bytes < left ? from.value + bytes : options_.geometry.next_file(from).value + bytes - left};
}

void LogRoom::prepared_in_next_file(LogPosition end) {
  const std::lock_guard lock(mutex_);
  protocol::check(options_.geometry.file_of(prepared_) == options_.geometry.file_of(end_),
                  "only the active file closes early");
  protocol::check(prepared_.value - end_.value >= kEntryHeaderBytes, "a file that closes early has room for a filler");
  early_end_ = prepared_;
  extend(end);
}

void LogRoom::charge(Purpose purpose, std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  used_.charge(purpose, bytes);
}

void LogRoom::spent(std::size_t bytes, Purpose purpose) {
  returned(bytes);
  if (!is_for_records(purpose)) charge(purpose, static_cast<std::int64_t>(bytes));
}

void LogRoom::returned(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  reserved_bytes_ -= static_cast<std::int64_t>(bytes);
  protocol::check(reserved_bytes_ >= 0, "what is spent was reserved");
}

void LogRoom::appended(LogPosition end) {
  const std::lock_guard lock(mutex_);
  end_ = end;
  protocol::check(end_ <= prepared_, "an append stays within prepared blocks");
  protocol::check(end_ <= withheld_from_.value_or(end_), "an append stays out of withheld blocks");
}

void LogRoom::written(LogPosition end) {
  const std::lock_guard lock(mutex_);
  written_ = std::max(written_, end);
}

void LogRoom::prepared(LogPosition end) {
  const std::lock_guard lock(mutex_);
  extend(end);
}

void LogRoom::extend(LogPosition end) {
  prepared_ = end;
  disk_full_ = false;
  // A piece of what was refused is not yet all of it.
  for (std::int64_t& refused : refused_bytes_)
    if (blocks_suffice(refused, prepared_)) refused = 0;
}

bool LogRoom::skip_to_next_file(LogPosition prepared_end) {
  const std::lock_guard lock(mutex_);
  const LogPosition end{options_.geometry.next_file(end_).value + kSuperblockBytes + kEntryHeaderBytes};
  const std::int64_t next_bytes = std::min(prepared_end, options_.geometry.next_file(end)).value - end.value;
  if (prepared_.value - end_.value < kEntryHeaderBytes || next_bytes < reserved_bytes_ + kEntryHeaderBytes)
    return false;
  end_ = end;
  prepared_ = prepared_end;
  disk_full_ = false;
  return true;
}

bool LogRoom::withhold_from(LogPosition begin) {
  const std::lock_guard lock(mutex_);
  protocol::check(!withheld_from_, "one range is withheld at a time");
  if (!blocks_suffice(kept_back_, begin)) return false;
  withheld_from_ = begin;
  return true;
}

void LogRoom::stop_withholding() {
  const std::lock_guard lock(mutex_);
  withheld_from_.reset();
}

void LogRoom::disk_full(bool full) {
  const std::lock_guard lock(mutex_);
  disk_full_ = full;
  if (full) kept_for_replication_ = 0;
}

void LogRoom::keep_back(std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  kept_back_ = bytes;
}

bool LogRoom::is_disk_full() const {
  const std::lock_guard lock(mutex_);
  return disk_full_;
}

std::int64_t LogRoom::kept_back(Purpose purpose) const {
  const std::lock_guard lock(mutex_);
  return kept_from(account({}), purpose);
}

LogPosition LogRoom::prepared() const {
  const std::lock_guard lock(mutex_);
  return prepared_;
}

std::int64_t LogRoom::wanted_bytes(Purpose first) const {
  const std::lock_guard lock(mutex_);
  const std::int64_t refused = std::ranges::max(std::span(refused_bytes_).subspan(static_cast<std::size_t>(first)));
  return refused == 0 ? 0 : refused + reserved_bytes_ + 2 * kEntryHeaderBytes;
}

}  // namespace braid::storage
