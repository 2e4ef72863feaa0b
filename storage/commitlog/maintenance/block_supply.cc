#include "storage/commitlog/maintenance/block_supply.h"

#include <algorithm>
#include <utility>

#include "storage/commitlog/maintenance/file_end.h"
#include "storage/commitlog/maintenance/limits.h"
#include "storage/commitlog/maintenance/state_snapshot.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/limits.h"

namespace braid::storage {

Result<void> BlockSupply::start() {
  TRY(const DiskSpace space, shard_.files.space());
  volume_.sizes = VolumeSizes(space);
  TRY_DO(find_short_files());
  const LogGeometry& geometry = shard_.geometry;
  const LogPosition end = shard_.tail.end();
  shard_.room.prepared(geometry.place_in_file(end) == 0 ? end : LogPosition{round_up(end.value, kBlockBytes)});
  // So little free space may be a released reserve, which the cleaner needs.
  const bool is_full =
      std::cmp_less(space.available_bytes, std::min(volume_.sizes.reserve_bytes_max(), kSpaceReserveBytesMax));
  const std::int64_t piece_bytes =
      std::min(shard_.options.prepared_piece_bytes, is_full ? kFullDiskPieceBytes : INT64_MAX);
  while (shard_.room.prepared().value - end.value < (is_full ? 1 : 2) * shard_.options.essential_bytes) {
    const BlockPreparation next = piece(shard_.room.prepared(), piece_bytes);
    const auto done = prepare_blocks(shard_.files, next);
    if (is_disk_full(done)) return start_on_full_disk();
    TRY_DO(done);
    zeroing_.note_written(next.begin, next.end);
    shard_.room.prepared(next.end);
  }
  return protocol::ok();
}

/// Takes what blocks there are for the essential entries. It grants them space in the last file even if that cannot be
/// allocated, so that the store can open.
Result<void> BlockSupply::start_on_full_disk() {
  const std::int64_t essential_bytes = shard_.options.essential_bytes;
  if (ahead_bytes() > essential_bytes / 2) return protocol::ok();  // release_chore() takes more when it is needed
  TRY_DO(reserve_.release());
  // Otherwise the program that has filled the disk could take the released space before the first deletion does.
  TRY_DO(allocate_up_to(essential_bytes));
  // Without blocks for a deletion and the snapshot after it, the disk would stay full. Checkpoints only save time.
  TRY(const DiskSpace space, shard_.files.space());
  const std::int64_t deletion_bytes = essential_bytes / 16 + StateSnapshot::bytes_of(shard_.state);
  if (ahead_bytes() < std::min(deletion_bytes, essential_bytes) &&
      std::cmp_less(space.available_bytes, deletion_bytes)) {
    if (const Result<void> removed = remove_checkpoints(shard_.files); !is_disk_full(removed)) TRY_DO(removed);
    TRY_DO(allocate_up_to(essential_bytes));
  }
  const LogPosition prepared = shard_.room.prepared();
  const LogPosition granted{round_down(shard_.tail.end().value + essential_bytes / 2, kBlockBytes)};
  if (shard_.geometry.place_in_file(prepared) != 0)
    shard_.room.prepared(std::clamp(granted, prepared, shard_.geometry.next_file(prepared)));
  return protocol::ok();
}

/// Stops without an error when the disk is full.
Result<void> BlockSupply::allocate_up_to(std::int64_t ahead) {
  while (ahead_bytes() < ahead) {
    const BlockPreparation next = piece(shard_.room.prepared(), 2 * kBlockBytes);
    const Result<void> allocated = allocate_blocks(shard_.files, next);
    if (is_disk_full(allocated)) break;
    TRY_DO(allocated);
    shard_.room.prepared(next.end);
  }
  return protocol::ok();
}

Result<void> BlockSupply::find_short_files() {
  for (const LogPosition file : shard_.state.files()) {
    if (file >= shard_.geometry.file_of(shard_.tail.end())) break;
    const auto opened = shard_.files.open(log_file_path(file), {.mode = OpenMode::kRead});
    if (opened.has_error() && is_missing(opened.error())) continue;  // recovery has reported it
    if (opened.has_error()) return opened.error();
    TRY(const std::uint64_t size, (*opened)->size());
    const LogPosition end{file.value + static_cast<std::int64_t>(size)};
    if (end < shard_.geometry.next_file(file)) shard_.files.note_early_end(end);
  }
  return protocol::ok();
}

std::size_t BlockSupply::pool_capacity() const {
  std::size_t live_files = 0;
  for (const LogPosition file : shard_.state.files()) {
    if (live_files == shard_.options.pooled_files_max * kLiveFilesPerPooledFile) break;
    const SliceTotals living = shard_.state.living_in(file);
    if (living.bytes + living.entries * kEntryHeaderBytes >= file_bytes() / 4) ++live_files;
  }
  return std::min(1 + live_files / kLiveFilesPerPooledFile, shard_.options.pooled_files_max);
}

// Where blocks are not reserved, the reserve must hold all that is granted if another program fills the disk.
std::int64_t BlockSupply::ahead_bytes_max() const {
  std::int64_t bytes = std::min(shard_.options.prepared_bytes_max, volume_.sizes.prepared_bytes_max());
  if (!are_blocks_reserved()) bytes = std::min(bytes, reserve_.held_bytes() / 2);
  return std::max(bytes, shard_.options.prepared_bytes_min);
}

std::int64_t BlockSupply::target_bytes() const {
  if (reserve_.is_released()) {
    const ReserveState reserve = reserve_.state();
    const std::int64_t for_commits =
        std::min(shard_.room.wanted_bytes(Purpose::kCommit), ahead_bytes() + reserve.left_bytes - reserve.floor_bytes);
    return std::max({shard_.room.kept_back(), for_commits, shard_.room.wanted_bytes(Purpose::kProducerState)});
  }
  const std::int64_t wanted = zeroing_.is_active() ? std::min(appended_bytes_, kZeroedLeadBytesMax) : appended_bytes_;
  const std::int64_t ahead = std::clamp(wanted, shard_.options.prepared_bytes_min, ahead_bytes_max());
  return std::max(ahead + shard_.room.kept_back(), shard_.room.wanted_bytes());
}

std::int64_t BlockSupply::ahead_bytes() const {
  const LogPosition prepared = shard_.room.prepared();
  const LogPosition end = shard_.geometry.entry_after(shard_.tail.end());
  // The rest of this file does not help whoever needs more than that: the next file counts from its begin.
  const LogPosition file_end = shard_.geometry.next_file(end);
  const std::int64_t in_this_file = shard_.room.prepared_in_file(end).value - end.value;
  return std::max(prepared.value - file_end.value - kSuperblockBytes, in_this_file);
}

// An eighth of the essential blocks is left for deletions beside the snapshot, whatever else is written.
void BlockSupply::keep_back(std::int64_t snapshot_bytes) {
  const std::int64_t essential_bytes = shard_.options.essential_bytes;
  const std::int64_t bytes = std::min(essential_bytes / 8 * 7 + snapshot_bytes, shard_.geometry.file_bytes / 4);
  shard_.room.keep_back(std::max(essential_bytes, bytes));
}

// The pieces of a snapshot can use the blocks of both files.
bool BlockSupply::has_blocks_for_snapshot(std::int64_t bytes) const {
  const LogPosition end = shard_.geometry.entry_after(shard_.tail.end());
  const std::int64_t in_this_file = shard_.room.prepared_in_file(end).value - end.value;
  const std::int64_t in_next_file = shard_.room.prepared().value - shard_.geometry.next_file(end).value;
  return in_this_file + std::max<std::int64_t>(in_next_file, 0) >=
         std::min(bytes, shard_.room.kept_back(Purpose::kConfig));
}

/// Whether less than `bytes_min` is ahead, or less than a refused write of this or a later purpose needs.
bool BlockSupply::lacks_blocks(Purpose purpose, std::int64_t bytes_min) const {
  return ahead_bytes() < std::max(bytes_min, shard_.room.wanted_bytes(purpose));
}

bool BlockSupply::is_exhausted() const {
  return failed_without_reserve_ && lacks_blocks(Purpose::kConfig, shard_.room.kept_back(Purpose::kConfig));
}

/// The end of the prepared blocks, or the next file once the active one has all the blocks that it should get.
LogPosition BlockSupply::next_blocks() const {
  const LogGeometry& geometry = shard_.geometry;
  const LogPosition prepared = shard_.room.prepared();
  const LogPosition end = shard_.tail.end();
  const bool is_complete = geometry.file_of(prepared) == geometry.file_of(end) &&
                           geometry.place_in_file(prepared) >= file_bytes() &&
                           prepared.value - end.value >= kEntryHeaderBytes;
  return is_complete ? geometry.next_file(prepared) : prepared;
}

void BlockSupply::note_prepared(LogPosition begin, LogPosition end) {
  const LogPosition before = shard_.room.prepared();
  if (begin <= before) return shard_.room.prepared(end);
  shard_.files.note_early_end(before);
  shard_.room.prepared_in_next_file(end);
}

std::unique_ptr<StoreChore> BlockSupply::next_chore() {
  if (auto chore = space_chore()) return chore;
  const std::int64_t target = target_bytes();
  const std::int64_t missing = target - ahead_bytes();
  if (missing <= 0) return reserve_.is_released() ? nullptr : zeroing_.next_chore(target);
  if (shard_.files.pool_size() > 0 && shard_.geometry.place_in_file(next_blocks()) == 0) return reuse_chore();
  if (!zeroing_.is_active()) return allocate_chore(missing);
  // An allocation changes metadata too, so a log that avoids such changes allocates seldom, and more as it grows.
  const std::int64_t spare_bytes = std::max<std::int64_t>(ahead_bytes_max() - target, 0);
  return allocate_chore(missing + std::min(appended_bytes_, spare_bytes));
}

BlockPreparation BlockSupply::piece(LogPosition begin, std::int64_t bytes) const {
  return next_preparation(shard_.geometry, begin, bytes, shard_.identity.store, shard_.identity.seed);
}

std::unique_ptr<StoreChore> BlockSupply::reuse_chore() {
  const auto whole = std::make_shared<BlockPreparation>(piece(next_blocks(), shard_.geometry.file_bytes));
  const LogPosition pooled = shard_.files.take_pooled(whole->begin);
  auto chore = std::make_unique<FunctionChore>([this, pooled, whole] -> Result<void> {
    TRY(const std::unique_ptr<File> file, shard_.files.open(pooled_file_path(pooled), {.mode = OpenMode::kRead}));
    TRY(const std::uint64_t size, file->size());
    whole->end.value =
        std::min(whole->end.value, whole->begin.value + round_down(static_cast<std::int64_t>(size), kBlockBytes));
    return reuse_file(shard_.files, pooled, *whole);
  });
  chore->then([this, whole](bool disk_full) {
    if (disk_full) return shard_.files.return_pooled(whole->begin);
    zeroing_.note_written(whole->begin, whole->end);
    note_prepared(whole->begin, whole->end);
  });
  return chore;
}

std::unique_ptr<StoreChore> BlockSupply::allocate_chore(std::int64_t missing_bytes) {
  const LogGeometry& geometry = shard_.geometry;
  const std::int64_t piece_bytes =
      std::min(shard_.options.prepared_piece_bytes, reserve_.is_released() ? kFullDiskPieceBytes : INT64_MAX);
  const LogPosition prepared = shard_.room.prepared();
  BlockPreparation wanted = piece(next_blocks(), piece_bytes);
  if (wanted.begin == prepared) {
    const std::int64_t pieces = std::min(missing_bytes, kAllocatedPieceBytesMax) / piece_bytes;
    const LogPosition several{wanted.end.value + std::max<std::int64_t>(pieces - 1, 0) * piece_bytes};
    // The file after the active one must hold all that is kept back, even beyond the size at which files are closed.
    const bool is_active = geometry.file_of(prepared) == geometry.file_of(shard_.tail.end());
    const std::int64_t size = is_active ? file_bytes() : std::max(file_bytes(), shard_.room.kept_back());
    const LogPosition file_end{geometry.file_of(prepared).value + round_down(size, kBlockBytes)};
    wanted.end = std::max(wanted.end, std::min(several, file_end));
  }
  const LogPosition written = shard_.progress.written();
  std::int64_t unwritten_bytes = std::max<std::int64_t>(shard_.room.prepared_in_file(written).value - written.value, 0);
  if (prepared > geometry.next_file(written)) unwritten_bytes += geometry.place_in_file(prepared);
  // The fallback also extends the active file if there is no inode for the next one.
  auto chore =
      std::make_unique<AllocateBlocks>(shard_.files, wanted, piece(prepared, piece_bytes), volume_, unwritten_bytes);
  chore->then([this, &done = *chore](bool disk_full) {
    allocation_failed_ = disk_full;
    failed_without_reserve_ = disk_full && reserve_.held_bytes() == 0;
    volume_ = done.volume();
    if (disk_full) return;
    reserve_.note_used(done.allocated().end.value - done.allocated().begin.value);
    note_prepared(done.allocated().begin, done.allocated().end);
  });
  return chore;
}

Result<void> BlockSupply::give_back() {
  const LogGeometry& geometry = shard_.geometry;
  const LogPosition end = shard_.tail.end();
  const LogPosition behind = geometry.place_in_file(end) == 0 ? end : geometry.next_file(end);
  const LogPosition prepared_end = shard_.room.prepared();
  for (LogPosition file = behind; file < prepared_end; file = geometry.next_file(file))
    TRY_DO(shard_.files.remove_file(log_file_path(file)));
  while (shard_.files.pool_size() > 0) TRY_DO(shard_.files.remove_file(pooled_file_path(shard_.files.take_pooled())));
  if (behind < prepared_end) TRY_DO(shard_.files.sync_directory("commitlog"));
  // Without a reserve, these blocks are all that the next start has for deletions.
  if (geometry.place_in_file(end) == 0 || reserve_.is_released()) return protocol::ok();
  TRY(const std::unique_ptr<File> last,
      shard_.files.open(log_file_path(geometry.file_of(end)), {.mode = OpenMode::kWrite}));
  TRY_DO(last->truncate(static_cast<std::uint64_t>(round_up(geometry.place_in_file(end), kBlockBytes))));
  return last->sync();
}

void BlockSupply::roll(std::function<void()> close_file) {
  rolled_file_ = shard_.geometry.file_of(shard_.tail.end());
  close_file_ = std::move(close_file);
}

std::unique_ptr<StoreChore> BlockSupply::space_chore() {
  if (reserve_.is_released()) appended_bytes_ = 0;  // preallocation grows gradually again, together with the reserve
  if (shard_.files.pool_size() == 0) discards_pool_ = false;
  const bool lacks_space = rolled_file_ || reserve_.is_released() || allocation_failed_;
  const std::size_t pooled = shard_.files.pool_size();
  if (pooled > 0 && (lacks_space || discards_pool_ || pooled > pool_capacity())) {
    allocation_failed_ = false;  // the next attempt may succeed without the reserve
    return delete_pooled_chore();
  }
  if (std::exchange(allocation_failed_, false)) {
    if (auto chore = release_chore()) return chore;
  }
  return rolled_file_ ? roll_chore(*std::exchange(rolled_file_, std::nullopt)) : nullptr;
}

/// Releases the part of the reserve that belongs to the purpose that is running out of blocks.
std::unique_ptr<StoreChore> BlockSupply::release_chore() {
  const std::int64_t essential_bytes = shard_.options.essential_bytes;
  if (reserve_.held_bytes() > 0 && lacks_blocks(Purpose::kProducerState, shard_.room.kept_back(Purpose::kConfig)))
    return std::make_unique<FreeSpace>([this] { return reserve_.release(); });
  if (reserve_.held_bytes() > reserve_.floor_bytes() &&
      lacks_blocks(Purpose::kCommit, shard_.room.kept_back() - essential_bytes / 8))
    return std::make_unique<FreeSpace>([this] { return reserve_.release_above_floor(); });
  return nullptr;
}

std::unique_ptr<StoreChore> BlockSupply::delete_pooled_chore() {
  const LogPosition pooled = shard_.files.take_pooled();
  return std::make_unique<FreeSpace>([this, pooled] { return remove_tree(shard_.files, pooled_file_path(pooled)); });
}

std::unique_ptr<StoreChore> BlockSupply::roll_chore(LogPosition file) {
  const LogPosition next = shard_.geometry.next_file(file);
  if (shard_.room.prepared() > next) {
    finish_roll(file, shard_.room.prepared());
    return nullptr;
  }
  // Without a reserve, the next file needs no more blocks than this one has left.
  const std::int64_t left_bytes = reserve_.is_released() ? round_up(ahead_bytes() + 1, kFullDiskPieceBytes) : INT64_MAX;
  BlockPreparation first = piece(next, shard_.options.prepared_piece_bytes);
  first.end.value = next.value + std::min(first.end.value - next.value, std::max(left_bytes, kFullDiskPieceBytes));
  auto chore = std::make_unique<FunctionChore>([this, first, has_reserve = reserve_.held_bytes() > 0] -> Result<void> {
    Result<void> allocated = allocate_blocks(shard_.files, first);
    if (!is_disk_full(allocated) || !has_reserve) return allocated;
    TRY_DO(reserve_.release());
    return allocate_blocks(shard_.files, first);
  });
  chore->then([this, file, end = first.end](bool disk_full) {
    if (!disk_full) finish_roll(file, end);
  });
  return chore;
}

// Those blocks include the ones that were kept back. Sealing the file frees them too, but needs space for a slice map.
std::unique_ptr<StoreChore> BlockSupply::shorten_rolled_chore() {
  if (!closed_file_ || shard_.geometry.next_file(*closed_file_) > shard_.progress.synced()) return nullptr;
  const ClosedFile closed{shard_.geometry, shard_.identity.seed, *std::exchange(closed_file_, std::nullopt), false};
  if (!shard_.state.files().contains(closed.position) || !shard_.files.state(closed.position).is_rolled) return nullptr;
  return std::make_unique<FreeSpace>([&files = shard_.files, closed] { return clear_file_end(files, closed); });
}

void BlockSupply::finish_roll(LogPosition file, LogPosition allocated) {
  const bool is_active = shard_.tail.end() > file && shard_.geometry.file_of(shard_.tail.end()) == file;
  if (!is_active || shard_.progress.failed() || !shard_.room.skip_to_next_file(allocated)) return;
  close_file_();
  closed_file_ = file;
  // The log also passes the reused files that are prepared ahead, because only closing them removes their old records.
  const LogPosition active = shard_.geometry.next_file(file);
  for (LogPosition ahead = active; ahead < allocated; ahead = shard_.geometry.next_file(ahead))
    if (shard_.files.state(ahead).reused_from) rolled_file_ = active;
}

}  // namespace braid::storage
