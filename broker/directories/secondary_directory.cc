#include "broker/directories/secondary_directory.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/logging/log.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/env/posix_file_system.h"
#include "storage/layout/conversion.h"
#include "storage/resource_shortage.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

/// A secondary directory's record is never replaced, so another file at its path means another directory.
protocol::Result<FileIdentity> identify_record(const std::string& directory) {
  struct stat status{};
  if (::stat((directory + "/shard-0/" + storage::kDirectoryRecordPath).c_str(), &status) != 0)
    return storage::file_error(errno);
  return FileIdentity{status.st_dev, status.st_ino};
}

/// The record comes before the store, which would otherwise look like another broker's after a crash.
std::string format_directory(const std::string& path, const storage::DirectoryRecord& record) {
  std::error_code error;
  if (std::filesystem::exists(path + "/meta.properties", error)) return "it belongs to an Apache Kafka broker";
  if (std::filesystem::exists(path + "/" + storage::kConvertingDirectory, error))
    return "it holds an unfinished conversion";
  std::filesystem::create_directories(path + "/shard-0", error);
  if (error) return "it cannot be created: " + error.message();
  const auto files = storage::open_posix_file_system(path + "/shard-0");
  if (files.has_error()) return files.error().message();
  protocol::Result<void> saved = storage::save_directory_record(**files, record);
  if (saved.has_value()) saved = (*files)->sync_all();  // the new directories' own names
  return saved.has_error() ? "cannot write shard-0/directories: " + saved.error().message() : "";
}

}  // namespace

SecondaryDirectory::SecondaryDirectory(const Context& context, std::size_t index)
    : context_(context), index_(index), path_(entry().path), failed_(context.registry.lane().loop()) {
  spawn(context.registry.lane().loop(), run());
}

asio::awaitable<void> SecondaryDirectory::run() {
  LaneServices& lane = context_.registry.lane();
  std::chrono::milliseconds backoff = kDirectoryCheckInterval;
  while (monitors_.size() < kDirectoryOpeningsMax && !lane.failed()) {
    SurveyedDirectory found;
    const auto survey = [&] { found = survey_directory(path_); };
    co_await thread_.finish(lane.loop(), survey);
    std::string problem = objection(found);
    const bool is_candidate = problem.empty();
    if (is_candidate) problem = co_await open(std::move(found));
    tried_ = true;
    lane.wake_moved();
    if (problem.empty()) {
      backoff = kDirectoryCheckInterval;
      co_await watch();
    } else {
      set_problem(std::move(problem));
    }
    const std::chrono::milliseconds pause = is_candidate ? backoff : kDirectoryCheckInterval;
    if (is_candidate) backoff = std::min(2 * backoff, kDirectoryRetryIntervalMax);
    co_await delay(pause);
  }
  if (!lane.failed()) set_problem("it has failed too often; restart the broker to open it again");
}

std::string SecondaryDirectory::objection(const SurveyedDirectory& found) const {
  const storage::DirectoryRecord& own = context_.ledger.record();
  const std::vector<LogDirectory>& all = context_.registry.stores().directories();
  switch (found.kind) {
    case SurveyedDirectory::Kind::kUnusable:
      return found.problem;
    case SurveyedDirectory::Kind::kStandalone:
      return "it holds another broker's data";
    case SurveyedDirectory::Kind::kMember:
      if (found.record.metadata != own.self) return "it holds another broker's data";
      if (context_.lost.contains(found.record.self)) return "it is listed in log.dirs.lost; empty it to use it again";
      if (found.record.holds_metadata() ||
          std::ranges::count(context_.opened, found.record.self, &OpenedDirectory::in_use_as) > 0)
        return "the same directory, or a copy of it, is in use at another path";
      return {};
    case SurveyedDirectory::Kind::kEmpty:
      break;
  }
  // An empty directory may be the mount point of one that is missing.
  for (const auto& [id, last_path] : own.paths) {
    const bool is_missing = id == entry().id || std::ranges::count(all, id, &LogDirectory::id) == 0;
    if (is_missing && !context_.lost.contains(id))
      return fmt::format(
          "it is empty, and the directory that was at {} is missing; mount that, or give up its {} partitions with "
          "log.dirs.lost={}",
          last_path, context_.ledger.partition_count(id), protocol::to_text(id));
  }
  return {};
}

asio::awaitable<std::string> SecondaryDirectory::open(SurveyedDirectory found) {
  if (context_.registry.stores().all().size() + context_.registry.stores().directories().size() > kHostedStoresMax)
    co_return "directories have failed too often; restart the broker to open it";
  if (found.kind == SurveyedDirectory::Kind::kEmpty)
    found.record = {.self = random_uuid(), .metadata = context_.ledger.record().self};
  const storage::DirectoryId id = found.record.self;
  const auto opened = context_.opened.insert(context_.opened.end(), OpenedDirectory{.in_use_as = id});
  // A store that has failed keeps its files open, and with them its lock.
  const auto locker = std::ranges::find(context_.opened, id, &OpenedDirectory::stale_lock_of);
  const bool is_locked = locker != context_.opened.end();
  std::error_code unlocking;
  std::string problem;
  const auto work = [&] {
    if (is_locked) std::filesystem::remove(path_ + "/shard-0/lock", unlocking);
    problem = unlocking ? "cannot remove shard-0/lock: " + unlocking.message() : load(found, *opened);
  };
  co_await thread_.finish(context_.registry.lane().loop(), work);
  if (is_locked && !unlocking) locker->stale_lock_of = {};
  // Taking it back would delete its partitions, which have been created anew elsewhere.
  if (problem.empty() && !context_.ledger.record().paths.contains(id) && !opened->relocation->partitions().empty())
    problem = "it was given up earlier, and still holds partitions; empty it to use it again";
  if (problem.empty()) {
    go_online(*opened);
  } else {
    context_.opened.erase(opened);
  }
  co_return problem;
}

