#include "storage/commitlog/recovery/recovery.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "storage/commitlog/format/superblock.h"
#include "storage/commitlog/read/log_scan.h"
#include "storage/commitlog/recovery/torn_tail.h"
#include "storage/commitlog/state/slice_map.h"
#include "storage/env/aligned_buffer.h"
#include "storage/env/file_system.h"
#include "storage/env/mapping_registry.h"
#include "storage/env/resource_shortage.h"
#include "storage/errors.h"
#include "storage/files/file_drops.h"
#include "storage/segment/set_aside.h"

namespace braid::storage {
namespace {

using protocol::Bytes;
using Kind = RecoveryFinding::Kind;

constexpr std::int64_t kRewrittenAtOnceMax = 1024 * kBlockBytes;
/// Beyond the reach of a torn tail, this much of each file is searched for entries. A recycled file has 1 GiB of none.
constexpr std::int64_t kStraySearchBytes = std::int64_t{16} << 20;

bool holds_whole_entry(LogScan& scan, LogPosition from, LogPosition to) {
  while (const auto found = scan.next(from, to)) {
    if (found->verdict == LogScan::Verdict::kEntry) return true;
    from.value = found->header.position.value + kEntryAlignmentBytes;
  }
  return false;
}

/// `bytes` begin at an aligned address, as a block in a scan does. Only a partial last block is copied.
Result<void> write_padded(File& file, std::uint64_t at, ByteView bytes) {
  const std::size_t partial = bytes.size() % kBlockBytes;
  if (partial == 0) return file.write(at, bytes);
  TRY(AlignedBuffer last, AlignedBuffer::allocate(kBlockBytes));
  std::ranges::copy(bytes.last(partial), last.bytes().begin());
  const std::array<ByteView, 2> pieces{bytes.first(bytes.size() - partial), last.bytes()};
  return file.write(at, std::span(pieces).last(pieces.front().empty() ? 1 : 2));
}

std::string cut_path(LogPosition end) {
  char name[40];
  std::snprintf(name, sizeof name, "cut/%020lld", static_cast<long long>(end.value));
  return name;
}

/// One recovery, step by step; the order of the steps is what makes it repeatable.
class Recovery {
 public:
  Recovery(FileSystem& files, const RecoveryOptions& options)
      : files_(files), options_(options), geometry_{options.identity.file_bytes} {}

  Result<RecoveredShard> run() {
    TRY_DO(drop_pool());
    TRY(existing_, find_log_files(files_, geometry_));
    TRY_DO(check_superblocks());
    TRY(ShardReading reading, read_shard(files_, options_, existing_, report_));
    reading_.emplace(std::move(reading));
    end_ = reading_->end;
    synced_ = reading_->synced;
    TRY_DO(go_on_above_synced());
    leave_unreadable_block();
    TRY_DO(keep_cut_aside());
    TRY_DO(move_stray_files_aside());
    TRY_DO(revoke_behind_end());
    TRY_DO(write_again());
    TRY_DO(drop_behind_end());
    TRY_DO(remove_orphaned_slice_maps(files_, reading_->state));
    TRY_DO(restore_drops());
    return finish();
  }

 private:
  Result<void> drop_pool();
  Result<void> check_superblocks();
  Result<void> go_on_above_synced();
  void leave_unreadable_block();
  Result<void> keep_cut_aside();
  Result<void> move_stray_files_aside();
  Result<void> revoke_behind_end();
  Result<void> write_again();
  Result<void> drop_behind_end();
  Result<void> restore_drops();
  Result<RecoveredShard> finish();
  LogScan make_scan() const { return {files_, geometry_, options_.identity.seed, existing_}; }
  LogPosition torn_tail_limit() const { return LogPosition{end_.value + 2 * options_.identity.unsynced_bytes_max}; }
  bool has_stray_entries(LogScan& scan, LogPosition file) const;
  Result<void> copy_aside(LogScan& scan, LogPosition torn_end, File& aside) const;

