#include "storage/commitlog/maintenance/store_chores.h"

#include <cerrno>

#include "storage/commitlog/state/slice_map.h"
#include "storage/env/file_system.h"
#include "storage/env/mapping_registry.h"

namespace braid::storage {

bool StoreChore::found_disk_full() const { return is_disk_full(outcome_); }

Result<void> AllocateBlocks::work() {
  auto done = allocate();
  if (!is_disk_full(done) || preparation_.end == fallback_.end) return done;
  preparation_ = fallback_;
  return allocate();
}

Result<void> AllocateBlocks::allocate() {
  TRY_DO(allocate_blocks(files_, preparation_));
  const LogPosition file = preparation_.superblock.file;
  if (volume_.reserves.value_or(false) && preparation_.begin != file) return protocol::ok();
  TRY(const DiskSpace space, files_.space());
  TRY(const std::unique_ptr<File> opened, files_.open(log_file_path(file), {.mode = OpenMode::kRead}));
  TRY(const std::uint64_t allocated_bytes, opened->allocated_bytes());
  volume_ = {VolumeSizes(space), static_cast<std::int64_t>(allocated_bytes) >= preparation_.end.value - file.value};
  if (*volume_.reserves || space.total_bytes == 0) return protocol::ok();
  // The piece counts twice, which leaves some space for the ConsumeQueues and the checkpoint.
  const std::int64_t needed_bytes = unwritten_bytes_ + 2 * (preparation_.end.value - preparation_.begin.value);
  return space.available_bytes < static_cast<std::uint64_t>(needed_bytes) ? file_error(ENOSPC) : protocol::ok();
}

Result<void> RemoveQueues::work() {
  for (const Removal& removal : removals_) {
    // A topic that was made again under this name has the directory now: it is not ours to remove.
    TRY(const std::optional<TopicId> owner, queues_.topics().id_of(removal.name));
    if (owner && *owner != removal.topic) continue;
    if (removal.topic_gone) {
      TRY_DO(queues_.remove_topic(removal.name));
    } else {
      TRY_DO(queues_.remove_queue({removal.topic, removal.name, removal.queue}));
    }
  }
  return protocol::ok();
}

Result<void> RemoveFiles::work() {
  TRY(const std::size_t places, pool_places());
  for (const LogPosition file : options_.log_files) {
    const std::string path = log_file_path(file);
    open_files_.forget(path);
    const bool is_kept = pooled_.size() < places && is_of_use(path);
    const auto gone = is_kept ? files_.rename(path, pooled_file_path(file)) : files_.remove_file(path);
    if (gone.has_error() && !is_missing(gone.error())) return gone;
    open_files_.forget(path);  // another thread may have opened the file before its name was gone
    if (!is_kept || gone.has_error()) continue;
    if (open_files_.is_used(path)) {
      TRY_DO(files_.remove_file(pooled_file_path(file)));
    } else {
      pooled_.push_back(file);
    }
  }
  // Before the pool's files become others: else one could come back under its old name as what it is then.
  TRY_DO(files_.sync_directory("commitlog"));
  // The older checkpoint needs a slice map for as long as its log file exists.
  for (const LogPosition file : options_.log_files) TRY_DO(remove_tree(files_, slice_map_path(file)));
  return protocol::ok();
}

/// The number of files that may be kept with the disk as full as it is.
Result<std::size_t> RemoveFiles::pool_places() {
  if (options_.pooled_max == 0 || options_.free_share_min <= 0) return options_.pooled_max;
  TRY(const DiskSpace space, files_.space());
  const double free_bytes_min = options_.free_share_min * static_cast<double>(space.total_bytes);
  return static_cast<double>(space.available_bytes) >= free_bytes_min ? options_.pooled_max : 0;
}

/// Nobody reads it, all its blocks are there, and the next writes cannot change a response or what a socket holds.
bool RemoveFiles::is_of_use(const std::string& path) {
  if (open_files_.is_used(path)) return false;
  const auto file = files_.open(path, {.mode = OpenMode::kRead});
  if (file.has_error()) return false;
  const auto size = (*file)->size();
  const auto allocated = (*file)->allocated_bytes();
  if (size.has_error() || allocated.has_error() || *allocated < *size) return false;
  // A file that was closed for the sake of a small volume may be a little longer than intended.
  return static_cast<std::int64_t>(*size) / options_.file_bytes == 1 && may_overwrite(**file, 0);
}

}  // namespace braid::storage
