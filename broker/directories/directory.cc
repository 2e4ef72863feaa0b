#include "broker/directories/directory.h"

#include <fmt/format.h>
#include <algorithm>
#include <utility>

#include "broker/directories/limits.h"
#include "broker/directories/placement/copy_rules.h"
#include "broker/logging/log.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/env/resource_shortage.h"

namespace braid::broker {

namespace asio = boost::asio;

namespace {

constexpr const char* kUnwritableProblem = "the disk accepts no writes";

/// A directory without space opens, but fails again at once, which would use up its openings. It blocks.
bool is_still_without_space(storage::FileSystem& files) {
  constexpr std::uint64_t kProbeBytes = std::uint64_t{1} << 20;
  const auto allocate = [&files] -> protocol::Result<void> {
    TRY(const auto file, files.open("space-probe", {.mode = storage::OpenMode::kCreate}));
    TRY_DO(files.remove_file("space-probe"));
    return storage::occupy_space(*file, kProbeBytes);
  };
  return storage::is_disk_full(allocate());
}

void close_failed_store(DataDirectory& data) {
  data.layout.abandon();
  data.store->relocated_files().cache().close_all();
}

/// A directory that the ledger does not list was either given up, or added after the backup from which the metadata
/// directory was restored. The partitions of one that was given up have been created anew.
std::string objection_to_unrecorded(const Directory::Context& context, const storage::LogStore& store) {
  std::string objection;
  for (const storage::PartitionId stored : store.partitions()) {
    const storage::PartitionView view = store.view(stored);
    const DirectoryLedger::Location recorded = context.ledger.locate({view.topic, view.queue.value});
    if (context.metadata.clustered() ||
        (recorded.stored &&
         was_created_anew(CopyExtent::of(recorded.store->log().view(*recorded.stored)), CopyExtent::of(view))))
      return "it was given up earlier, and still holds partitions; empty it to use it again";
    if (recorded.id && recorded.store == nullptr && !context.lost.contains(*recorded.id))
      objection = "the metadata directory does not list it, and the directories of its partitions are not all online";
  }
  return objection;
}

}  // namespace

Directory::Directory(const Context& context, std::size_t index)
    : context_(context),
      index_(index),
      path_(entry().path),
      store_(entry().store),
      failed_(context.registry.lane().loop()) {
  if (holds_metadata()) {
    tried_ = true;
    start_store();
  } else {
    thread_ = std::make_unique<Workers>(1);
    spawn(context.registry.lane().loop(), run());
  }
}

void Directory::start_store() {
  store_->start();
  monitors_.emplace_back(context_.registry.stores(), *store_, context_.stall_timeout, [this] {
    if (holds_metadata()) {
      if (context_.on_sample) context_.on_sample();
    } else if (is_in_state(DiskState::kHung)) {
      give_up("the disk is hung");
    } else if (is_in_state(DiskState::kUnwritable) && context_.metadata.clustered()) {
      // On a single broker a disk without any space still serves reads, which nobody could take over.
      give_up(kUnwritableProblem);
    }
  });
  if (cleans_) start_cleaning();
}

asio::awaitable<void> Directory::run() {
  LaneServices& lane = context_.registry.lane();
  Backoff backoff(kDirectoryCheckInterval, kDirectoryRetryIntervalMax);
  while (monitors_.size() < kDirectoryOpeningsMax && !lane.failed()) {
    SurveyedDirectory found;
    bool lacks_space = entry().problem == kUnwritableProblem;
    const auto survey = [&] {
      found = context_.opened.survey_again(path_);
      lacks_space = lacks_space &&
                    context_.opened.identify_record(path_) == protocol::Result<FileIdentity>(opened_->record_file) &&
                    is_still_without_space(*opened_->data->files);
    };
    co_await thread_->finish(lane.loop(), survey);
    std::string problem = lacks_space ? kUnwritableProblem : objection(found);
    const bool is_candidate = problem.empty();
    if (is_candidate) problem = co_await open(std::move(found));
    tried_ = true;
    lane.wake_moved();
    if (problem.empty()) {
      backoff.reset();
      co_await watch();
    } else {
      set_problem(std::move(problem));
    }
    const std::chrono::milliseconds pause = is_candidate ? backoff.next() : kDirectoryCheckInterval;
    co_await delay(pause);
  }
  if (!lane.failed()) set_problem("it has failed too often; restart the broker to open it again");
}

std::string Directory::objection(const SurveyedDirectory& found) const {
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
          std::ranges::count(context_.opened.secondaries(), found.record.self, &OpenedDirectory::in_use_as) > 0)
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

asio::awaitable<std::string> Directory::open(SurveyedDirectory found) {
  if (context_.registry.stores().all().size() + context_.registry.stores().directories().size() > kHostedStoresMax)
    co_return "directories have failed too often; restart the broker to open it";
  if (found.kind == SurveyedDirectory::Kind::kEmpty)
    found.record = {.self = random_uuid(), .metadata = context_.ledger.record().self};
  const storage::DirectoryId id = found.record.self;
  std::list<OpenedDirectory>& openings = context_.opened.secondaries();
  const auto opened = openings.insert(openings.end(), OpenedDirectory{.in_use_as = id});
  // A store that has failed keeps its lock.
  const auto locker = std::ranges::find(openings, id, &OpenedDirectory::stale_lock_of);
  const bool is_locked = locker != openings.end();
  boost::system::error_code unlocking;
  std::string problem;
  const auto work = [&] {
    if (is_locked) unlocking = context_.opened.remove_lock(path_).error();
    problem = unlocking ? "cannot remove shard-0/lock: " + unlocking.message()
                        : context_.opened.open_secondary(found, *opened);
    // The reads that waited for a hung disk have opened files again.
    if (opened_ != nullptr) close_failed_store(*opened_->data);
  };
  co_await thread_->finish(context_.registry.lane().loop(), work);
  if (is_locked && !unlocking) locker->stale_lock_of = {};
  if (problem.empty() && !context_.ledger.record().paths.contains(id))
    problem = objection_to_unrecorded(context_, *opened->data->store);
  if (problem.empty()) {
    go_online(*opened);
  } else {
    openings.erase(opened);
  }
  co_return problem;
}

void Directory::go_online(OpenedDirectory& opened) {
  StoreSet& stores = context_.registry.stores();
  for (LogDirectory& other : stores.directories())
    if (other.id == opened.in_use_as) other.id = {};
  opened_ = &opened;
  store_ = &stores.add(parts_of(*opened.data));
  mutable_entry() = {.path = path_, .id = opened.in_use_as, .store = store_};
  context_.ledger.set_path(opened.in_use_as, path_);
  context_.on_opened(*store_);
  start_store();
  log(LogLevel::kInfo, "storage", "a data directory is online",
      {{"directory", path_}, {"id", protocol::to_text(opened.in_use_as)}});
}

/// Returns when the store has failed and nothing of it is running any more.
asio::awaitable<void> Directory::watch() {
  asio::io_context& loop = context_.registry.lane().loop();
  while (!store_->failed()) {
    protocol::Result<FileIdentity> file = opened_->record_file;
    const auto check = [&] { file = context_.opened.identify_record(path_); };
    co_await thread_->finish(loop, check);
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
    close_failed_store(*opened_->data);
  };
  co_await thread_->finish(loop, join);
  opened_->stale_lock_of = std::exchange(opened_->in_use_as, {});
}

void Directory::give_up(std::string problem) {
  if (store_->failed()) return;
  set_problem(std::move(problem));
  store_->fail();
}

void Directory::went_offline() {
  if (entry().problem.empty()) set_problem("a write or an fsync failed");
  mutable_entry().store = nullptr;
  failed_.fire();
}

void Directory::set_problem(std::string problem) {
  if (problem == entry().problem) return;
  mutable_entry().problem = std::move(problem);
  log(LogLevel::kError, "storage", "a data directory is offline: " + entry().problem, {{"directory", path_}});
}

void Directory::start_cleaning() {
  cleans_ = true;
  if (entry().store != nullptr && store_->parts().relocation != nullptr)
    cleaner_ = std::make_unique<LogCleaner>(context_.registry, context_.metadata, context_.mover, *store_,
                                            context_.rewrite_internal);
}

void Directory::stop_cleaning() {
  if (entry().store != nullptr) cleaner_.reset();
}

bool Directory::close() {
  if (entry().store == nullptr) return true;
  const protocol::Result<void> closed = store_->parts().directory->layout.close();
  if (closed.has_error())
    log(LogLevel::kError, "storage",
        std::string(holds_metadata() ? "the" : "a") +
            " data directory could not be closed: " + closed.error().message(),
        {{"directory", path_}});
  return closed.has_value();
}

}  // namespace braid::broker
