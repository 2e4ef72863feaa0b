#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/env/hole_puncher.h"
#include "storage/files/file_position.h"
#include "storage/log_store.h"
#include "storage/segment/batch_scanner.h"
#include "storage/segment/file_cache.h"
#include "storage/segment/segment_files.h"
#include "storage/segment/segment_format.h"
#include "storage/segment/sparse_index.h"

namespace braid::storage {

/// The default of index.interval.bytes.
inline constexpr std::int64_t kIndexIntervalBytes = 4096;

/// A batch and its byte position in a .log file.
struct LocatedBatch {
  std::int64_t position = 0;
  BatchSummary batch;
};

enum class SegmentRead : std::uint8_t {
  kStopped,  // at a limit of the request, or before a corrupt batch
  kReachedEnd,
};

struct SegmentRecovery {
  std::int64_t truncated_bytes = 0;
  bool reindexed = false;
  std::string copy_path = {};  // of the truncated bytes, if they were saved
};

/// What Segment::recover does before it truncates.
enum class TrailingBatches : std::uint8_t {
  kDiscard,  // they are known to exist elsewhere
  kSave,     // if the bytes hold a whole batch, they are copied aside first
};

/// Something wrong with a file.
struct FileFinding {
  std::string path;
  std::string text;
};

/// One .log file with its .index and .timeindex, in Kafka's formats. Offsets increase and may have gaps.
///
/// A segment does not record how much of it is durable. Its owner takes info(), calls sync(), stores the info, and
/// passes it to the constructor after a restart. To replace segments, the owner writes new ones under other names,
/// stores the new list, and then removes the old ones.
///
/// One thread at a time may modify a segment, while any threads read or sync it. info() never waits for the disk.
class Segment {
 public:
  /// Refers to existing files without opening them. `stem` is their path without the suffix; see segment_stem().
  Segment(FileCache& cache, const std::string& stem, const SegmentInfo& known);
  /// Creates empty files, replacing any of the same names. The directory must exist.
  static Result<std::shared_ptr<Segment>> create(FileCache& cache, const std::string& stem, Offset base);

  SegmentInfo info() const;
  const std::string& log_path() const { return log_.path(); }
  /// For tools that show the index. Its entries are unverified; reads use locate().
  SparseIndex& offset_index() { return offsets_; }

  /// Appends whole batches at the offsets in their headers, which must not be below info().end. The segment must stay
  /// within kSegmentSpanMax bytes and offsets. After an error nothing was appended and the call may be repeated.
  Result<void> append(std::span<const ByteView> batches, std::int64_t index_interval_bytes = kIndexIntervalBytes);
  /// Adds the maximum timestamp to the time index, where Kafka expects it in a rolled segment.
  void seal();
  /// What info() would be without the batches that end after `end`.
  Result<SegmentInfo> prefix(Offset end);
  /// Shrinks the files to a result of prefix(), or to an earlier info(). May copy the .log file; see shrink_log().
  Result<void> truncate(const SegmentInfo& kept);
  /// Unlinks the files. Later reads fail with stale_read.
  Result<void> remove();
  /// As remove(), for an owner that is about to remove or rename the whole directory.
  void retire();
  /// Any thread. Frees the blocks of the batches below `start`, which must be a durable log start. Runs of them become
  /// gap batches with a payload. Positions do not change, so the segment may be read, appended to or removed meanwhile;
  /// truncate() waits. It is postponed if the file may not be changed now, and fails with stale_read after remove().
  Result<PunchOutcome> punch_below(Offset start, LentBytes lent);

  /// Makes the records durable, and the file names of a new segment. After a failure every later sync fails too.
  Result<void> sync_log();
  /// As sync_log, and also the indexes.
  Result<void> sync();
  /// Whether all index entries are durable. No sync() may be running.
  bool has_synced_indexes() { return offsets_.is_synced() && times_.is_synced(); }
  /// Writes the buffered index entries to their files.
  Result<void> flush();
  /// Sends the records to the disk and waits; see write_back_file(). A failure counts as one of sync_log().
  Result<void> write_back_log();
  /// As write_back_log, and also the indexes.
  Result<void> write_back();

  /// Reconciles the files with info() after a restart; required before appending, not before reading. If `adopted` is
  /// given, valid batches that follow without a gap are kept and passed to it. Any other trailing bytes are truncated,
  /// and incomplete indexes are rebuilt. Fails with corrupt if the log is shorter than info() says.
  Result<SegmentRecovery> recover(const std::function<void(const BatchSummary&)>& adopted = {},
                                  TrailingBatches trailing = TrailingBatches::kDiscard);
  /// Rebuilds both indexes from the log.
  Result<void> reindex();
  /// Checks every batch and index entry. Reports the first problem of each file.
  std::vector<FileFinding> verify();

