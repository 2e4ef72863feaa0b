#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "storage/env/file_system.h"
#include "storage/files/file_drops.h"
#include "storage/log_store.h"
#include "storage/relocation/span.h"
#include "storage/space/spare_file.h"

namespace braid::storage {

class CommitLogStore;
class DeadEntries;
class PartitionStore;
class SpanIndex;
class Segment;
struct OpenedStore;

/// A CommitLog file.
struct SharedFile {
  LogPosition position = {};
  std::int64_t bytes = 0;
  std::int64_t created_ms = 0;
  bool active = false;
  /// The spans in it that reach the layout's own log start, and their whole size with entry headers.
  struct Living {
    std::int64_t spans = 0;
    std::int64_t bytes = 0;
  };
  Living living = {};
  std::int64_t hole_bytes = 0;  // the part of `bytes` that takes no disk space, where the file system tells

  std::int64_t disk_bytes() const { return bytes - hole_bytes; }
};

/// How a storage layout uses the disk: what cleaning needs beyond LogStore. Called on the lane.
class LayoutSpace {
 public:
  virtual ~LayoutSpace() = default;
  virtual LogStore& store() const = 0;
  /// The shard's directory.
  virtual FileSystem& file_system() const = 0;
  virtual bool contains(PartitionId partition) const = 0;
  /// The files that hold live records of the partition, whole: the first span may begin below the log start.
  virtual std::vector<Span> spans(PartitionId partition) const = 0;
  /// The same, merged outside the listed files. Those that end at or below `from` may be left out.
  virtual std::vector<Span> spans_from(PartitionId partition, Offset /*from*/, const ListedFiles& /*listed*/) const {
    return spans(partition);
  }
  /// The part of the partition's size in store() that lies below the cut. It includes whole files until the store has
  /// been trimmed to the cut. Does not allocate.
  virtual std::int64_t bytes_below(PartitionId partition, const Cut& cut) const = 0;
  /// For the live part of one of spans(). Null if the partition no longer has its first offset.
  virtual std::unique_ptr<SpanIndex> index_of(PartitionId partition, const Span& span) const = 0;
  /// The greatest timestamp of the batch that holds the offset in a shared file, if it is known without a read.
  virtual std::optional<std::int64_t> cached_timestamp(PartitionId /*partition*/, Offset /*offset*/) const {
    return std::nullopt;
  }
  /// Makes the partition's kept state durable before anything that is appended later. Fails like LogStore::reserve.
  virtual Result<LogPosition> persist_state(PartitionId partition) = 0;
  /// True if LogStore::trim does that by itself.
  virtual bool trim_persists_state() const = 0;
  /// Any thread. Where the read of this plan failed with corrupt. Waits for the disk.
  virtual std::optional<FilePosition> find_damage(const ReadPlan& plan) const = 0;
  /// Any thread. The first readable offset after `damaged`, if the plan tells. Waits for the disk.
  virtual std::optional<Offset> find_readable(const ReadPlan& /*plan*/, Offset /*damaged*/) const {
    return std::nullopt;
  }
  /// The files that partitions share, oldest first. Only the active file has its size, until load() is called.
  virtual std::vector<SharedFile> shared_files() const { return {}; }
  /// As spans_from(), for the offsets [start, end), which may be below the layout's own log start. Only for shared
  /// files.
  virtual std::vector<Span> shared_spans(PartitionId /*partition*/, Offset /*start*/, Offset /*end*/,
                                         const ListedFiles& /*listed*/) const {
    return {};
  }
  /// Some of the partition's records are in relocated segments.
  virtual void note_relocated(PartitionId /*partition*/) const {}
  /// Any thread. How much of the end of the shared files is also in memory.
  virtual std::int64_t tail_bytes() const { return 0; }
  /// Any thread. Reads the sizes and the creation time of a sealed file from the disk.
  virtual Result<SharedFile> load(const SharedFile& file) const { return file; }
  /// Takes the holes that load() has found out of the store's size.
  virtual void note_holes(const SharedFile& /*file*/) {}
  /// Starts a new shared file soon, so that the active one can be freed.
  virtual void roll() {}
  /// The shared files that hold any of the partition's offsets [begin, end), served or not, oldest first.
  virtual std::vector<LogPosition> files_with(PartitionId /*partition*/, Offset /*begin*/, Offset /*end*/) const {
    return {};
  }
  virtual std::vector<SpareFile> spare_files() const { return {}; }
  /// Deletes the dead files and those that are kept for reuse, soon. Only roll() discards the rest of a reused file.
  virtual void discard_spare_files() {}
  /// The drops from shared files that forget_drops() has not covered. They survive a crash.
  virtual FileDrops drops() const { return {}; }
  virtual void forget_drops(LogPosition /*end*/) {}
  /// Frees the blocks of what has been deleted so far inside the sealed shared files. Null without such files.
  virtual std::shared_ptr<DeadEntries> dead_entries() const { return nullptr; }
  /// The partition's oldest segment, or null if the layout has none for it.
  virtual std::shared_ptr<Segment> first_segment(PartitionId /*partition*/) const { return nullptr; }
  /// The disk space that release_reserve() would make available.
  virtual std::int64_t reserve_bytes() const { return 0; }
  /// Any thread. Producers are refused until the store has been able to restore its reserve.
  virtual Result<void> release_reserve() { return protocol::ok(); }
  /// Any thread. Repeats a write outside the store that has just lacked space, with space from the reserve.
  virtual Result<void> retry_with_reserve(const std::function<Result<void>()>& write) {
    TRY_DO(release_reserve());
    return write();
  }
  /// The free space from which a store that has used its reserve accepts records again, on a disk of this size.
  virtual std::int64_t resuming_bytes(std::int64_t disk_bytes) const = 0;
};

/// The arguments must outlive the result.
std::unique_ptr<LayoutSpace> space_of(CommitLogStore& store);
std::unique_ptr<LayoutSpace> space_of(PartitionStore& store, FileSystem& files);
std::unique_ptr<LayoutSpace> space_of(const OpenedStore& opened, FileSystem& files);

}  // namespace braid::storage
