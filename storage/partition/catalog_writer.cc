#include "storage/partition/catalog_writer.h"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <utility>

#include "protocol/base/check.h"
#include "storage/env/file_syncs.h"
#include "storage/env/io_scheduler.h"
#include "storage/partition/limits.h"
#include "storage/partition/partition_directory.h"

namespace braid::storage {
namespace {

/// Recovery rebuilds the indexes of a segment if one is shorter than the catalog says. An index that is not fsynced can
/// have the right length and the wrong content after a power loss, so its entry gets a length that no file has.
void mark_unsynced_indexes(CatalogEntry& entry, const SegmentList& segments) {
  protocol::check(entry.segments.size() <= segments.size(), "a partition only gains segments during its commit");
  for (std::size_t i = 0; i < entry.segments.size(); ++i)
    if (!segments[i]->has_synced_indexes()) entry.segments[i].offset_entries = INT32_MAX;
}

}  // namespace

Result<void> CatalogWriter::apply(std::span<const PartitionChange> changes, bool create_files) {
  const std::lock_guard commit_lock(commit_mutex_);
  applying_ = true;
  for (const PartitionChange& change : changes)
    if (change.kind == PartitionChange::Kind::kReset) TRY_DO(delete_obsolete_in(change.log->directory()));
  TRY_DO(pool_.run(changes.size(), [&](std::size_t i) { return prepare(changes[i], create_files); }));
  TRY_DO(sync_new_directories(changes));
  Logs logs;
  logs.reserve(changes.size());
  for (const PartitionChange& change : changes) logs.push_back(change.log);
  TRY_DO(commit(logs));
  for (const PartitionChange& change : changes) TRY_DO(complete(change));
  if (std::ranges::count(changes, PartitionChange::Kind::kRemove, &PartitionChange::kind) > 0)
    TRY_DO(files_.sync_directory(""));
  applying_ = false;
  return catalog_.compact();
}

Result<void> CatalogWriter::prepare(const PartitionChange& change, bool create_files) {
  PartitionLog& log = *change.log;
  switch (change.kind) {
    case PartitionChange::Kind::kCreate:
      return create_files ? log.create_files() : protocol::ok();
    case PartitionChange::Kind::kTruncate:
      TRY_DO(log.begin_truncation(change.offset));
      log.start_epoch(change.epoch, change.offset);
      break;
    case PartitionChange::Kind::kReset:
      log.reset(change.offset);
      log.start_epoch(change.epoch, change.offset);
      break;
    case PartitionChange::Kind::kRemove:
      log.mark_removed();
      break;
    case PartitionChange::Kind::kStartEpoch:
      log.start_epoch(change.epoch, change.offset);
      break;
    case PartitionChange::Kind::kTrim:
      log.trim(change.offset);
      break;
    case PartitionChange::Kind::kCommit:  // of the partition as it is
      break;
  }
  return protocol::ok();
}

/// Does what PartitionLog::sync_directory() does, but with one commit of the journal for all new partitions.
Result<void> CatalogWriter::sync_new_directories(std::span<const PartitionChange> changes) {
  std::vector<std::string> paths;
  for (const PartitionChange& change : changes)
    if (change.kind == PartitionChange::Kind::kCreate && !change.log->segments()->empty())
      paths.push_back(change.log->directory() + kPartitionMetadataName);
  if (paths.empty()) return protocol::ok();
  TRY_DO(pool_.run(paths.size(), [&](std::size_t i) { return write_back_file(files_, paths[i]); }));
  TRY_DO(pool_.run(paths.size(), [&](std::size_t i) { return sync_files(files_, {paths[i]}); }));
  return files_.sync_directory("");
}

Result<void> CatalogWriter::complete(const PartitionChange& change) {
  if (change.kind == PartitionChange::Kind::kCreate) return protocol::ok();
  if (change.kind == PartitionChange::Kind::kRemove) return retire_directory(change.log);
  if (change.kind == PartitionChange::Kind::kTruncate) TRY_DO(change.log->finish_truncation());
  for (auto& segment : change.log->take_dropped()) {
    const std::lock_guard lock(mutex_);
    obsolete_.push_back({change.log->directory(), std::move(segment)});
  }
  return change.log->write_epochs();
}

/// After a reset, new segments may get the names of trimmed ones, and recovery must not adopt those.
Result<void> CatalogWriter::delete_obsolete_in(const std::string& directory) {
  for (const Obsolete& each : obsolete_)
    if (each.directory == directory) TRY_DO(each.segment->remove());
  const Result<void> synced = files_.sync_directory(directory);
  if (synced.has_error() && !is_missing(synced.error())) return synced;
  const std::lock_guard lock(mutex_);
  obsolete_.remove_if([&](const Obsolete& each) { return each.directory == directory; });
  return protocol::ok();
}

/// Frees the directory's name at once and leaves the slow deletion to maintenance.
Result<void> CatalogWriter::retire_directory(const std::shared_ptr<PartitionLog>& log) {
  for (const std::shared_ptr<Segment>& segment : log->take_dropped()) segment->retire();
  for (const Obsolete& each : obsolete_)
    if (each.directory == log->directory()) each.segment->retire();
  const std::string name = std::to_string(++retired_).append(kDeletedSuffix);
  const Result<void> renamed = files_.rename(log->directory(), name);
  if (renamed.has_error() && !is_missing(renamed.error()) && !is_disk_full(renamed)) return renamed.error();
  if (is_disk_full(renamed)) TRY_DO(remove_tree(files_, log->directory()));
  const std::lock_guard lock(mutex_);
  changed_.erase(log);
  obsolete_.remove_if([&](const Obsolete& each) { return each.directory == log->directory(); });
  retired_directories_.push_back(name);
  return protocol::ok();
}

Result<void> CatalogWriter::commit(const Logs& logs) {
  std::vector<CatalogEntry> entries;
  entries.reserve(logs.size());
  SegmentList segments;
  for (const auto& log : logs) {
    entries.push_back(log->snapshot());
    const std::shared_ptr<const SegmentList> list = log->segments();
    segments.insert(segments.end(), list->begin(), list->end());
  }
  // Indexes must not take the space that deletions need.
  constexpr std::int64_t kIndexBlocksBytes = 2 * 4096;
  const auto has_space_for = [this](std::size_t count) {
    return budget_.has_space(static_cast<std::int64_t>(count) * kIndexBlocksBytes - budget_.headroom_bytes() / 2);
  };
  constexpr std::size_t kFewSegmentsMax = 8;  // their indexes fit into the first part of the reserve
  const bool is_cheap = segments.size() <= kFewSegmentsMax && !budget_.is_exhausted();
  std::size_t indexed = is_cheap || has_space_for(segments.size()) ? segments.size() : 0;
  for (; indexed < segments.size() && has_space_for(1); ++indexed) {
    TRY_DO(segments[indexed]->flush());
    TRY_DO(budget_.measure());
  }
  const bool postpones_indexes = indexed < segments.size();
  if (postpones_indexes) {
    const auto sync_log = [&](std::size_t i) { return segments[indexed + i]->sync_log(); };
    TRY_DO(pool_.run(segments.size() - indexed, sync_log, kCheckpointThreads));
    segments.resize(indexed);
    for (const auto& log : logs) mark_changed(log);
  }
  TRY_DO(sync(segments, logs.size()));
  for (std::size_t i = 0; postpones_indexes && i < logs.size(); ++i)
    mark_unsynced_indexes(entries[i], *logs[i]->segments());
  return catalog_.commit(entries);
}

/// Makes the segments durable with their indexes.
Result<void> CatalogWriter::sync(const SegmentList& segments, std::size_t partition_count) {
  if (partition_count > separate_syncs_max_)
    TRY_DO(pool_.run(segments.size(), [&](std::size_t i) { return segments[i]->write_back(); }, kCheckpointThreads));
  return pool_.run(segments.size(), [&](std::size_t i) { return segments[i]->sync(); }, kCheckpointThreads);
}

Result<void> CatalogWriter::set_run_state(RunState state) {
  TRY_DO(checkpoint());  // the epochs that recovery started may still be missing from the catalog
  const std::lock_guard commit_lock(commit_mutex_);
  return catalog_.set_run_state(state);
}

void CatalogWriter::mark_changed(const std::shared_ptr<PartitionLog>& log) {
  const std::lock_guard lock(mutex_);
  changed_.insert(log);
}

std::size_t CatalogWriter::changed_count() const {
  const std::lock_guard lock(mutex_);
  return changed_.size();
}

Result<void> CatalogWriter::checkpoint() {
  const UnpacedIo unpaced("a checkpoint holds the catalog's mutex, which the log's writer needs");
  const std::lock_guard commit_lock(commit_mutex_);
  if (applying_) return file_error(ENOSPC);
  std::unique_lock lock(mutex_);
  Logs logs(changed_.begin(), changed_.end());
  changed_.clear();
  lock.unlock();
  if (logs.empty()) return protocol::ok();
  std::ranges::sort(logs, {}, &PartitionLog::directory);  // the same operations cause the same system calls
  const Result<void> committed = commit(logs);
  if (committed.has_value()) return catalog_.compact();
  for (const auto& log : logs) mark_changed(log);
  return committed;
}

bool CatalogWriter::has_obsolete() const {
  const std::lock_guard lock(mutex_);
  return !retired_directories_.empty() || std::ranges::any_of(obsolete_, &Obsolete::is_unused);
}

Result<void> CatalogWriter::delete_obsolete() {
  // Both lists change only under commit_mutex_, so this function can read them without mutex_.
  const std::lock_guard commit_lock(commit_mutex_);
  for (std::size_t count = 0; count < kDeletionsAtOnceMax; ++count) {
    if (const auto unused = std::ranges::find_if(obsolete_, &Obsolete::is_unused); unused != obsolete_.end()) {
      TRY_DO(unused->segment->remove());
      const std::lock_guard lock(mutex_);
      obsolete_.erase(unused);
    } else if (!retired_directories_.empty()) {
      TRY_DO(remove_tree(files_, retired_directories_.back()));
      const std::lock_guard lock(mutex_);
      retired_directories_.pop_back();
    }
  }
  return protocol::ok();
}

}  // namespace braid::storage
