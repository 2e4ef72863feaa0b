#include "storage/inspect/rebuild_catalog.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/env/file_syncs.h"
#include "storage/env/whole_file.h"
#include "storage/errors.h"
#include "storage/files/number_file.h"
#include "storage/files/store_lock.h"
#include "storage/inspect/json_row.h"
#include "storage/inspect/read_only_files.h"
#include "storage/inspect/rebuild_copies.h"
#include "storage/inspect/rebuild_partition_catalog.h"
#include "storage/inspect/rebuilt_entry.h"
#include "storage/layout/offline_store.h"
#include "storage/layout/overlay_file_system.h"
#include "storage/limits.h"
#include "storage/partition/catalog.h"
#include "storage/partition/partition_directory.h"
#include "storage/relocation/catalog_check.h"
#include "storage/relocation/relocation_catalog.h"

namespace braid::storage {
namespace {

using OffsetRanges = std::vector<std::pair<Offset, Offset>>;

constexpr std::string_view kRelocationsDirectory = "__braid_relocations-0";
static_assert(kRelocationsDirectory.starts_with(kRelocationTopic));

std::string describe_offsets(Offset from, Offset to) {
  return "offsets " + std::to_string(from.value) + " to " + std::to_string(to.value - 1);
}

std::string missing_row(std::string_view topic, QueueId queue, Offset from, Offset to) {
  JsonRow row;
  row.text("topic", topic);
  row.number("partition", queue.value);
  row.number("missing_start", from.value);
  row.number("missing_end", to.value);
  return row.line();
}

/// What opening the store would find.
struct CatalogDiagnosis {
  bool lacks_partition_catalog = false;
  bool lacks_relocation_files = false;
  bool is_interrupted = false;
  bool is_damaged = false;
  bool is_doubtful = false;

  bool needs_rebuild() const {
    return lacks_partition_catalog || lacks_relocation_files || is_interrupted || is_doubtful;
  }
};

class CatalogRebuild {
 public:
  CatalogRebuild(FileSystem& files, const StoreOptions& options, const protocol::Clock& clock, InspectOutput& out)
      : files_(files), options_(options), clock_(clock), out_(out) {
    options_.partition.rebuild = true;
    options_.partition.may_lose_segments = is_not_relocation_catalog;
  }

  /// Changes nothing. The caller holds the lock.
  Result<CatalogDiagnosis> diagnose() {
    CatalogDiagnosis found;
    TRY(const RebuildState state, load_rebuild_state(files_));
    found.is_interrupted = state == RebuildState::kRequired;
    ReadOnlyFiles read_only(files_, "");
    OverlayFileSystem overlay(read_only);
    OpenedStore opened;
    OpenReport report;
    if (options_.layout == Layout::kPartition) {
      PartitionReport problems;
      auto store = PartitionStore::open(
          overlay,
          {.open_files_max = kOpenLogFilesMax, .may_lose_segments = is_not_relocation_catalog, .io_threads = 0},
          problems);
      for (const FileFinding& problem : problems.errors) {
        found.lacks_partition_catalog |= problem.path == kCatalogPath;
        found.lacks_relocation_files |= problem.path.starts_with(kRelocationsDirectory);
      }
      if (store.has_error() && (!found.needs_rebuild() || store.error() == make_error_code(StorageErrc::foreign)))
        return store.error();
      if (store.has_error()) return found;
      opened.partition = *std::move(store);
      report.lost_synced_data = std::ranges::any_of(
          problems.discarded, [](const FileFinding& cut) { return cut.path.starts_with(kRelocationsDirectory); });
    } else {
      TRY(opened, open_store(overlay, options_, report));
    }
    const std::unique_ptr<LayoutSpace> layout = space_of(opened, overlay);
    TRY(const CatalogContents contents, read_relocation_catalog(*layout));
    log_lost_data_ =
        report.lost_synced_data && !(state == RebuildState::kRebuilt && is_as_rebuilt(files_, layout->store()));
    TRY(const CatalogVerdict verdict, judge_catalog(*layout, contents, {.log_lost_data = log_lost_data_}));
    found.is_damaged = contents.is_damaged;
    found.is_doubtful = !verdict.is_trusted();
    return found;
  }

  /// Drops superseded damage as a start would. Replaying the whole log could make its owner unknown.
  Result<void> drop_damage() {
    OpenReport report;
    TRY(const OpenedStore opened, open_store(files_, options_, report));
    const std::unique_ptr<LayoutSpace> layout = space_of(opened, files_);
    TRY(const CatalogContents contents, read_relocation_catalog(*layout));
    TRY_DO(replace_catalog(*layout, contents.entries));
    return opened.close();
  }

