#include "tools/cli/convert.h"

#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <boost/system/errc.hpp>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <exception>
#include <filesystem>
#include <iostream>
#include <list>
#include <optional>
#include <set>
#include <string_view>

#include "broker/config/storage_design.h"
#include "broker/directories/disks/directory_survey.h"
#include "broker/indexing/queue_format_service.h"
#include "broker/partition/data_directory.h"
#include "broker/runtime/system_clock.h"
#include "protocol/base/printable.h"
#include "storage/env/posix_file_system.h"
#include "storage/files/store_lock.h"
#include "storage/inspect/json_row.h"
#include "storage/layout/conversion.h"
#include "storage/layout/overlay_file_system.h"
#include "tools/cli/directory_list.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/offline_metadata.h"
#include "tools/cli/output.h"

namespace braid::broker {
namespace {

namespace fs = std::filesystem;
using protocol::Result;

constexpr std::chrono::seconds kConvertProgressPeriod{2};
std::atomic<bool> conversion_interrupted{false};

void report_conversion(std::string_view line) { std::cerr << "braid convert: " << protocol::printable(line) << "\n"; }

using TopicOptions = std::optional<storage::Conversion::Options>;

/// Each topic's segment.bytes, consumequeue.format and related settings, from the store's metadata log.
Result<storage::Conversion::Options> load_topic_options(storage::LogStore& store) {
  TRY(const StoredMetadata stored, load_offline_metadata(store));
  const std::shared_ptr<const MetadataImage> image = stored.state().image();
  storage::Conversion::Options options{.compact_topics = compact_queue_topics(*image)};
  for (const auto& topic : image->by_id) options.policies.emplace(topic->id, topic->settings->segments);
  return options;
}

/// The value of storage.layout for --layout, which takes such a value or the name of a layout.
std::string_view layout_value_of(std::string_view option) {
  const std::optional<StorageDesign> design = find_design(option);
  return design ? design->layout : option;
}

/// The conversion of one directory. Functions that return a string return the problem, or nothing. Path operations
/// throw.
class ConvertCommand {
 public:
  /// `topics` is filled in by the directory that holds the metadata, and used by the others.
  ConvertCommand(const ConvertOptions& options, const fs::path& from, const fs::path& to, TopicOptions& topics)
      : from_(fs::weakly_canonical(fs::absolute(from)) / ""),
        to_(fs::weakly_canonical(fs::absolute(to)) / ""),
        topics_(topics),
        layout_(storage::layout_named(layout_value_of(options.layout))),
        file_bytes_(options.commit_log_file_bytes) {}
  /// Deletes an unfinished target. If that fails, what remains still refuses to serve.
  ~ConvertCommand() {
    std::error_code ignored;
    if (unfinished_) fs::remove_all(to_ / storage::kConvertingDirectory, ignored);
    if (unfinished_ && created_target_) fs::remove(to_, ignored);
  }
  ConvertCommand(const ConvertCommand&) = delete;
  ConvertCommand& operator=(const ConvertCommand&) = delete;

  std::string check_target() const {
    if (to_.string().starts_with(from_.string())) return "--to must be outside of --from";
    if (!fs::exists(to_.parent_path())) return {};
    if (!fs::is_directory(to_)) return to_.string() + " is not a directory";
    if (fs::exists(to_ / storage::kConvertingDirectory))
      return to_.string() + " holds an unfinished conversion; delete it and try again";
    const auto is_content = [](const fs::directory_entry& entry) { return entry.path().filename() != "lost+found"; };
    return std::any_of(fs::directory_iterator(to_), fs::directory_iterator(), is_content)
               ? to_.string() + " is not empty"
               : "";
  }

  std::string run() {
    const auto source_files = storage::open_posix_file_system(from_ / "shard-0");
    if (source_files.has_error() && !storage::is_missing(source_files.error()))
      return "cannot open " + from_.string() + ": " + source_files.error().message();
    const auto layout = source_files.has_value() ? storage::detect_layout(**source_files) : std::nullopt;
    if (!layout) return from_.string() + " is not a Braid data directory";
    if (layout == layout_)
      return from_.string() + " already has storage.layout=" + name_of(layout_) +
             (layout_ == storage::Layout::kCommitLog ? ", which both the shared log and the hybrid open" : "");
    // Taking the lock would create a missing lock file, which no running broker lacks.
    Result<std::unique_ptr<storage::FileLock>> lock = std::unique_ptr<storage::FileLock>();
    if (fs::exists(from_ / "shard-0/lock")) lock = storage::lock_store(**source_files);
    if (lock.has_error() && lock.error() != boost::system::errc::read_only_file_system)
      return "cannot lock " + from_.string() + ": " + lock.error().message() + "; the broker must be stopped";

    storage::OverlayFileSystem overlay(**source_files);
    storage::OpenReport report;
    const auto source = storage::open_store(overlay, options_for(*layout), report);
    if (source.has_error()) return "cannot open " + from_.string() + ": " + report.error;
    for (const std::string& finding : report.findings) report_conversion("recovering the source in memory: " + finding);
    return write_target(source->store(), overlay);
  }

