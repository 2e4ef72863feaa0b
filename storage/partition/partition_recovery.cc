#include "storage/partition/partition_recovery.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "storage/env/file_syncs.h"
#include "storage/errors.h"
#include "storage/files/loss_mark.h"
#include "storage/partition/lost_segments.h"
#include "storage/partition/partition_directory.h"
#include "storage/segment/set_aside.h"
#include "storage/segment/shrink_log.h"

namespace braid::storage {
namespace {

Result<void> refuse(PartitionReport& report, std::string path, std::string text,
                    StorageErrc code = StorageErrc::no_log) {
  report.errors.push_back({std::move(path), std::move(text)});
  return make_error_code(code);
}

Result<void> refuse_lost_records(PartitionReport& report, std::string path, const std::string& text) {
  return refuse(report, std::move(path),
                text + "; restore it from a backup, or continue without its records after `braid inspect rebuild DIR`");
}

/// Brings one partition directory in line with its catalog entry, and adopts the batches written since.
class DirectoryRecovery {
 public:
  /// `unsynced` receives the files that a killed process or this recovery may have changed since their last fsync.
  DirectoryRecovery(FileCache& cache, CatalogEntry entry, bool rebuild, PartitionReport& report, PathSet& unsynced)
      : cache_(cache),
        files_(cache.file_system()),
        entry_(std::move(entry)),
        rebuild_(rebuild),
        report_(report),
        unsynced_(unsynced) {}

  Result<RecoveredPartition> run(bool start_new_epoch) {
    TRY_DO(list_files());
    TRY_DO(recover_segments());
    TRY_DO(delete_leftovers());
    if (start_new_epoch) {
      entry_.epochs.begin(LeaderEpoch{std::max(entry_.epochs.last().value, 0) + 1}, end());
      changed_ = true;
    }
    if (!segments_.empty()) {
      const auto updated = update_text_file(files_, entry_.directory + kPartitionMetadataName,
                                            partition_metadata_text(entry_.spec.topic));
      if (!is_disk_full(updated)) TRY_DO(updated);
    }
    for (const char* const name : {kPartitionMetadataName, kEpochCheckpointName})
      unsynced_.insert(entry_.directory + name);
    auto log = std::make_shared<PartitionLog>(cache_, std::move(entry_), std::move(segments_));
    TRY_DO(log->write_epochs());
    return RecoveredPartition{std::move(log), changed_, was_given_up_};
  }

 private:
  Offset end() const { return segments_.empty() ? entry_.spec.start : segments_.back()->info().end; }
  std::string stem(Offset base) const { return segment_stem(entry_.directory, base); }

  Result<void> list_files() {
    const auto names = files_.list(entry_.directory);
    if (names.has_error() && !is_missing(names.error())) return names.error();
    if (names.has_error())
      return entry_.segments.empty()
                 ? protocol::ok()
                 : refuse_lost_records(report_, entry_.directory, "the partition directory is missing");
    if (names->empty() && rebuild_ && !entry_.segments.empty()) {
      report_.discarded.push_back({entry_.directory, "the directory is empty; the partition now starts at offset " +
                                                         std::to_string(entry_.end().value)});
      entry_.spec.start = entry_.end();
      entry_.epochs.trim(entry_.spec.start);
      entry_.segments.clear();
      changed_ = was_given_up_ = true;
    }
    if (!entry_.segments.empty() && belongs_to_other_topic(files_, entry_.directory, entry_.spec.topic))
      return refuse(report_, entry_.directory + kPartitionMetadataName, "the topic id differs from the catalog",
                    StorageErrc::foreign);
    for (const DirectoryEntry& file : *names) {
      if (file.name.ends_with(kShrinkingSuffix)) TRY_DO(files_.remove_file(entry_.directory + "/" + file.name));
      const std::optional<Offset> base = segment_base_of(file.name);
      if (base) unused_.insert(*base);
      if (base && file.name.ends_with(kLogSuffix)) logs_.insert(*base);
    }
    return protocol::ok();
  }

  Result<void> recover_segments() {
    for (const SegmentInfo& known : entry_.segments) TRY_DO(recover_segment(known, &known == &entry_.segments.back()));
    // Segments rolled since the checkpoint count as long as each starts where the previous one ends.
    while (logs_.contains(end()) && unused_.contains(end())) {
      if (!segments_.empty()) segments_.back()->seal();
      TRY_DO(recover_segment({.base = end(), .end = end()}, true));
      changed_ = true;
    }
    return protocol::ok();
  }

