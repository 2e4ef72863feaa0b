#include "storage/commitlog/maintenance/block_supply.h"

#include <algorithm>
#include <chrono>

#include "storage/limits.h"

namespace braid::storage {

Result<void> BlockSupply::start() {
  const LogGeometry& geometry = options_.geometry;
  const LogPosition end = tail_.end();
  allocated_ = geometry.place_in_file(end) == 0 ? end : LogPosition{round_up(end.value, kBlockBytes)};
  room_.prepared(allocated_);
  while (allocated_.value - end.value < 2 * options_.essential_bytes) {
    const BlockPreparation next = piece(options_.piece_bytes);
    const auto done = prepare_blocks(files_, next);
    if (is_disk_full(done)) return start_on_full_disk();
    TRY_DO(done);
    allocated_ = next.end;
    room_.prepared(allocated_);
  }
  return protocol::ok();
}

/// Grants the essential entries space in the last file without allocating it, so that the store can open.
Result<void> BlockSupply::start_on_full_disk() {
  const LogPosition needed{round_up(tail_.end().value + options_.essential_bytes, kBlockBytes)};
  if (allocated_ >= needed) return protocol::ok();
  if (options_.geometry.place_in_file(allocated_) != 0) {
    allocated_ = std::min(needed, options_.geometry.next_file(allocated_));
    room_.prepared(allocated_);
  }
  return reserve_.release();
}

std::int64_t BlockSupply::target_bytes() const {
  if (reserve_.is_released()) return room_.kept_back();  // the released space is for deletions only
  const std::int64_t wanted = zeros_pay_ ? std::min(appended_bytes_, kZeroedAheadBytesMax) : appended_bytes_;
  const std::int64_t ahead = std::clamp(wanted, options_.ahead_bytes_min, options_.ahead_bytes_max);
  return std::max(ahead + room_.kept_back(), room_.wanted_bytes());
}

std::int64_t BlockSupply::ahead_bytes() const {
  const LogPosition prepared = room_.prepared();
  const LogPosition end = options_.geometry.entry_after(tail_.end());
  // The rest of this file does not help whoever needs more than that: the next file counts from its begin.
  const LogPosition file_end = options_.geometry.next_file(end);
  return prepared > file_end ? std::max(prepared.value - file_end.value - kSuperblockBytes, file_end.value - end.value)
                             : prepared.value - end.value;
}

void BlockSupply::watch_growth(protocol::Instant now) {
  if (now - growth_since_ < std::chrono::milliseconds(kGrowthWindowMs)) return;
  const std::int64_t syncs = progress_.sync_count() - growth_sync_count_;
  const std::int64_t grown_bytes = tail_.end().value - growth_from_.value;
  // They speed up the fsyncs that producers wait for, and each byte is written twice for it.
  const bool was_synced = progress_.sync_awaited() > growth_synced_;
  const bool was_idle = !was_synced && grown_bytes <= kEntryHeaderBytes;  // a sync mark at most
  if (!was_idle) zeros_pay_ = was_synced && grown_bytes <= std::max<std::int64_t>(syncs, 1) * kZeroedGroupBytesMax;
  growth_sync_count_ += syncs;
  growth_since_ = now;
  growth_from_ = tail_.end();
  growth_synced_ = progress_.sync_awaited();
}

std::unique_ptr<StoreChore> BlockSupply::next_chore() {
  if (auto chore = space_chore()) return chore;
  const std::int64_t target = target_bytes();
  if (ahead_bytes() >= target) return nullptr;
  // What is allocated will do.
  const bool hurries = !zeros_pay_ || reserve_.is_released() || ahead_bytes() < target / 4;
  if (hurries && allocated_ > room_.prepared()) room_.prepared(allocated_);
  const std::int64_t missing = target - ahead_bytes();
  if (missing <= 0) return nullptr;
  if (allocated_ > room_.prepared()) return zero_chore();
  if (!pool_.empty() && options_.geometry.place_in_file(allocated_) == 0) return reuse_chore();
  return allocate_chore(missing);
}

BlockPreparation BlockSupply::piece(std::int64_t bytes) const {
  return next_preparation(options_.geometry, room_.prepared(), bytes, options_.store, options_.seed);
}

std::unique_ptr<StoreChore> BlockSupply::reuse_chore() {
  const LogPosition pooled = pool_.back();
  pool_.pop_back();
  const BlockPreparation whole = piece(options_.geometry.file_bytes);
  auto chore = std::make_unique<ReuseFile>(files_, pooled, whole);
  chore->then([this, pooled, end = whole.end](bool disk_full) {
    if (disk_full) return pool_.push_back(pooled);
    allocated_ = end;
    room_.prepared(end);
  });
  return chore;
}

std::unique_ptr<StoreChore> BlockSupply::zero_chore() {
  BlockPreparation next = piece(kZeroedPieceBytesMax);
  next.end = std::min(next.end, allocated_);
  auto chore = std::make_unique<ZeroBlocks>(files_, next, progress_.page_cache_mutex());
  chore->then([this, end = next.end](bool disk_full) {
    if (!disk_full) room_.prepared(end);
  });
  return chore;
}

std::unique_ptr<StoreChore> BlockSupply::allocate_chore(std::int64_t missing_bytes) {
  const BlockPreparation one = piece(options_.piece_bytes);
  const std::int64_t pieces = std::min(missing_bytes, kAllocatedPieceBytesMax) / options_.piece_bytes;
  BlockPreparation several = one;
  several.end = std::min(options_.geometry.next_file(one.begin),
                         LogPosition{one.end.value + std::max<std::int64_t>(pieces - 1, 0) * options_.piece_bytes});
  auto chore = std::make_unique<AllocateBlocks>(files_, several, one);
  chore->then([this, &done = *chore](bool disk_full) {
    allocation_failed_ = disk_full;
    if (!disk_full) allocated_ = done.end();
  });
  return chore;
}

Result<void> BlockSupply::give_back() {
  const LogGeometry& geometry = options_.geometry;
  const LogPosition end = tail_.end();
  const LogPosition behind = geometry.place_in_file(end) == 0 ? end : geometry.next_file(end);
  const LogPosition prepared_end = std::max(room_.prepared(), allocated_);
  for (LogPosition file = behind; file < prepared_end; file = geometry.next_file(file))
    TRY_DO(files_.remove_file(log_file_path(file)));
  for (const LogPosition pooled : pool_) TRY_DO(files_.remove_file(pooled_file_path(pooled)));
  if (behind < prepared_end) TRY_DO(files_.sync_directory("commitlog"));
  if (geometry.place_in_file(end) == 0) return protocol::ok();
  TRY(const std::unique_ptr<File> last, files_.open(log_file_path(geometry.file_of(end)), {.mode = OpenMode::kWrite}));
  TRY_DO(last->truncate(static_cast<std::uint64_t>(round_up(geometry.place_in_file(end), kBlockBytes))));
  return last->sync();
}

}  // namespace braid::storage
