#include "storage/commitlog/write/log_room.h"

#include <algorithm>
#include <span>

#include "protocol/base/check.h"
#include "storage/errors.h"
#include "storage/limits.h"

namespace braid::storage {

Result<Reservation> LogRoom::reserve(std::int64_t bytes, Purpose purpose) {
  const bool is_records = purpose < Purpose::kCommit;
  // A file may have a filler's header less; a larger one would be proof too far away (Identity::unsynced_bytes_max).
  const std::int64_t in_file = options_.geometry.entry_bytes_max() - kEntryHeaderBytes;
  const std::int64_t largest =
      std::min(in_file - (is_records ? options_.essential_bytes : 0), std::max(options_.tail_bytes, kReservedBytesMax));
  if (bytes > largest) return make_error_code(StorageErrc::too_large);
  const std::lock_guard lock(mutex_);
  const bool replicates = purpose == Purpose::kReplicate;
  const std::int64_t needed = bytes + std::min(kept_from(purpose), in_file - bytes);
  if (!blocks_suffice(needed, prepared_)) {
    if (replicates && !disk_full_) kept_for_replication_ = std::max(bytes, options_.tail_bytes / 8);
    std::int64_t& refused = refused_bytes_.at(static_cast<std::size_t>(purpose));
    refused = std::max(refused, needed);
    return make_error_code(disk_full_ ? StorageErrc::disk_full : StorageErrc::not_yet);
  }
  if (withheld_from_ && !blocks_suffice(needed, *withheld_from_)) return make_error_code(StorageErrc::not_yet);
  const LogPosition written_file_end = options_.geometry.next_file(written_);
  const std::int64_t skipped = end_ > written_file_end ? written_file_end.value - usable_end(written_).value : 0;
  const std::int64_t in_tail = end_.value - written_.value - skipped + reserved_bytes_;
  const std::int64_t in_tail_max = options_.tail_bytes + (replicates ? options_.tail_bytes / 2 : 0);
  if (is_records && in_tail != 0 && in_tail + bytes > in_tail_max) return make_error_code(StorageErrc::not_yet);
  if (replicates) kept_for_replication_ -= std::min(kept_for_replication_, bytes);
  reserved_bytes_ += bytes;
  return Reservation(this, static_cast<std::size_t>(bytes));
}

/// The prepared bytes that a write must leave for the later purposes.
std::int64_t LogRoom::kept_from(Purpose purpose) const {
  switch (purpose) {
    case Purpose::kProduce:
      return kept_back_ + kept_for_replication_;
    case Purpose::kReplicate:
      return kept_back_;
    case Purpose::kCommit:
      return kept_back_ - options_.essential_bytes / 4;
    case Purpose::kUpkeep:
      return kept_back_ - options_.essential_bytes / 2;
    case Purpose::kEssential:
      break;
  }
  return 0;
}

bool LogRoom::blocks_suffice(std::int64_t bytes, LogPosition blocks_end) const {
  const std::int64_t needed = reserved_bytes_ + bytes + kEntryHeaderBytes;
  const LogPosition begin = options_.geometry.entry_after(end_);
  const LogPosition file_end = options_.geometry.next_file(begin);
  if (needed <= std::min(blocks_end, usable_end(begin)).value - begin.value) return true;
  // Any of it may meet the file's end and be the first in the next file: then all has to fit there.
  const LogPosition next{file_end.value + kSuperblockBytes};
  const LogPosition next_end{file_end.value + options_.geometry.file_bytes};
  return blocks_end > file_end && needed <= std::min(blocks_end, next_end).value - next.value;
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

void LogRoom::spent(std::size_t bytes) {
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
  const std::int64_t free_bytes = std::min(prepared_end, options_.geometry.next_file(end)).value - end.value;
  if (prepared_.value - end_.value < kEntryHeaderBytes || free_bytes < reserved_bytes_ + kEntryHeaderBytes)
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

std::int64_t LogRoom::kept_back() const {
  const std::lock_guard lock(mutex_);
  return kept_back_;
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