  Result<void> recover_segment(const SegmentInfo& known, bool may_have_grown) {
    const auto segment = std::make_shared<Segment>(cache_, stem(known.base), known);
    const std::string& path = segment->log_path();
    if (!logs_.contains(known.base)) return refuse_lost_records(report_, path, "the segment is missing");
    std::function<void(const BatchSummary&)> adopt;
    if (may_have_grown) {
      adopt = [this](const BatchSummary& batch) {
        // A truncation reached the catalog but not the file. The epoch that it began does not apply to this batch.
        if (batch.epoch < entry_.epochs.last()) entry_.epochs.truncate(batch.base);
        if (batch.epoch > entry_.epochs.last()) entry_.epochs.begin(batch.epoch, batch.base);
        report_.scanned_bytes += batch.bytes;
      };
    }
    const Result<SegmentRecovery> result = segment->recover(adopt, TrailingBatches::kSave);
    if (is_disk_full(result))
      report_.errors.push_back({path, "the disk is too full to recover the segment; free some space"});
    if (result.has_error() && result.error() == make_error_code(StorageErrc::corrupt))
      return refuse_lost_records(
          report_, path, "the segment is shorter than the " + std::to_string(known.bytes) + " bytes that were fsynced");
    if (result.has_error()) return result.error();
    if (rebuild_) TRY_DO(segment->reindex());
    if (result->reindexed && known.bytes > 0)
      report_.reindexed.push_back({path, "an index of the segment is missing or incomplete"});
    if (result->truncated_bytes > 0)
      report_.discarded.push_back(
          {path, std::to_string(result->truncated_bytes) + " bytes from offset " +
                     std::to_string(segment->info().end.value) + " on do not continue the log" +
                     (result->copy_path.empty() ? "" : " (saved as " + result->copy_path + ")")});
    const bool is_changed = rebuild_ || result->reindexed || result->truncated_bytes > 0 || segment->info() != known;
    changed_ = changed_ || is_changed;
    if (is_changed || may_have_grown) {
      for (const char* const suffix : {kLogSuffix, kOffsetIndexSuffix, kTimeIndexSuffix})
        unsynced_.insert(stem(known.base) + suffix);
    }
    unused_.erase(known.base);
    segments_.push_back(segment);
    return protocol::ok();
  }

  /// Deletes the segments below the log start. Any other unused segment may hold the only copy of its records.
  Result<void> delete_leftovers() {
    for (const Offset base : unused_) {
      Segment leftover(cache_, stem(base), {.base = base, .end = base});
      if (base >= entry_.spec.start && logs_.contains(base)) TRY_DO(set_aside(leftover.log_path()));
      TRY_DO(leftover.remove());
      changed_ = true;
    }
    return protocol::ok();
  }

  Result<void> set_aside(const std::string& path) {
    TRY(const std::unique_ptr<File> file, files_.open(path, {}));
    TRY(const std::uint64_t bytes, file->size());
    if (bytes == 0) return protocol::ok();
    TRY(const std::string moved, move_aside(files_, path));
    unsynced_.insert(moved);
    report_.discarded.push_back({path, "the segment does not continue the log, which ends at offset " +
                                           std::to_string(end().value) + " (saved as " + moved + ")"});
    return protocol::ok();
  }

