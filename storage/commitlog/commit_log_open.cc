// Opening a CommitLogStore.
#include <algorithm>
#include <boost/system/errc.hpp>
#include <cstddef>
#include <limits>
#include <string>
#include <utility>

#include "storage/commitlog/commit_log_store.h"
#include "storage/commitlog/recovery/queue_check.h"
#include "storage/errors.h"
#include "storage/files/store_lock.h"
#include "storage/space/volume_sizes.h"

namespace braid::storage {
namespace {

Result<void> make_directories(FileSystem& files) {
  for (const char* const name : {"commitlog", "consumequeue", "checkpoint", "cut"}) {
    const auto done = files.make_directory(name);
    if (done.has_error() && done.error() != boost::system::errc::file_exists) return done;
  }
  return protocol::ok();
}

/// The entries of a directory that may be missing or a mount point.
Result<std::size_t> count_entries(FileSystem& files, const char* directory) {
  auto entries = files.list(directory);
  if (entries.has_error() && is_missing(entries.error())) return std::size_t{0};
  if (entries.has_error()) return entries.error();
  std::erase_if(*entries, [](const DirectoryEntry& entry) { return entry.name == "lost+found"; });
  return entries->size();
}

/// Fails if the log is gone although other files prove that there was one. Starting empty would hide the loss.
Result<void> check_log_exists(FileSystem& files) {
  const auto log = files.list("commitlog");
  if (log.has_error() && !is_missing(log.error())) return log.error();
  const auto is_log_file = [](const DirectoryEntry& entry) {
    return entry.kind == FileKind::kFile && log_file_position(entry.name);
  };
  if (log.has_value() && std::ranges::any_of(*log, is_log_file)) return protocol::ok();
  TRY(const std::size_t checkpoints, count_entries(files, "checkpoint"));
  TRY(const std::size_t topics, count_entries(files, "consumequeue"));
  const auto proves_log = [](const std::optional<StoredIdentity>& slot) {
    return slot && (slot->identity.has_log || slot->identity.version == 1);  // version 1 has no such flag
  };
  const auto slots = read_identity(files);  // settle_identity() reports its errors
  const bool had_log = checkpoints + topics > 0 || (slots.has_value() && std::ranges::any_of(*slots, proves_log));
  return had_log ? make_error_code(StorageErrc::no_log) : protocol::ok();
}

std::int64_t unsynced_bound(const CommitLogOptions& options) {
  return options.tail_bytes + options.bounds.bytes +
         std::min(kReservedBytesMax, std::max(options.new_store.file_bytes, options.tail_bytes));
}

/// The store's identity: as it is there, or a new one where nothing is; its bound covers what the options allow.
/// The writer stores a changed version or bound before its first write.
Result<Identity> settle_identity(FileSystem& files, const CommitLogOptions& options, RecoveryReport& report) {
  auto loaded = load_identity(files);
  const bool lost = loaded.has_error() && loaded.error() == make_error_code(StorageErrc::no_identity);
  if (loaded.has_error() && !lost) return loaded.error();
  TRY(const std::size_t log_files, count_entries(files, "commitlog"));
  if (lost || !loaded->has_value()) {
    // While it was made for the first time nothing else existed yet.
    if (log_files > 0) return make_error_code(StorageErrc::no_identity);
    Identity made = options.new_store;
    made.version = kFormatVersion;
    made.has_log = false;
    made.unsynced_bytes_max = unsynced_bound(options);
    TRY_DO(store_identity(files, made, 1));
    return made;
  }
  const StoredIdentity& found = **loaded;
  if (found.repaired) report.add({RecoveryFinding::Kind::kBadIdentitySlot, "identity", {}, 0});
  Identity identity = found.identity;
  CommitLogOptions as_is = options;
  as_is.new_store.file_bytes = identity.file_bytes;
  identity.unsynced_bytes_max = std::max(identity.unsynced_bytes_max, unsynced_bound(as_is));
  identity.version = std::max(identity.version, kFormatVersion);
  return identity;
}

/// Of the oldest `checked_max` queues that have files those that don't hold what they should. The others are left to
/// maintenance: they may be ten thousand.
std::vector<PartitionId> damaged_queues(RecoveredShard& shard, ConsumeQueueFiles& queues, std::size_t checked_max) {
  std::vector<PartitionId> damaged;
  std::size_t checked = 0;
  for (const auto& [id, partition] : shard.state.partitions()) {
    if (partition.queue.written_end() <= partition.queue.begin()) continue;
    if (++checked > checked_max) {
      shard.unchecked_queues.push_back(id);
    } else if (!stands(queues, {id, partition.identity, partition.queue.begin(), partition.queue.written_end()})) {
      damaged.push_back(id);
    }
  }
  return damaged;
}

/// Updates the files beside the log once its incarnation entry is durable.
Result<void> note_log_started(FileSystem& files, Identity identity, LogPosition recovered_end) {
  if (!std::exchange(identity.has_log, true)) {
    if (const auto updated = update_identity(files, identity); !is_disk_full(updated)) TRY_DO(updated);
  }
  return forget_unseen_cut(files, recovered_end);
}

}  // namespace

Result<std::unique_ptr<CommitLogStore>> CommitLogStore::open(FileSystem& files, CommitLogOptions options,
                                                             protocol::WallTime now) {
  auto store = try_open(files, options, now);
  if (store.has_value() || (!is_disk_full(store) && store.error() != make_error_code(StorageErrc::disk_full)))
    return store;
  TRY_DO(SpaceReserve(files).release());
  return try_open(files, options, now);
}

Result<std::unique_ptr<CommitLogStore>> CommitLogStore::try_open(FileSystem& files, CommitLogOptions options,
                                                                 protocol::WallTime now) {
  TRY(std::unique_ptr<FileLock> lock, lock_store(files));
  TRY_DO(check_log_exists(files));
  TRY_DO(make_directories(files));
  RecoveryReport report;
  TRY(const Identity identity, settle_identity(files, options, report));
  // Also what an earlier open made: it may have been killed before it synced the names.
  TRY_DO(files.sync_directory(""));
  RecoveryOptions recovery{.identity = identity, .from_log_only = options.from_log_only};
  TRY(RecoveredShard recovered, recover(files, recovery));
  // What is appended now would pass for older than what is there: after four thousand million opens, or in a forged
  // log.
  if (recovered.state.incarnation() == std::numeric_limits<std::uint32_t>::max())
    return make_error_code(StorageErrc::corrupt);
  OpenFiles queue_files(files, kOpenQueueFilesMax);
  ConsumeQueueFiles queues(files, queue_files, "consumequeue");
  const std::vector<PartitionId> damaged = damaged_queues(recovered, queues, options.queues_checked_at_open);
  for (const RecoveryFinding& finding : report.findings) recovered.report.add(finding);
  // What is kept back must leave room in a small file.
  options.essential_bytes = std::min(options.essential_bytes, identity.file_bytes / 4);
  TRY(const DiskSpace space, files.space());
  options.queue_round_bytes =
      std::min(options.queue_round_bytes, static_cast<std::size_t>(VolumeSizes(space).queue_round_bytes_max()));
  if (space.total_bytes > 0)
    options.queue_copy_files_max =
        std::min<std::uint64_t>(options.queue_copy_files_max, space.total_bytes / kVolumeBytesPerQueueCopy);
  std::unique_ptr<CommitLogStore> store(new CommitLogStore(files, options, identity, std::move(lock), recovered));
  TRY_DO(store->shard_.tail.start(recovered.report.end, recovered.last_block));
  TRY_DO(store->background_.start(now));
  if (!store->shard_.progress.waits_for_space()) TRY_DO(note_log_started(files, identity, recovered.report.end));
  TRY_DO(store->background_.queue_repair().rebuild_now(damaged));
  return store;
}

}  // namespace braid::storage
