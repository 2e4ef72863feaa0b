#include "storage/commitlog/maintenance/dead_files.h"

#include <algorithm>
#include <utility>

#include "storage/commitlog/maintenance/file_end.h"
#include "storage/commitlog/maintenance/limits.h"
#include "storage/commitlog/state/slice_map.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// May be repeated after a full disk.
Result<void> remove_freed_file(LogFiles& files, LogPosition file, std::optional<std::int64_t> pooled_bytes) {
  // The log needs the space of the first pooled file soon in any case.
  if (pooled_bytes && files.pool_size() > 0) {
    TRY(const DiskSpace space, files.space());
    if (static_cast<double>(space.available_bytes) < kFreeShareForPoolMin * static_cast<double>(space.total_bytes))
      pooled_bytes.reset();
  }
  TRY_DO(files.retire(file, pooled_bytes));
  // The older checkpoint needs a slice map for as long as its log file exists. A start deletes those that are left.
  const Result<void> removed = remove_tree(files, slice_map_path(file));
  return is_disk_full(removed) ? protocol::ok() : removed;
}

/// The disk space that a closed file takes, without holes and without unused blocks that are about to be truncated.
Result<std::int64_t> measure_closed_file(LogFiles& files, const LogGeometry& geometry, LogPosition file) {
  const auto opened = files.open(log_file_path(file), {.read_ahead = false});
  // Recovery reports a missing file until it has been freed, so it counts as a full one.
  if (opened.has_error())
    return is_missing(opened.error()) ? Result<std::int64_t>(geometry.file_bytes) : opened.error();
  TRY(const std::uint64_t allocated, (*opened)->allocated_bytes());
  const std::optional<LogPosition> filler = files.state(file).filler;
  return std::min(static_cast<std::int64_t>(allocated),
                  filler ? bytes_through_filler(geometry, *filler) : geometry.file_bytes);
}

}  // namespace

void DeadFiles::keep_room() {
  const LogPosition end = shard_.tail.end();
  const std::size_t partitions = shard_.state.partitions().size();
  const std::size_t scale = 1 + measured_partitions_ / (10 * kSnapshotMeasuredPartitions);
  if (measured_end_ && end.value - measured_end_->value < kSnapshotMeasuredBytes * static_cast<std::int64_t>(scale) &&
      partitions < measured_partitions_ + kSnapshotMeasuredPartitions * scale)
    return;
  measure_snapshot();
}

void DeadFiles::measure_snapshot() {
  measured_end_ = shard_.tail.end();
  measured_partitions_ = shard_.state.partitions().size();
  snapshot_bytes_ = StateSnapshot::bytes_of(shard_.state);
  const bool is_seldom_measured = measured_partitions_ >= 10 * kSnapshotMeasuredPartitions;
  blocks_.keep_back(snapshot_bytes_ + (is_seldom_measured ? snapshot_bytes_ / 8 : 0));
}

// A visit to every partition is avoided while the same files are waiting, unless the snapshot's size could free them.
void DeadFiles::look() {
  look_ = false;
  const std::set<LogPosition> found = find_new();
  dying_.insert(dying_.end(), found.begin(), found.end());
  std::ranges::sort(dying_);
  if (dying_.empty()) {
    is_hurried_ = false;
  } else if (!found.empty() || blocks_.refuses_records() ||
             shard_.state.partitions().size() < measured_partitions_ / 8 * 7) {
    measure_snapshot();
  }
}

bool DeadFiles::pays_to_free() const {
  const std::int64_t paying_bytes = kDeadBytesPerSnapshotByte * snapshot_bytes_;
  if (std::ssize(dying_) > kWaitingDeadFilesMax + paying_bytes / blocks_.file_bytes()) return true;
  std::int64_t bytes = 0;
  for (const auto& [file, file_bytes] : disk_bytes_) bytes += file_bytes;
  return bytes >
         (blocks_.refuses_records() ? snapshot_bytes_ + snapshot_bytes_ / kSnapshotBytesPerGainedByte : paying_bytes);
}