  std::string target() const { return to_.parent_path().string(); }
  std::string summary(bool json) const {
    if (!json)
      return "Converted and verified " + std::to_string(counts_.partitions) + " partitions (" +
             std::to_string(counts_.bytes + counts_.file_bytes) + " bytes).\n";
    storage::JsonRow row;
    row.text("directory", to_.parent_path().string());
    row.text("layout", name_of(layout_));
    row.number("partitions", counts_.partitions);
    row.number("batches", counts_.batches);
    row.number("bytes", counts_.bytes);
    row.number("copied_file_bytes", counts_.file_bytes);
    return row.line() + "\n";
  }

 private:
  storage::StoreOptions options_for(storage::Layout layout) const {
    const Config defaults;
    StorageSettings settings;
    settings.layout = layout;
    settings.file_bytes = file_bytes_;
    settings.tail_bytes = defaults.integer("commitlog.tail.bytes");
    settings.flush_interval = std::chrono::milliseconds(defaults.integer("flush.interval.ms"));
    settings.flush_bytes = defaults.integer("flush.bytes");
    return store_options(settings, clock_);
  }

  bool show_progress(std::string_view phase, std::int64_t done, std::int64_t total) {
    if (const protocol::Instant now = clock_.now(); now - reported_at_ >= kConvertProgressPeriod) {
      reported_at_ = now;
      report_conversion(std::string(phase) + ": " + std::to_string(done >> 20) + " of " + std::to_string(total >> 20) +
                        " MiB");
    }
    return !conversion_interrupted;
  }

  std::string write_target(storage::LogStore& source, storage::FileSystem& source_files) {
    auto loaded = load_topic_options(source);
    if (loaded.has_error())
      return "cannot read the topic metadata of " + from_.string() + ": " + loaded.error().message();
    if (!topics_) topics_ = *std::move(loaded);
    storage::Conversion::Options options = *topics_;
    options.target = options_for(layout_);
    options.progress = [this](std::string_view phase, std::int64_t done, std::int64_t total) {
      return show_progress(phase, done, total);
    };
    for (const int number : {SIGINT, SIGTERM})
      static_cast<void>(std::signal(number, [](int) { conversion_interrupted = true; }));

    const fs::path staging = to_ / storage::kConvertingDirectory;
    created_target_ = fs::create_directories(to_.parent_path());
    unfinished_ = fs::create_directory(staging);
    if (!unfinished_) return "another conversion is writing to " + to_.string();
    const auto target_files = storage::open_posix_file_system(staging);
    if (target_files.has_error()) return "cannot open " + staging.string() + ": " + target_files.error().message();
    storage::Conversion conversion(source, source_files, **target_files, options);
    Result<void> done = conversion.copy();
    if (done.has_value()) done = conversion.verify();
    if (done.has_error()) return conversion.context() + ": " + done.error().message();
    counts_ = conversion.counts();

    if (done = copy_owner(staging); done.has_error())
      return "cannot give the target the owner of the source: " + done.error().message();
    fs::rename(staging, to_ / "shard-0");
    unfinished_ = false;
    done = storage::sync_directory_path(to_ / "shard-0");
    return done.has_error() ? "cannot fsync " + to_.string() + ": " + done.error().message() : "";
  }

  /// Files that root creates would be unusable for the broker's user.
  Result<void> copy_owner(const fs::path& staging) const {
    if (::geteuid() != 0) return protocol::ok();
    struct stat owner{};
    if (::stat((from_ / "shard-0").c_str(), &owner) != 0) return storage::file_error(errno);
    std::vector<fs::path> paths(fs::recursive_directory_iterator(staging), {});
    paths.insert(paths.begin(), staging);
    if (created_target_) paths.insert(paths.begin(), to_.parent_path());
    // Directories last, so that their new owner cannot swap a path that is still to be changed.
    std::ranges::reverse(paths);
    for (const fs::path& path : paths)
      if (::lchown(path.c_str(), owner.st_uid, owner.st_gid) != 0) return storage::file_error(errno);
    return protocol::ok();
  }