  Result<void> run(const CatalogDiagnosis& found, std::unique_ptr<FileLock> lock) {
    TRY_DO(require_catalog_rebuild(files_));
    bool lost_any_entries = found.is_interrupted;
    if (options_.layout == Layout::kPartition) {
      TRY_DO(prepare_partitions(found));
      lost_any_entries = lost_any_entries || found.lacks_relocation_files;
    }
    lock.reset();
    OpenReport report;
    const Result<OpenedStore> opened = open_store(files_, options_, report);
    if (opened.has_error()) {
      out_.note(report.error);
      return opened.error();
    }
    for (const std::string& finding : report.findings) out_.note(finding);
    TRY_DO(rebuild_relocations(*space_of(*opened, files_), {log_lost_data_, lost_any_entries}));
    const NumberList sums = sum_offsets(opened->store());
    TRY_DO(opened->close());
    return finish(sums);
  }

 private:
  Result<void> prepare_partitions(const CatalogDiagnosis& found) {
    const std::string directory(kRelocationsDirectory);
    auto names = files_.list(directory);
    if (names.has_error() && is_missing(names.error())) names = std::vector<DirectoryEntry>{};
    if (names.has_error()) return names.error();
    for (const DirectoryEntry& entry : *names)
      if (entry.name.ends_with(kLogSuffix)) TRY_DO(keep_copy(files_, path_in(directory, entry.name)));
    if (found.lacks_relocation_files) {  // recovery continues an emptied partition at its last recovery point
      TRY_DO(remove_tree(files_, directory));
      TRY_DO(files_.make_directory(directory));
      TRY_DO(files_.sync_directory(""));
    }
    const std::string saved = kept_path_of(kCatalogPath);
    if (!found.lacks_partition_catalog && files_.open(saved, {}).has_error()) return protocol::ok();
    TRY_DO(keep_copy_or_blank(files_, kCatalogPath));  // a repeated rebuild must not trust the one that is written now
    TRY(doubtful_directories_, rebuild_partition_catalog(files_, saved));
    return protocol::ok();
  }

  /// Keeps a copy of the catalog. In a log per partition, the copies also supply entries of files that were unusable.
  Result<CatalogContents> load_contents(LayoutSpace& layout) {
    Bytes copy;
    TRY(CatalogContents contents, read_relocation_catalog(layout, &copy));
    const std::string prefix = std::string(kRelocationsDirectory) + ".";
    if (options_.layout == Layout::kCommitLog) {
      const std::string path = kept_path_of(prefix + "log");
      if (files_.open(path, {}).has_error()) TRY_DO(replace_whole_file(files_, path, copy));
      return contents;
    }
    TRY(const std::vector<DirectoryEntry> names, files_.list(kCatalogRebuildDirectory));
    RelocationEntries earlier;
    for (const DirectoryEntry& entry : names) {
      const auto base =
          entry.name.starts_with(prefix) ? segment_base_of(entry.name.substr(prefix.size())) : std::nullopt;
      if (!base) continue;
      TRY(const Bytes file, load_catalog_file(files_, path_in(kCatalogRebuildDirectory, entry.name)));
      TRY_DO(replay_catalog_segment(file, *base, earlier));
    }
    contents.entries.merge(earlier);
    return contents;
  }

  Result<void> rebuild_relocations(LayoutSpace& layout, CatalogSuspicion suspicion) {
    LogStore& inner = layout.store();
    TRY(CatalogContents contents, load_contents(layout));
    TRY(const CatalogVerdict verdict, judge_catalog(layout, contents, suspicion));
    for (const PartitionId partition : inner.partitions()) {
      const PartitionView view = inner.view(partition);
      const PartitionKey key{view.topic, view.queue};
      const PartitionSpec spec{view.topic, std::string(view.name), view.queue, view.start};
      const bool lost_start =
          view.topic != kRelocationTopicId && (doubtful_directories_.contains(partition_directory_name(spec, false)) ||
                                               doubtful_directories_.contains(partition_directory_name(spec, true)));
      if (!verdict.doubtful.contains(key)) {
        const auto found = contents.entries.find(key);
        const bool holds_start = found != contents.entries.end() && found->second.boundary >= view.start;
        if (lost_start) report(view, holds_start ? found->second.start : view.start, view.end, {});
        continue;
      }
      out_.progress(relocated_directory(key));
      RelocationEntry& entry = contents.entries.try_emplace(key, RelocationEntry{.key = key}).first->second;
      TRY(RebuiltEntry rebuilt, rebuild_entry(files_, view, entry));
      TRY_DO(settle_files(rebuilt));
      entry = std::move(rebuilt.entry);
      const bool is_bounded = !entry.segments.empty() && !lost_start;
      report(view, entry.start, is_bounded ? entry.boundary : std::max(entry.boundary, view.end), rebuilt.missing);
    }
    if (contents.entries.empty() && verdict.is_trusted() && !contents.is_damaged) return protocol::ok();
    return replace_catalog(layout, contents.entries);
  }