/// Runs on the directory's thread.
std::string SecondaryDirectory::load(const SurveyedDirectory& found, OpenedDirectory& into) const {
  if (found.kind == SurveyedDirectory::Kind::kEmpty)
    if (std::string problem = format_directory(path_, found.record); !problem.empty()) return problem;
  const protocol::Clock& clock = context_.registry.lane().clock();
  auto opened = open_data_directory(path_, context_.settings, clock, context_.metadata.clustered());
  if (auto* const problem = std::get_if<std::string>(&opened)) return std::move(*problem);
  auto data = std::get<std::unique_ptr<DataDirectory>>(std::move(opened));
  for (const std::string& finding : data->findings())
    log(LogLevel::kWarning, "storage", finding, {{"directory", path_}});
  const auto record = storage::load_directory_record(*data->files());
  const auto file = identify_record(path_);
  if (record.has_error() || *record != found.record || file.has_error()) return "it changed while it was being opened";
  if (const auto raised = storage::raise_to_multi_directory_format(*data->files()); raised.has_error())
    return "cannot write shard-0/identity: " + raised.error().message();
  auto relocation = storage::RelocatingStore::open(data->space(), clock);
  if (relocation.has_error()) return "cannot load the catalog of relocated segments: " + relocation.error().message();
  into.data = std::move(data);
  into.relocation = *std::move(relocation);
  into.record_file = *file;
  return {};
}

void SecondaryDirectory::go_online(OpenedDirectory& opened) {
  StoreSet& stores = context_.registry.stores();
  for (LogDirectory& other : stores.directories())
    if (other.id == opened.in_use_as) other.id = {};
  opened_ = &opened;
  store_ = &stores.add({*opened.relocation, opened.data.get(), opened.relocation.get()});
  entry() = {.path = path_, .id = opened.in_use_as, .store = store_};
  context_.ledger.set_path(opened.in_use_as, path_);
  context_.on_opened(*store_);
  store_->start();
  DiskMonitor& watchdog = monitors_.emplace_back(stores, *store_, opened.data->activity(), context_.stall_timeout);
  watchdog.on_sample([this, &watchdog] {
    // On a single broker a disk without any space still serves reads, which nobody could take over.
    if (watchdog.state() == DiskState::kHung) give_up("the disk is hung");
    if (watchdog.state() == DiskState::kUnwritable && context_.metadata.clustered())
      give_up("the disk accepts no writes");
  });
  if (cleans_) start_cleaning();
  log(LogLevel::kInfo, "storage", "a data directory is online",
      {{"directory", path_}, {"id", protocol::to_text(opened.in_use_as)}});
}

/// Returns when the store has failed and nothing of it is running any more.
asio::awaitable<void> SecondaryDirectory::watch() {
  asio::io_context& loop = context_.registry.lane().loop();
  while (!store_->failed()) {
    protocol::Result<FileIdentity> file = opened_->record_file;
    const auto check = [&] { file = identify_record(path_); };
    co_await thread_.finish(loop, check);
    if (file.has_error() && !storage::is_resource_shortage(file.error())) {
      give_up("it was unmounted, moved or deleted: " + file.error().message());
    } else if (file.has_value() && *file != opened_->record_file) {
      give_up("another directory has taken its place");
    }
    if (!store_->failed()) static_cast<void>(co_await failed_.wait(kDirectoryCheckInterval));
  }
  failed_threads_ = store_->release_threads();
  const auto join = [this] {
    cleaner_.reset();
    failed_threads_.reset();
  };
  co_await thread_.finish(loop, join);
  opened_->stale_lock_of = std::exchange(opened_->in_use_as, {});
}

void SecondaryDirectory::give_up(std::string problem) {
  if (store_->failed()) return;
  set_problem(std::move(problem));
  store_->fail();
}

void SecondaryDirectory::went_offline() {
  if (entry().problem.empty()) set_problem("a write or an fsync failed");
  entry().store = nullptr;
  failed_.fire();
}

void SecondaryDirectory::set_problem(std::string problem) {
  if (problem == entry().problem) return;
  entry().problem = std::move(problem);
  log(LogLevel::kError, "storage", "a data directory is offline: " + entry().problem, {{"directory", path_}});
}

void SecondaryDirectory::start_cleaning() {
  cleans_ = true;
  if (entry().store != nullptr)
    cleaner_ = std::make_unique<LogCleaner>(context_.registry, context_.metadata, *store_, context_.rewrite_internal);
}

void SecondaryDirectory::stop_cleaning() {
  if (entry().store != nullptr) cleaner_.reset();
}

}  // namespace braid::broker
