#include "storage/layout/open_store.h"

#include <algorithm>

#include "storage/errors.h"
#include "storage/partition/partition_directory.h"

namespace braid::storage {
namespace {

Result<OpenedStore> open_commit_log(FileSystem& files, const StoreOptions& options, OpenReport& report) {
  TRY(auto store, CommitLogStore::open(files, options.commit_log, options.now));
  const RecoveryReport& found = store->report();
  report.scanned_bytes = found.end.value - found.scanned_from.value;
  report.lost_synced_data = found.has(RecoveryFinding::Kind::kBadEntry) ||
                            found.has(RecoveryFinding::Kind::kMissingFile) ||
                            found.has(RecoveryFinding::Kind::kLostEnd);
  for (const RecoveryFinding& finding : found.findings)
    report.findings.push_back(std::string(name_of(finding.kind)) + ": " + finding.path + " at " +
                              std::to_string(finding.position.value) + ", " + std::to_string(finding.bytes) + " bytes");
  return OpenedStore{.commit_log = std::move(store)};
}

Result<OpenedStore> open_partitions(FileSystem& files, const StoreOptions& options, OpenReport& report) {
  PartitionReport found;
  auto store = PartitionStore::open(files, options.partition, found);
  report.scanned_bytes = found.scanned_bytes;
  for (const FileFinding& finding : found.lost) report.findings.push_back(finding.path + ": " + finding.text);
  for (const FileFinding& finding : found.discarded)
    report.findings.push_back(finding.path + ": " + finding.text + "; discarded");
  for (const auto* const list : {&found.repairs, &found.reindexed})
    for (const FileFinding& finding : *list)
      report.findings.push_back(finding.path + ": " + finding.text + "; rebuilt");
  report.findings.resize(std::min(report.findings.size(), kRecoveryFindingsMax));
  if (!found.errors.empty()) report.error = found.errors.front().path + ": " + found.errors.front().text;
  if (found.errors.size() > 1) report.error += " (`braid inspect verify` lists more problems)";
  if (store.has_error()) return store.error();
  return OpenedStore{.partition = *std::move(store)};
}

}  // namespace

std::optional<Layout> detect_layout(FileSystem& files) {
  const auto is_valid = [](const auto& slots) { return slots.has_value() && ((*slots)[0] || (*slots)[1]); };
  if (is_valid(read_identity(files))) return Layout::kCommitLog;
  if (is_valid(read_identity(files, kPartitionLayoutId))) return Layout::kPartition;
  const auto entries = files.list("");
  if (entries.has_error()) return std::nullopt;
  const auto proves_partitions = [&](const DirectoryEntry& entry) {
    return entry.name == kCatalogPath ||
           (is_partition_directory(entry) && files.open(entry.name + kPartitionMetadataName, {}).has_value());
  };
  if (std::ranges::any_of(*entries, proves_partitions)) return Layout::kPartition;
  const auto proves_commit_log = [](const DirectoryEntry& entry) {
    return entry.name == "commitlog" || entry.name == "consumequeue";
  };
  return std::ranges::any_of(*entries, proves_commit_log) ? std::optional(Layout::kCommitLog) : std::nullopt;
}

Result<OpenedStore> open_store(FileSystem& files, const StoreOptions& options, OpenReport& report) {
  if (const std::optional<Layout> found = detect_layout(files); found && found != options.layout) {
    report.error = *found == Layout::kPartition
                       ? "it was written with the log per partition; set storage.layout=log-per-partition or start it "
                         "with --layout log-per-partition, or use `braid convert`"
                       : "it was written with the hybrid or the shared log; set storage.layout=hybrid or shared-log or "
                         "start it with --layout hybrid or --layout shared-log, or use `braid convert`";
    return make_error_code(StorageErrc::foreign);
  }
  auto opened = options.layout == Layout::kCommitLog ? open_commit_log(files, options, report)
                                                     : open_partitions(files, options, report);
  if (opened.has_error() && report.error.empty()) report.error = opened.error().message();
  return opened;
}

}  // namespace braid::storage
