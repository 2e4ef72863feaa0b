#include "broker/directories/directory_set.h"

#include <algorithm>
#include <utility>

#include "broker/logging/log.h"
#include "broker/runtime/random_uuid.h"

namespace braid::broker {
namespace {

std::set<storage::DirectoryId> lost_directories(const Config& config, const storage::DirectoryRecord& record) {
  const auto listed = config.list("log.dirs.lost");
  std::set<storage::DirectoryId> lost;
  for (const auto& [id, path] : record.paths)
    if (id != record.self && std::ranges::count(listed, protocol::to_text(id)) > 0) lost.insert(id);
  if (lost.size() < listed.size())
    log(LogLevel::kWarning, "storage", "log.dirs.lost lists an id that no secondary directory has; it is ignored");
  return lost;
}

}  // namespace

std::variant<storage::DirectoryRecord, std::string> record_metadata_directory(const SurveyedDirectory& found,
                                                                              storage::FileSystem& files) {
  storage::DirectoryRecord record = found.record;
  protocol::Result<void> done = protocol::ok();
  if (found.kind != SurveyedDirectory::Kind::kMember) {
    record.self = record.metadata = random_uuid();
    record.paths.emplace(record.self, found.path);
    done = storage::save_directory_record(files, record);
  }
  if (done.has_value()) done = storage::raise_to_multi_directory_format(files);
  if (done.has_error()) return "cannot prepare " + found.path + " for further directories: " + done.error().message();
  return record;
}

DirectorySet::DirectorySet(const Surroundings& of, const DirectorySurvey& survey, storage::DirectoryRecord record)
    : config_(of.config),
      ledger_(of.registry.stores(), *of.registry.stores().metadata_store().parts().directory->files(),
              std::move(record)),
      context_{.registry = of.registry,
               .metadata = of.metadata,
               .ledger = ledger_,
               .opened = of.opened,
               .settings = of.settings,
               .lost = lost_directories(of.config, ledger_.record()),
               .stall_timeout = std::chrono::milliseconds(of.config.integer("disk.stall.timeout.ms"))},
      placement_(of.registry, of.metadata, of.workers, ledger_, context_.lost) {
  StoreSet& stores = of.registry.stores();
  const storage::DirectoryRecord& own = ledger_.record();
  stores.directories().clear();
  for (const SurveyedDirectory& found : survey.directories) {
    const bool is_own = found.kind == SurveyedDirectory::Kind::kMember && found.record.metadata == own.self;
    stores.directories().push_back({.path = found.path, .id = is_own ? found.record.self : storage::DirectoryId{}});
  }
  stores.directories()[survey.metadata_index] = {survey.metadata().path, own.self, &stores.metadata_store()};
  ledger_.set_path(own.self, survey.metadata().path);
  forget_unused();

  context_.on_opened = [this](HostedStore& store) {
    if (on_store_opened_) on_store_opened_(store);
    placement_.store_opened();
  };
  stores.on_failure([this](const HostedStore& store) {
    if (context_.registry.lane().failed()) return;
    for (SecondaryDirectory& secondary : secondaries_)
      if (secondary.directory().store == &store) secondary.went_offline();
    placement_.store_failed(store);
  });
  for (std::size_t index = 0; index < survey.directories.size(); ++index)
    if (index != survey.metadata_index) secondaries_.emplace_back(context_, index);
}

/// A directory without partitions is forgotten when the operator has removed or replaced it.
void DirectorySet::forget_unused() {
  const std::vector<LogDirectory>& configured = context_.registry.stores().directories();
  const auto paths = ledger_.record().paths;
  for (const auto& [id, path] : paths) {
    if (std::ranges::count(configured, id, &LogDirectory::id) > 0 || context_.lost.contains(id)) continue;
    const auto successor = std::ranges::find(configured, path, &LogDirectory::path);
    if (successor != configured.end() && successor->id.unset()) continue;  // it may only be unmounted
    if (ledger_.partition_count(id) == 0) {
      ledger_.forget_directory(id);
    } else {
      log(LogLevel::kError, "storage",
          "a directory with partitions is not in log.dirs; add it, or list it in log.dirs.lost",
          {{"last_path", path},
           {"id", protocol::to_text(id)},
           {"partitions", std::to_string(ledger_.partition_count(id))}});
    }
  }
}

boost::asio::awaitable<std::string> DirectorySet::open() {
  LaneServices& lane = context_.registry.lane();
  const std::chrono::milliseconds timeout(
      std::min<std::int64_t>(config_.integer("log.dir.failure.timeout.ms"), INT32_MAX));
  const protocol::Instant deadline = lane.clock().now() + timeout;
  while (!std::ranges::all_of(secondaries_, &SecondaryDirectory::was_tried)) {
    static_cast<void>(co_await lane.moved_by(deadline));
    if (lane.clock().now() < deadline) continue;
    log(LogLevel::kWarning, "storage", "a data directory is not open yet; its partitions are offline until it is");
    break;
  }
  co_return std::string{};
}

void DirectorySet::on_store_opened(std::function<void(HostedStore&)> listener) {
  on_store_opened_ = std::move(listener);
  for (const SecondaryDirectory& secondary : secondaries_)
    if (secondary.directory().store != nullptr) on_store_opened_(*secondary.directory().store);
}

void DirectorySet::start_cleaning(std::function<void()> rewrite_internal) {
  context_.rewrite_internal = std::move(rewrite_internal);
  for (SecondaryDirectory& secondary : secondaries_) secondary.start_cleaning();
}

void DirectorySet::stop_cleaning() {
  for (SecondaryDirectory& secondary : secondaries_) secondary.stop_cleaning();
}

bool DirectorySet::close() {
  bool closed_all = true;
  for (const SecondaryDirectory& secondary : secondaries_) {
    const LogDirectory& directory = secondary.directory();
    if (directory.store == nullptr) continue;
    const std::string problem = directory.store->parts().directory->close();
    if (problem.empty()) continue;
    log(LogLevel::kError, "storage", "a data directory could not be closed: " + problem,
        {{"directory", directory.path}});
    closed_all = false;
  }
  return closed_all;
}

}  // namespace braid::broker