  /// The first batch that ends after `from` and, if given, reaches `timestamp_min`.
  Result<std::optional<LocatedBatch>> locate(Offset from, std::optional<std::int64_t> timestamp_min = {});
  /// An offset below which all timestamps are earlier. If the index is unusable, that is the base offset.
  Offset seek_time(std::int64_t timestamp);
  /// Visits the headers of the batches that end after `from`, until `visit` returns false. Checks no CRC.
  Result<void> walk(Offset from, const std::function<bool(const BatchSummary&)>& visit);
  /// Where a read that has failed with corrupt met the damage: the position of its first batch, or of an invalid header
  /// before it.
  std::int64_t find_damage(const ReadRequest& request);
  /// Adds verified batches to `out`, up to request.bytes_max in all; the first may be larger.
  Result<SegmentRead> read(const ReadRequest& request, protocol::RecycledBytes& out);
  /// Like read(), but leaves the batches in the page cache. request.bytes_max does not include those already in `out`.
  /// After any problem it returns nullopt, and `out` must be discarded.
  std::optional<SegmentRead> read_mapped(const ReadRequest& request, MappingCache& mappings, ReadBatches& out);

 private:
  /// A batch boundary: all batches before `position` end at or below `offset`.
  struct Cursor {
    Offset offset;
    std::int64_t position = 0;
  };

  Result<std::shared_ptr<File>> open_log();
  void publish(const SegmentInfo& changed);
  void index_batch(SegmentInfo& state, const BatchSummary& batch, std::int64_t interval_bytes);
  void index_timestamp(SegmentInfo& state);
  static void extend(SegmentInfo& state, const BatchSummary& batch);
  static bool follows(const SegmentInfo& state, Offset previous_end, const BatchSummary& batch);
  /// Replaces the kernel's read-ahead on a paced thread, before a read of `bytes` at `position`.
  static void read_ahead_if_paced(File& file, const SegmentInfo& state, std::int64_t position, std::size_t bytes);
  Cursor seek(BatchScanner& scanner, Offset from);
  /// As locate(). `position` is the last one that was examined.
  Result<std::optional<LocatedBatch>> search(Offset from, std::optional<std::int64_t> timestamp_min,
                                             std::int64_t& position);

  SegmentFiles files_;
  const Offset base_;
  CachedFile log_;
  SparseIndex offsets_;
  SparseIndex times_;
  std::atomic<std::uint64_t> version_{0};  // counts modifications

  mutable std::mutex mutex_;  // never held during a system call
  SegmentInfo info_;
  Cursor last_read_;  // a sequential reader continues here without an index lookup
  std::uint64_t truncations_ = 0;
  std::int64_t mapped_end_ = 0;   // read_mapped() has returned no bytes from here on
  std::int64_t inherited_bytes_;  // an earlier process may have sent these; used by the modifying thread

  std::mutex punch_mutex_;  // a truncation may copy the file, and must not copy half of a placeholder
  std::mutex sync_mutex_;   // the kernel reports a writeback error to only one of several concurrent fsyncs
  std::uint64_t synced_version_ = 0;
  bool names_synced_ = true;
  bool sync_failed_ = false;
};

/// Segments in offset order that do not overlap.
using SegmentList = std::vector<std::shared_ptr<Segment>>;

/// Reads whole batches, starting with the first that ends after request.from. Fails only if that batch is unreadable; a
/// later problem ends the read. With `mappings` it tries map_segments() first. Any thread.
Result<ReadBatches> read_segments(std::span<const std::shared_ptr<Segment>> segments, const ReadRequest& request,
                                  MappingCache* mappings = nullptr);
/// Like read_segments(), but the batches point into mappings of the files. Returns nullopt if the read is too small for
/// that or meets any problem; a copying read then serves it, or finds the error. Any thread.
std::optional<ReadBatches> map_segments(std::span<const std::shared_ptr<Segment>> segments, const ReadRequest& request,
                                        MappingCache& mappings);
/// The file and position at which read_segments() failed with corrupt. Waits for the disk.
std::optional<FilePosition> find_damage_in(std::span<const std::shared_ptr<Segment>> segments,
                                           const ReadRequest& request);

}  // namespace braid::storage