  FileSystem& files_;
  const RecoveryOptions& options_;
  const LogGeometry geometry_;
  std::set<LogPosition> existing_;
  std::optional<ShardReading> reading_;
  LogPosition end_;
  LogPosition synced_;
  RecoveryReport report_;
};

/// Freed files that were to be used again: which of them were on their way nobody knows any more.
Result<void> Recovery::drop_pool() {
  TRY(const std::vector<DirectoryEntry> entries, files_.list("commitlog"));
  for (const DirectoryEntry& entry : entries)
    if (entry.kind == FileKind::kFile && is_pooled_file(entry.name))
      TRY_DO(files_.remove_file("commitlog/" + entry.name));
  return protocol::ok();
}

Result<void> Recovery::check_superblocks() {
  const Identity& identity = options_.identity;
  for (const LogPosition file : existing_) {
    const std::string path = log_file_path(file);
    TRY(const std::unique_ptr<File> opened, files_.open(path, {.mode = OpenMode::kWrite}));
    Bytes block(kSuperblockBytes);
    const auto read = opened->read(0, block);
    const Superblock expected{identity.store, file, identity.file_bytes};
    const ByteView found = ByteView(block).first(read.has_value() ? *read : 0);
    switch (judge_superblock(found, identity.seed, expected)) {
      case SuperblockState::kOurs:
        break;
      case SuperblockState::kForeign:
        return make_error_code(StorageErrc::foreign);
      case SuperblockState::kDamaged:
        report_.add({Kind::kBadSuperblock, path, file, kSuperblockBytes});
        // On a full disk the repair is left to the next start.
        if (const auto wrote = opened->write(0, encode(expected, identity.seed)); !is_disk_full(wrote)) TRY_DO(wrote);
        TRY_DO(opened->sync());
        break;
    }
  }
  return protocol::ok();
}

/// Positions are never used twice: where synced bytes are lost, the log goes on in a file of its own.
Result<void> Recovery::go_on_above_synced() {
  if (end_ >= synced_) return protocol::ok();
  report_.add({Kind::kLostEnd, log_file_path(geometry_.file_of(end_)), end_, synced_.value - end_.value});
  end_ = geometry_.next_file(synced_);
  return protocol::ok();
}

/// Whoever goes on within a block writes all of it anew: where its begin can't be read, the log goes on in the next
/// file.
void Recovery::leave_unreadable_block() {
  const LogPosition block{round_down(end_.value, kBlockBytes)};
  const std::int64_t used_bytes = end_.value - block.value;
  LogScan scan = make_scan();
  if (static_cast<std::int64_t>(scan.bytes(block, static_cast<std::size_t>(used_bytes)).size()) == used_bytes) return;
  report_.add({Kind::kBadEntry, log_file_path(geometry_.file_of(end_)), block, used_bytes});
  end_ = geometry_.next_file(end_);
}

/// The copy is also the memory that there was a cut, should this recovery be killed after dropping what it copied.
Result<void> Recovery::keep_cut_aside() {
  LogScan scan = make_scan();
  scan.skip_headerless(reading_->headerless);
  const LogPosition last = geometry_.file_of(end_);
  const bool has_strays = last < end_ && has_stray_entries(scan, last);
  TornTail torn = find_torn_tail(scan, end_, has_strays ? geometry_.next_file(last) : torn_tail_limit());
  if (torn.end && is_torn_start(scan, end_, *torn.end, reading_->state.incarnation() + 1)) torn.end.reset();
  const auto kept = files_.open(cut_path(end_), {.mode = OpenMode::kRead});
  report_.was_cut = torn.end.has_value() || torn.may_be_unseen || kept.has_value();
  if (!torn.end && !torn.may_be_unseen) return protocol::ok();
  // A copy that is there may be half of one, and not durable: what is behind the end is still all there.
  TRY(const std::unique_ptr<File> aside, files_.open(cut_path(end_), {.mode = OpenMode::kCreate}));
  if (torn.end) {
    report_.add({Kind::kTornTail, log_file_path(geometry_.file_of(end_)), end_, torn.end->value - end_.value});
    TRY_DO(copy_aside(scan, *torn.end, *aside));
  }
  TRY_DO(aside->sync());
  return files_.sync_directory("cut");
}

/// Entries where no torn tail can be: after a long damaged stretch, or in a file from another copy of the directory.
bool Recovery::has_stray_entries(LogScan& scan, LogPosition file) const {
  const LogPosition from = std::max(file, LogPosition{round_down(torn_tail_limit().value, kEntryAlignmentBytes)});
  return holds_whole_entry(scan, from,
                           std::min(geometry_.next_file(file), LogPosition{from.value + kStraySearchBytes}));
}

Result<void> Recovery::move_stray_files_aside() {
  LogScan scan = make_scan();
  for (const LogPosition file : scan.existing()) {
    if (file < end_ || !has_stray_entries(scan, file)) continue;
    TRY(const std::string moved, move_aside(files_, log_file_path(file)));
    report_.add({Kind::kTornTail, moved, file, geometry_.file_bytes});
    report_.was_cut = true;
    existing_.erase(file);
  }
  return protocol::ok();
}

Result<void> Recovery::copy_aside(LogScan& scan, LogPosition torn_end, File& aside) const {
  std::uint64_t at = 0;
  for (LogPosition from = end_; from < torn_end;) {
    const auto left = std::min(geometry_.next_file(from), torn_end).value - from.value;
    const ByteView piece = scan.bytes(from, static_cast<std::size_t>(std::min(left, kBlockBytes)));
    const std::size_t piece_bytes = piece.size();
    if (const auto wrote = piece.empty() ? protocol::ok() : aside.write(at, piece); wrote.has_error()) {
      // A full disk keeps a broker from starting only if a whole entry would be lost.
      return holds_whole_entry(scan, end_, torn_end) ? wrote : protocol::ok();
    }
    at += piece_bytes;
    from =
        piece_bytes == 0 ? geometry_.next_file(from) : LogPosition{from.value + static_cast<std::int64_t>(piece_bytes)};
  }
  return protocol::ok();
}

/// An earlier store may have served entries that the disk then lost, and other partitions' entries will take their
/// place. Its unsent responses lose them. A socket keeps its pages: write_again() detaches the last block, and the
/// truncation drops later folios unchanged, except for one that spans the cut.
Result<void> Recovery::revoke_behind_end() {
  const LogPosition last = geometry_.file_of(end_);
  if (last == end_ || !existing_.contains(last)) return protocol::ok();
  const std::string path = log_file_path(last);
  const std::int64_t place = geometry_.place_in_file(end_);
  TRY(const std::unique_ptr<File> opened, files_.open(path, {.mode = OpenMode::kRead}));
  TRY_DO(MappingRegistry::shared().revoke(*opened, static_cast<std::uint64_t>(place)));
  const auto cut = static_cast<std::uint64_t>(round_up(place, kBlockBytes));
  // A full disk or a bad block behind the end must not prevent the start. The socket's peer would then see zeros.
  if (is_page_cached(*opened, cut)) static_cast<void>(detach_page(files_, path, cut).has_value());
  return protocol::ok();
}

/// Above S the page cache may show what the disk does not hold.
Result<void> Recovery::write_again() {
  LogScan scan = make_scan();
  for (LogPosition from{round_down(std::min(synced_, end_).value, kBlockBytes)}; from < end_;) {
    const LogPosition file = geometry_.file_of(from);
    const LogPosition to = std::min(geometry_.next_file(from), end_);
    if (!existing_.contains(file)) {
      from = to;
      continue;
    }
    TRY(const std::unique_ptr<File> opened,
        files_.open(log_file_path(file), {.mode = OpenMode::kWrite, .direct = true}));
    while (from < to) {
      const std::int64_t count = std::min(kRewrittenAtOnceMax, to.value - from.value);
      const ByteView bytes = scan.bytes(from, static_cast<std::size_t>(count));
      // What can't be read is damage that was reported: it is not made worse.
      if (static_cast<std::int64_t>(bytes.size()) == count) {
        const auto wrote = write_padded(*opened, static_cast<std::uint64_t>(geometry_.place_in_file(from)), bytes);
        // Bytes that were read with direct I/O are on the device, so the fsync alone makes them durable.
        const bool is_optional = opened->direct() || synced_ >= end_;
        if (!is_disk_full(wrote) || !is_optional) TRY_DO(wrote);
      }
      from.value += count;
    }
    TRY_DO(opened->sync());
  }
  return protocol::ok();
}

/// Blocks behind the end are prepared anew: so nothing stale is there, and their space is sure.
Result<void> Recovery::drop_behind_end() {
  bool removed = false;
  for (auto file = existing_.rbegin(); file != existing_.rend() && *file >= end_; ++file) {
    TRY_DO(files_.remove_file(log_file_path(*file)));
    removed = true;
  }
  std::erase_if(existing_, [&](LogPosition file) { return file >= end_; });
  if (removed) TRY_DO(files_.sync_directory("commitlog"));
  const LogPosition last = geometry_.file_of(end_);
  if (!existing_.contains(last)) return protocol::ok();
  TRY(const std::unique_ptr<File> opened, files_.open(log_file_path(last), {.mode = OpenMode::kWrite}));
  TRY_DO(opened->truncate(static_cast<std::uint64_t>(round_up(geometry_.place_in_file(end_), kBlockBytes))));
  return opened->sync();
}

/// Adds the drops that a checkpoint covers to those of the replay. Only deadlines depend on them.
Result<void> Recovery::restore_drops() {
  const Result<FileDrops> stored = load_file_drops(files_);
  if (stored.has_error()) {
    if (is_resource_shortage(stored.error())) return stored.error();
    report_.add({Kind::kBadCheckpoint, std::string(kFileDropsPath), {}, 0});
    return remove_tree(files_, std::string(kFileDropsPath));
  }
  ShardState& state = reading_->state;
  for (const auto& [key, entry_end] : *stored) {
    if ((entry_end > end_ && key.second != kUnknownTopics) || !state.files().contains(key.first)) continue;
    LogPosition& latest = state.drops()[key];
    latest = std::max(latest, entry_end);
  }
  return protocol::ok();
}

Result<RecoveredShard> Recovery::finish() {
  LogScan scan = make_scan();
  const LogPosition block{round_down(end_.value, kBlockBytes)};
  const ByteView last = scan.bytes(block, static_cast<std::size_t>(end_.value - block.value));
  if (static_cast<std::int64_t>(last.size()) != end_.value - block.value) return file_error(EIO);
  std::vector<LogPosition> freed;
  for (const LogPosition file : existing_) {
    // A checkpoint names every file below it that was not freed; behind it the entries say so.
    const bool unnamed = file < geometry_.file_of(report_.scanned_from) && !reading_->state.files().contains(file);
    if (unnamed || reading_->state.freed().contains(file)) freed.push_back(file);
  }
  report_.end = end_;
  report_.synced = synced_;
  return RecoveredShard{.state = std::move(reading_->state),
                        .end = end_,
                        .last_block = {last.begin(), last.end()},
                        .freed = std::move(freed),
                        .checkpoint_sequence = reading_->checkpoint_sequence,
                        .checkpoint_slot = reading_->checkpoint_slot,
                        .checkpoint_positions = reading_->checkpoint_positions,
                        .unchecked_slot = reading_->unchecked_slot,
                        .unchecked_queues = {},
                        .report = std::move(report_)};
}

}  // namespace

Result<RecoveredShard> recover(FileSystem& files, const RecoveryOptions& options) {
  return Recovery(files, options).run();
}

Result<void> forget_unseen_cut(FileSystem& files, LogPosition end) {
  const std::string path = cut_path(end);
  {
    const auto kept = files.open(path, {.mode = OpenMode::kRead});
    if (kept.has_error()) return is_missing(kept.error()) ? protocol::ok() : Result<void>(kept.error());
    TRY(const std::uint64_t size, (*kept)->size());
    if (size > 0) return protocol::ok();
  }
  return files.remove_file(path);
}

}  // namespace braid::storage