  FileCache& cache_;
  FileSystem& files_;
  CatalogEntry entry_;
  const bool rebuild_;
  PartitionReport& report_;
  PathSet& unsynced_;
  std::set<Offset> logs_;    // base offsets of the .log files
  std::set<Offset> unused_;  // base offsets of all segment files that are not in segments_
  SegmentList segments_;
  bool changed_ = false;
  bool was_given_up_ = false;
};

/// The catalog is created before the identity, so an identity without a catalog means that data was lost.
Result<std::vector<CatalogEntry>> open_catalog(FileSystem& files, const std::vector<DirectoryEntry>& root,
                                               Catalog& catalog, const PartitionOptions& options,
                                               PartitionReport& report) {
  const auto slots = read_identity(files, kPartitionLayoutId);
  if (slots.has_error() && !is_missing(slots.error())) return slots.error();
  Result<std::vector<CatalogEntry>> entries = catalog.load();
  if (entries.has_error() && is_missing(entries.error())) {
    if (slots.has_value() || std::ranges::any_of(root, is_partition_directory))
      return refuse(report, kCatalogPath, "the file is missing").error();
    TRY_DO(catalog.rewrite());
    entries = std::vector<CatalogEntry>();
  }
  if (entries.has_error()) {
    report.errors.push_back({kCatalogPath, entries.error().message()});
  } else if (slots.has_error() || (!(*slots)[0] && !(*slots)[1])) {
    if (!entries->empty()) report.repairs.push_back({"identity", "the file is missing or corrupt"});
    Identity identity = options.new_store;
    identity.layout = kPartitionLayoutId;
    TRY_DO(store_identity(files, identity, 1));
  } else if (Identity found = ((*slots)[0] ? (*slots)[0] : (*slots)[1])->identity; found.version < kFormatVersion) {
    found.version = kFormatVersion;  // older programs then refuse the directory
    TRY_DO(store_identity(files, found, 1));
  }
  return entries;
}

/// Records are appended only after the catalog lists their partition. An unlisted directory is therefore either an
/// interrupted creation, or data that must not be deleted.
Result<void> require_no_data(FileSystem& files, const std::string& directory, PartitionReport& report) {
  TRY(const std::vector<DirectoryEntry> names, files.list(directory));
  for (const DirectoryEntry& entry : names) {
    const std::string path = directory + "/" + entry.name;
    if (path.ends_with(kPartitionMetadataName) || path.ends_with(kEpochCheckpointName)) continue;
    const auto file = files.open(path, {});
    const Result<std::uint64_t> size = file.has_value() ? (*file)->size() : file.error();
    if (size.has_error() || *size > 0)
      return refuse(report, directory, "the directory holds data but is not in the catalog; move it elsewhere",
                    StorageErrc::foreign);
  }
  return protocol::ok();
}

Result<void> delete_unlisted(FileSystem& files, const std::vector<DirectoryEntry>& root,
                             const std::vector<CatalogEntry>& entries, PartitionReport& report) {
  std::map<std::string_view, const CatalogEntry*> listed;
  for (const CatalogEntry& entry : entries) listed.emplace(entry.directory, &entry);
  for (const DirectoryEntry& directory : root) {
    if (is_partition_directory(directory)) {
      const auto found = listed.find(directory.name);
      if (found != listed.end() && !found->second->removed) continue;
      if (found == listed.end() || belongs_to_other_topic(files, directory.name, found->second->spec.topic))
        TRY_DO(require_no_data(files, directory.name, report));
    } else if (!is_deleted_directory(directory)) {
      continue;
    }
    TRY_DO(remove_tree(files, directory.name));
  }
  return files.sync_directory("");
}

void merge(const PartitionReport& part, PartitionReport& whole) {
  for (const auto list :
       {&PartitionReport::errors, &PartitionReport::repairs, &PartitionReport::reindexed, &PartitionReport::discarded})
    (whole.*list).insert((whole.*list).end(), (part.*list).begin(), (part.*list).end());
  whole.scanned_bytes += part.scanned_bytes;
}

}  // namespace

Result<std::vector<RecoveredPartition>> recover_partitions(FileCache& cache, Catalog& catalog, IoPool& pool,
                                                           const PartitionOptions& options, PartitionReport& report) {
  FileSystem& files = cache.file_system();
  TRY(const std::vector<DirectoryEntry> root, files.list(""));
  TRY(std::vector<CatalogEntry> entries, open_catalog(files, root, catalog, options, report));
  if (catalog.is_damaged()) report.discarded.push_back({kCatalogPath, "a superseded commit is damaged"});
  TRY_DO(delete_unlisted(files, root, entries, report));
  std::erase_if(entries, [](const CatalogEntry& entry) { return entry.removed; });

  std::vector<RecoveredPartition> partitions(entries.size());
  std::vector<PartitionReport> reports(entries.size());
  std::vector<PathSet> unsynced(entries.size());
  const auto recover = [&](std::size_t i) -> Result<void> {
    // Records that consumers saw may be lost without a trace. A new leader epoch lets them detect it.
    auto partition = DirectoryRecovery(cache, entries[i], options.rebuild, reports[i], unsynced[i])
                         .run(options.raises_epochs && catalog.run_state() == RunState::kAsyncWrites);
    if (partition.has_error() && reports[i].errors.empty())
      reports[i].errors.push_back({entries[i].directory, partition.error().message()});
    TRY(partitions[i], std::move(partition));
    return protocol::ok();
  };
  Result<void> recovered = pool.run(entries.size(), [&](std::size_t i) {
    const Result<void> done = recover(i);
    const bool is_lost = done.has_error() && done.error() == make_error_code(StorageErrc::no_log);
    if (!is_lost || !options.may_lose_segments || !options.may_lose_segments(entries[i].spec)) return done;
    reports[i].errors.clear();
    return Result<void>(protocol::ok());
  });
  // Those with lost segments follow one at a time, because they write to the catalog.
  for (std::size_t i = 0; i < entries.size() && recovered.has_value(); ++i) {
    if (partitions[i].log != nullptr) continue;
    TRY(const std::vector<FileFinding> lost,
        pad_lost_segments(files, catalog, entries[i], options.raises_epochs && !options.rebuild));
    report.lost.insert(report.lost.end(), lost.begin(), lost.end());
    recovered = recover(i);
  }
  for (const PartitionReport& part : reports) merge(part, report);
  TRY_DO(recovered);
  if (std::ranges::any_of(partitions, &RecoveredPartition::was_given_up)) TRY_DO(mark_lost_data(files));
  // After a kill, the page cache may differ from the disk in any partition, also by a truncation or deletion.
  const bool was_killed = catalog.run_state() != RunState::kClosed;
  TRY_DO(pool.run(entries.size(), [&](std::size_t i) -> Result<void> {
    if (!was_killed && !partitions[i].changed) return protocol::ok();
    TRY_DO(sync_files(files, unsynced[i]));
    return sync_directories(files, {entries[i].directory});
  }));
  if (was_killed || std::ranges::any_of(partitions, &RecoveredPartition::changed)) {
    TRY_DO(sync_files(files, {kCatalogPath, "identity"}));
    TRY_DO(sync_directories(files, {""}));
  }
  return partitions;
}

}  // namespace braid::storage