void DeadFiles::step(LogPosition checkpointed) {
  keep_room();
  if (freeing_ != Freeing::kNone && shard_.progress.synced() < step_position_) return;
  switch (freeing_) {
    case Freeing::kNone: {
      if (look_ && shard_.progress.synced() >= died_position_) look();
      const bool is_hurried = is_hurried_ && !look_;
      if (dying_.empty() || (!is_hurried && !pays_to_free())) return;
      // A snapshot that stopped halfway would have taken the blocks of the deletions that could make it smaller.
      if (!blocks_.has_blocks_for_snapshot(snapshot_bytes_)) return;
      if (is_hurried) is_hurried_ = false;
      snapshot_ = StateSnapshot(dying_);
      freeing_ = Freeing::kFound;
      [[fallthrough]];
    }
    case Freeing::kFound: {
      const auto appended = snapshot_.append_piece(shard_.state, shard_.geometry, shard_.control);
      if (appended.has_error()) return;  // there is no room for it: another time
      step_position_ = *appended;
      if (snapshot_.is_complete()) freeing_ = Freeing::kSnapshot;
      break;
    }
    case Freeing::kSnapshot:
      // Freeing a file changes every partition, and a checkpoint that is being encoded would copy them all at once.
      if (shard_.state.before_change) return;
      for (const LogPosition file : dying_) {
        EntryHeader header;
        header.type = EntryType::kFileFreed;
        header.base = Offset{file.value};
        const auto appended = shard_.control.append(header);
        if (appended.has_error()) return;
        shard_.files.note_freed(file);
        step_position_ = *appended;
      }
      freeing_ = Freeing::kFreed;
      break;
    case Freeing::kFreed:
      freeing_ = Freeing::kCheckpoint;
      break;
    case Freeing::kCheckpoint:
      if (checkpointed < step_position_) return;
      freed_.insert(freed_.end(), dying_.begin(), dying_.end());
      dying_.clear();
      disk_bytes_.clear();
      freeing_ = Freeing::kNone;
      break;
  }
}

std::set<LogPosition> DeadFiles::find_new() const {
  const LogGeometry& geometry = shard_.geometry;
  const LogPosition synced = shard_.progress.synced();
  const LogPosition active = geometry.file_of(shard_.tail.end());
  std::set<LogPosition> dead;
  for (const LogPosition file : shard_.state.files())
    if (file < active && geometry.next_file(file) <= synced && shard_.state.living_in(file).slices == 0 &&
        !std::ranges::binary_search(dying_, file))
      dead.insert(dead.end(), file);
  for (const auto& [id, partition] : shard_.state.partitions()) {
    if (dead.empty()) break;
    const PartitionSlices& slices = partition.slices;
    const auto living = slices.living(partition.start.shown(synced));
    // Walking the shorter list avoids visiting every slice of the shard.
    if (living.size() <= dead.size()) {
      for (const Slice& slice : living) dead.erase(slice.file);
    } else {
      std::erase_if(dead, [&](LogPosition file) { return file >= living.front().file && slices.in(file); });
    }
  }
  return dead;
}

std::unique_ptr<StoreChore> DeadFiles::measure_chore() {
  if (freeing_ != Freeing::kNone || disk_bytes_.size() == dying_.size()) return nullptr;
  const auto sizes = std::make_shared<std::map<LogPosition, std::int64_t>>();
  for (const LogPosition file : dying_)
    if (!disk_bytes_.contains(file) && sizes->size() < kFilesMeasuredAtOnceMax) sizes->emplace(file, 0);
  auto chore =
      std::make_unique<FunctionChore>([&files = shard_.files, geometry = shard_.geometry, sizes] -> Result<void> {
        for (auto& each : *sizes) {
          TRY(each.second, measure_closed_file(files, geometry, each.first));
        }
        return protocol::ok();
      });
  chore->then([this, sizes](bool disk_full) {
    if (disk_full) return;
    disk_bytes_.merge(*sizes);
    step(LogPosition{0});  // the first step needs no checkpoint
  });
  return chore;
}

std::unique_ptr<StoreChore> DeadFiles::next_chore(LogPosition checkpointed, bool disk_is_full) {
  if (freed_.empty() || checkpointed < freed_before_ || (was_removal_refused_ && disk_is_full)) return measure_chore();
  const LogPosition file = freed_.front();  // one at a time: another chore may be due before the next
  freed_.erase(freed_.begin());
  const bool may_pool = !disk_is_full && !was_removal_refused_ && blocks_.wants_pooled_file();
  auto chore = std::make_unique<FreeSpace>([&files = shard_.files, file, may_pool, bytes = blocks_.file_bytes()] {
    return remove_freed_file(files, file, may_pool ? std::optional(bytes) : std::nullopt);
  });
  chore->then([this, file](bool disk_full) {
    was_removal_refused_ = disk_full;
    if (disk_full) freed_.push_back(file);
  });
  return chore;
}

}  // namespace braid::storage