  /// Copies the bytes that the cleaner is going to delete, and makes the others durable with new indexes.
  Result<void> settle_files(RebuiltEntry& rebuilt) {
    RelocationEntry& entry = rebuilt.entry;
    for (const FoundSegment& file : rebuilt.files) {
      const RelocatedSegment* const used = find_listed(entry.segments, file.segment);
      const std::int64_t used_bytes = used != nullptr ? used->info.bytes : 0;
      if (used_bytes < file.file_bytes)
        TRY_DO(keep_copy(files_, relocated_stem(entry.key, file.segment) + kLogSuffix, used_bytes));
    }
    FileCache cache(files_, 1);
    for (RelocatedSegment& each : entry.segments) {
      if (each.generation == entry.generation) continue;  // a hole
      Segment segment(cache, relocated_stem(entry.key, each), each.info);
      TRY_DO(segment.reindex());
      TRY_DO(segment.sync());
      each.info = segment.info();
    }
    return sync_directories(files_, {"", std::string(kRelocatedDirectory), relocated_directory(entry.key)});
  }

  Result<void> replace_catalog(LayoutSpace& layout, const RelocationEntries& entries) {
    StoreChanges changes(layout.store());
    RelocationTable table(layout, changes);
    return RelocationCatalog(layout.store(), table, changes, clock_).replace(entries);
  }

  /// The records from `start` to `end` are served, although a lost entry may have deleted them.
  void report(const PartitionView& view, Offset start, Offset end, const OffsetRanges& missing) {
    reported_.insert({view.topic, view.queue});
    if (out_.format() == InspectFormat::kText) {
      std::string line =
          std::string(view.name) + "-" + std::to_string(view.queue.value) + ": log start " +
          std::to_string(start.value) + "; " +
          (start < end ? "deleted records may return among " + describe_offsets(start, end) : "no records return");
      for (const auto& [from, to] : missing) line += "; no file holds " + describe_offsets(from, to);
      return out_.row(line);
    }
    JsonRow row;
    row.text("topic", view.name);
    row.number("partition", view.queue.value);
    row.number("may_return_start", start.value);
    row.number("may_return_end", end.value);
    out_.row(row.line());
    for (const auto& [from, to] : missing) out_.row(missing_row(view.name, view.queue, from, to));
  }

  /// The closed store still holds the lock.
  Result<void> finish(const NumberList& sums) {
    TRY_DO(store_number_file(files_, kCatalogRebuiltPath, sums));
    std::string kept;
    for (int number = 1; kept.empty() || files_.list(kept).has_value(); ++number)
      kept = std::string(kCatalogRebuildDirectory) + "." + std::to_string(number);
    TRY_DO(files_.rename(kCatalogRebuildDirectory, kept));
    TRY_DO(files_.sync_directory(""));
    JsonRow row;
    row.number("rebuilt_partitions", reported_.size());
    row.text("old_files", kept);
    out_.row(out_.format() == InspectFormat::kJson ? row.line()
                                                   : "rebuilt the catalog for " + std::to_string(reported_.size()) +
                                                         " partitions; the old files are in " + kept);
    out_.note("in a cluster, this broker's replicas count as out of sync until they have caught up");
    return protocol::ok();
  }

  FileSystem& files_;
  StoreOptions options_;
  const protocol::Clock& clock_;
  InspectOutput& out_;
  bool log_lost_data_ = false;
  std::set<std::string> doubtful_directories_;  // of a log per partition
  std::set<PartitionKey> reported_;
};

}  // namespace

bool is_not_relocation_catalog(const PartitionSpec& spec) { return spec.topic != kRelocationTopicId; }

bool rebuild_catalogs(FileSystem& files, StoreOptions options, const protocol::Clock& clock, InspectOutput& out) {
  // The rebuild of the derived files meets the same errors as these first steps, and reports them.
  const std::optional<Layout> layout = detect_layout(files);
  if (!layout) return false;
  auto lock = lock_store(files);
  if (lock.has_error()) return false;
  options.layout = *layout;
  CatalogRebuild rebuild(files, options, clock, out);
  const Result<CatalogDiagnosis> found = rebuild.diagnose();
  if (found.has_error()) return false;
  if (!found->needs_rebuild()) {
    lock->reset();
    const Result<void> dropped = found->is_damaged ? rebuild.drop_damage() : protocol::ok();
    if (dropped.has_error()) out.finding({.what = "cannot rewrite the catalog: " + dropped.error().message()});
    return dropped.has_error();
  }
  if (const Result<void> done = rebuild.run(*found, *std::move(lock)); done.has_error())
    out.finding({.what = "cannot rebuild the catalog: " + done.error().message() + "; repeat the command"});
  return true;
}

}  // namespace braid::storage
