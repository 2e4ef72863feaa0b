#include "storage/commitlog/maintenance/store_chores.h"

#include <cerrno>

#include "storage/env/file_system.h"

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

}  // namespace braid::storage