  const fs::path from_;  // both end in a slash
  const fs::path to_;
  TopicOptions& topics_;
  const storage::Layout layout_;
  const std::int64_t file_bytes_;
  const SystemClock clock_;
  protocol::Instant reported_at_ = clock_.now();
  storage::ConversionCounts counts_;
  bool created_target_ = false;
  bool unfinished_ = false;
};

/// Why converting these would give a set of directories that no broker can serve in full, or nothing.
std::string check_complete(const DirectorySurvey& survey) {
  const storage::DirectoryRecord& record = survey.metadata().record;
  std::set<storage::DirectoryId> given;
  for (const SurveyedDirectory& each : survey.directories) {
    if (each.kind != SurveyedDirectory::Kind::kMember || each.record.metadata != record.self)
      return each.path + " is not a data directory of the same broker";
    given.insert(each.record.self);
  }
  for (const auto& [partition, id] : record.partitions)
    if (!given.contains(id)) return "--from lacks the broker's directory that was at " + record.paths.at(id);
  return {};
}

int fail_conversion(std::string_view problem, int exit_code) {
  report_conversion(problem);
  return exit_code;
}

/// The first directory holds the metadata.
int convert_each(const ConvertOptions& options, const std::vector<std::string>& from,
                 const std::vector<std::string>& to) {
  TopicOptions topics;
  std::list<ConvertCommand> commands;
  std::set<std::string> targets;
  for (std::size_t index = 0; index < from.size(); ++index) {
    const ConvertCommand& command = commands.emplace_back(options, from[index], to[index], topics);
    for (const std::string& source : from) {
      const ConvertCommand pairing(options, source, to[index], topics);
      if (const std::string problem = pairing.check_target(); !problem.empty())
        return fail_conversion(problem, kExitUsage);
    }
    if (!targets.insert(command.target()).second) return fail_conversion("--to lists a directory twice", kExitUsage);
  }
  const bool json = options.format == "json";
  std::string summary;
  std::string log_dirs;
  for (ConvertCommand& command : commands) {
    if (const std::string problem = command.run(); !problem.empty()) return fail_conversion(problem, kExitFailure);
    summary += command.summary(json);
    log_dirs.append(log_dirs.empty() ? "" : ",").append(protocol::printable(command.target()));
  }
  const std::string setting = layout_value_of(options.layout) == options.layout ? "storage.layout=" : "--layout ";
  if (!json) summary += "Start the broker with log.dirs=" + log_dirs + " and " + setting + options.layout + ".\n";
  return print(summary);
}

}  // namespace

CLI::App* add_convert_command(CLI::App& app, ConvertOptions& options) {
  CLI::App* const command =
      app.add_subcommand("convert", "copy a stopped broker's data directory to or from the log per partition");
  command->add_option("--from", options.from, "the data directory to read, or several with commas; none is modified")
      ->type_name("DIR")
      ->required();
  command->add_option("--to", options.to, "as many new data directories, each missing or empty")
      ->type_name("DIR")
      ->required();
  command->add_option("--layout", options.layout, "the storage layout of the new directory")
      ->check(CLI::IsMember({"shared-log", "log-per-partition", "hybrid", "commitlog", "partition"}))
      ->required();
  command
      ->add_option("--commitlog-file-bytes", options.commit_log_file_bytes, "commitlog.file.bytes of the new directory")
      ->check(CLI::Range(std::int64_t{1} << 20, std::int64_t{1} << 40))
      ->capture_default_str();
  command->add_option("-o,--format", options.format, "output format")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  command->footer("Exit codes: 0 converted and verified, 1 failed or interrupted, 2 bad usage.");
  return command;
}

int convert(const ConvertOptions& options) {
  if (options.from.empty() || options.to.empty())
    return fail_conversion("--from and --to must not be empty", kExitUsage);
  if (options.commit_log_file_bytes % storage::kBlockBytes != 0)
    return fail_conversion("--commitlog-file-bytes must be a multiple of 4096", kExitUsage);
  try {
    std::vector<std::string> from = split_directory_list(options.from);
    std::vector<std::string> to = from.size() > 1 ? split_directory_list(options.to) : std::vector{options.to};
    if (from.size() != to.size() || std::ranges::count(from, "") + std::ranges::count(to, "") > 0)
      return fail_conversion("--from and --to must list the same number of directories", kExitUsage);
    const auto surveyed = survey_directories(from, kOfflineSurveyTimeout);
    if (surveyed.has_error()) return fail_conversion(surveyed.error().message, kExitFailure);
    const DirectorySurvey& survey = *surveyed;
    if (const std::string problem = survey.has_several() ? check_complete(survey) : ""; !problem.empty())
      return fail_conversion(problem, kExitFailure);
    std::swap(from.front(), from[survey.metadata_index]);
    std::swap(to.front(), to[survey.metadata_index]);
    return convert_each(options, from, to);
  } catch (const std::exception& failure) {
    return fail_conversion(failure.what(), kExitFailure);
  }
}

}  // namespace braid::broker
