#include "broker/directories/disks/opened_directories.h"

#include <atomic>
#include <chrono>

#include "broker/directories/disks/directory_ledger.h"
#include "broker/directories/disks/disk_simulation.h"
#include "broker/logging/log.h"
#include "broker/metadata/metadata_topic.h"
#include "broker/runtime/random_uuid.h"
#include "storage/clock/cleaner_state.h"
#include "storage/env/paced_file_system.h"
#include "storage/env/reporting_file_system.h"
#include "storage/errors.h"
#include "storage/layout/conversion.h"
#include "storage/relocation/catalog_check.h"
#include "storage/relocation/layout_space.h"
#include "storage/relocation/relocation_catalog.h"

namespace braid::broker {
namespace {

std::string shard_of(const std::string& directory) { return directory + "/shard-0"; }

std::string explain_failed_opening(const boost::system::error_code& error, const std::string& cause,
                                   const std::string& directory) {
  std::string what = "the data directory " + directory + " cannot be opened: " + cause;
  if (cause != error.message()) return what;
  if (error == make_error_code(storage::StorageErrc::in_use)) return what + "; is another broker running on it?";
  if (error == make_error_code(storage::StorageErrc::foreign))
    return what + "; set log.dirs to this broker's own directory or to an empty one";
  return what;
}

/// ENOSPC also means that there is no inode for a new file.
std::string explain_full_disk(storage::FileSystem& files) {
  const protocol::Result<storage::DiskSpace> space = files.space();
  if (space.has_error() || space->total_inodes == 0 || space->available_inodes > 0) return "the disk is full";
  return "the disk is full: all " + std::to_string(space->total_inodes) + " inodes are in use" +
         (space->total_bytes == 0 ? "" : ", with " + std::to_string(space->available_bytes >> 20) + " MiB free");
}

/// Wraps the file system rooted at `directory` so that every failed write is logged with its file and errno. A full
/// disk is logged once a minute. `clock` must outlive the result.
std::unique_ptr<storage::FileSystem> log_disk_errors(std::unique_ptr<storage::FileSystem> files,
                                                     const std::string& directory, const protocol::Clock& clock) {
  const auto quiet_until = std::make_shared<std::atomic<protocol::Instant>>();
  const auto report = [directory, &clock, quiet_until, &volume = *files](const storage::WriteFailure& failure) {
    // A failed fsync can be fatal whatever its errno, so it is never suppressed.
    const bool is_full = storage::is_disk_full(failure.error) && failure.operation != "fsync";
    if (is_full && clock.now() < quiet_until->load()) return;
    if (is_full) quiet_until->store(clock.now() + std::chrono::minutes(1));
    const std::string message = std::string(failure.operation) + " failed: " + failure.error.message();
    log(is_full ? LogLevel::kWarning : LogLevel::kError, "storage",
        is_full ? explain_full_disk(volume) + "; " + message : message,
        {{"file", directory + "/" + std::string(failure.path)}, {"errno", std::to_string(failure.error.value())}});
  };
  return storage::report_write_failures(std::move(files), report);
}

std::string advise_rebuilding(const std::string& path) {
  return "; nothing was deleted. Restore the directory, or rebuild the catalog from the segments with "
         "`braid inspect rebuild " +
         path + "`";
}

/// Wraps the recovered layout and logs the findings of both. Returns the problem, or nothing.
std::string open_relocation(DataDirectory& data, const std::string& path, storage::OpenReport& report,
                            const protocol::Clock& clock) {
  auto relocating = storage::RelocatingStore::open(storage::space_of(data.layout, *data.files), clock, &report);
  for (const std::string& finding : report.findings) log(LogLevel::kWarning, "storage", finding, {{"directory", path}});
  if (relocating.has_error())
    return "cannot load the catalog of relocated segments in " + path + ": " +
           (report.error.empty() ? relocating.error().message() + "; run `braid inspect verify` on the directory"
                                 : report.error + advise_rebuilding(path));
  data.store = *std::move(relocating);
  data.lost_synced_data = report.lost_synced_data;
  return {};
}

std::string prepare_shard(Volumes& volumes, const std::string& path) {
  if (volumes.exists(path + "/meta.properties"))
    return "the data directory " + path +
           " belongs to an Apache Kafka broker (it has a meta.properties); set log.dirs to another directory";
  if (volumes.exists(path + "/" + storage::kConvertingDirectory))
    return "the data directory " + path + " holds an unfinished conversion; delete it and run `braid convert` again";
  if (const std::error_code error = volumes.create_directories(shard_of(path)))
    return "the data directory " + shard_of(path) + " cannot be created: " + error.message() +
           (error == std::errc::permission_denied
                ? "; change its owner, or run the broker as the owner (`user:` in a Compose file)"
                : "");
  return volumes.find_inaccessible_path(shard_of(path));
}

}  // namespace

Outcome<std::unique_ptr<DataDirectory>> open_data_directory(Volumes& volumes, const std::string& path,
                                                            const StorageSettings& settings,
                                                            const protocol::Clock& clock, bool clustered) {
  if (std::string problem = prepare_shard(volumes, path); !problem.empty()) return Failure{problem};
  const std::string shard = shard_of(path);
  auto files = volumes.open(shard);
  if (files.has_error()) return Failure{explain_failed_opening(files.error(), files.error().message(), shard)};
  auto data = std::make_unique<DataDirectory>();
  data->scheduler = std::make_shared<storage::IoScheduler>(clock);
  data->activity = std::make_shared<storage::DiskActivity>(clock);
  *files = storage::pace_file_system(apply_disk_simulation(std::move(*files), shard, clock), data->scheduler);
  data->files = log_disk_errors(storage::track_disk_activity(std::move(*files), data->activity), shard, clock);
  storage::OpenReport report;
  storage::StoreOptions options = store_options(settings, clock);
  options.commit_log.raises_epochs = options.partition.raises_epochs = !clustered;
  // With a hole in the metadata or in the catalog of relocated segments, the broker could delete other partitions.
  options.partition.may_lose_segments = [](const storage::PartitionSpec& spec) {
    return spec.name != kMetadataTopic && spec.name != storage::kRelocationTopic;
  };
  auto opened = storage::open_store(*data->files, options, report);
  const bool concerns_catalog = report.error.starts_with(storage::kCatalogPath + std::string(":")) ||
                                report.error.starts_with(storage::kRelocationTopic);
  if (opened.has_error() && concerns_catalog && opened.error() != make_error_code(storage::StorageErrc::foreign))
    report.error += advise_rebuilding(path);
  if (opened.has_error()) return Failure{explain_failed_opening(opened.error(), report.error, shard)};
  data->layout = *std::move(opened);
  data->ignores_case = data->files->open("IDENTITY", {}).has_value();  // every store has the file `identity`
  // A new cluster member has topics by the time its cleaner starts, which would take the missing file for an upgrade.
  if (data->layout.store().partitions().empty()) {
    if (const auto saved = storage::CleanerState{.clock = {options.now.milliseconds}}.save(*data->files);
        saved.has_error())
      return Failure{
          explain_failed_opening(saved.error(), "cannot write cleaner-state: " + saved.error().message(), shard)};
  }
  if (report.scanned_bytes > 0)
    log(LogLevel::kInfo, "storage", "recovered the log beyond the last checkpoint",
        {{"bytes", std::to_string(report.scanned_bytes)}});
  if (std::string problem = open_relocation(*data, path, report, clock); !problem.empty()) return Failure{problem};
  if (const auto forgotten = clustered ? protocol::ok() : storage::forget_catalog_rebuild(*data->files);
      forgotten.has_error())
    return Failure{explain_failed_opening(forgotten.error(), forgotten.error().message(), shard)};
  return data;
}

std::string OpenedDirectories::open(const std::string& path, std::unique_ptr<DataDirectory>& into) const {
  auto opened = open_data_directory(volumes_, path, settings_, clock_, !config_.list("cluster.etcd.endpoints").empty());
  if (opened.has_error()) return opened.error().message;
  into = *std::move(opened);
  return {};
}

std::string OpenedDirectories::open_metadata() {
  auto surveyed = survey_directories(settings_.log_dirs, directory_failure_timeout(config_), volumes_);
  if (surveyed.has_error()) return surveyed.error().message;
  survey_ = *std::move(surveyed);
  log(LogLevel::kInfo, "storage", "opening the data directory", {{"log.dirs", survey_.metadata().path}});
  if (std::string problem = open(survey_.metadata().path, metadata_); !problem.empty()) return problem;
  return survey_.has_several() ? record_metadata_directory() : std::string();
}

/// Makes the metadata directory part of a set, unless it is already.
std::string OpenedDirectories::record_metadata_directory() {
  const SurveyedDirectory& found = survey_.metadata();
  storage::DirectoryRecord& own = record_.emplace(found.record);
  protocol::Result<void> done = protocol::ok();
  if (found.kind != SurveyedDirectory::Kind::kMember) {
    own.self = own.metadata = random_uuid();
    own.paths.emplace(own.self, found.path);
    done = save_own_record(*metadata_, own);
  } else {
    // An earlier release or a crash may have left no space reserved. Without any, the next save uses the store's.
    static_cast<void>(storage::reserve_directory_record(*metadata_->files, own, 0));
  }
  if (done.has_value()) done = storage::raise_to_multi_directory_format(*metadata_->files);
  if (done.has_error()) return "cannot prepare " + found.path + " for further directories: " + done.error().message();
  return {};
}

std::string OpenedDirectories::open_secondary(const SurveyedDirectory& found, OpenedDirectory& into) const {
  if (found.kind == SurveyedDirectory::Kind::kEmpty)
    if (std::string problem = format(found); !problem.empty()) return problem;
  std::unique_ptr<DataDirectory> data;
  if (std::string problem = open(found.path, data); !problem.empty()) return problem;
  const auto stored = storage::load_directory_record(*data->files);
  const auto file = identify_record(found.path);
  if (stored.has_error() || *stored != found.record || file.has_error()) return "it changed while it was being opened";
  if (const auto raised = storage::raise_to_multi_directory_format(*data->files); raised.has_error())
    return "cannot write shard-0/identity: " + raised.error().message();
  into.data = std::move(data);
  into.record_file = *file;
  return {};
}

/// The record comes before the store, which would otherwise look like another broker's after a crash.
std::string OpenedDirectories::format(const SurveyedDirectory& empty) const {
  if (volumes_.exists(empty.path + "/meta.properties")) return "it belongs to an Apache Kafka broker";
  if (volumes_.exists(empty.path + "/" + storage::kConvertingDirectory)) return "it holds an unfinished conversion";
  if (const std::error_code error = volumes_.create_directories(shard_of(empty.path)))
    return "it cannot be created: " + error.message();
  const auto files = volumes_.open(shard_of(empty.path));
  if (files.has_error()) return files.error().message();
  const protocol::Result<void> saved = storage::save_directory_record(**files, empty.record);
  return saved.has_error() ? "cannot write shard-0/directories: " + saved.error().message() : "";
}

protocol::Result<void> OpenedDirectories::remove_lock(const std::string& path) const {
  const auto files = volumes_.open(shard_of(path));
  const boost::system::error_code error = files.has_error() ? files.error() : (*files)->remove_file("lock").error();
  if (error && !storage::is_missing(error)) return error;
  return protocol::ok();
}

protocol::Result<FileIdentity> OpenedDirectories::identify_record(const std::string& path) const {
  return volumes_.identify(shard_of(path) + "/" + storage::kDirectoryRecordPath);
}

}  // namespace braid::broker
