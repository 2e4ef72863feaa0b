#include "broker/directories/directory_set.h"

#include <algorithm>
#include <utility>

#include "broker/logging/log.h"

namespace braid::broker {

DirectorySet::DirectorySet(PartitionRegistry& registry, MetadataLog& metadata, OpenedDirectories& opened,
                           const Config& config)
    : config_(config),
      lost_(DeclaredLosses::read(config, opened.record())),
      ledger_(registry.stores(), opened.record()),
      placement_(registry, metadata, ledger_, lost_),
      context_{.registry = registry,
               .metadata = metadata,
               .ledger = ledger_,
               .mover = placement_.mover(),
               .opened = opened,
               .lost = lost_.directories,
               .stall_timeout = std::chrono::milliseconds(config.integer("disk.stall.timeout.ms"))} {
  const DirectorySurvey& survey = opened.survey();
  list_directories(survey);
  forget_unused();
  context_.on_opened = [this](HostedStore& store) {
    if (on_store_opened_) on_store_opened_(store);
    placement_.store_opened();
  };
  registry.stores().on_failure([this](const HostedStore& store) {
    if (context_.registry.lane().failed()) return;
    for (Directory& directory : directories_)
      if (directory.entry().store == &store) directory.went_offline();
    placement_.store_failed(store);
  });
  directories_.emplace_back(context_, survey.metadata_index);
  for (std::size_t index = 0; index < survey.directories.size(); ++index)
    if (index != survey.metadata_index) directories_.emplace_back(context_, index);
}

void DirectorySet::list_directories(const DirectorySurvey& survey) {
  StoreSet& stores = context_.registry.stores();
  const storage::DirectoryRecord& own = ledger_.record();
  stores.directories().clear();
  for (const SurveyedDirectory& found : survey.directories) {
    const bool is_own = found.kind == SurveyedDirectory::Kind::kMember && found.record.metadata == own.self;
    stores.directories().push_back({.path = found.path, .id = is_own ? found.record.self : storage::DirectoryId{}});
  }
  stores.directories()[survey.metadata_index] = {survey.metadata().path, own.self, &stores.metadata_store()};
  ledger_.set_path(own.self, survey.metadata().path);
}

/// A directory without partitions is forgotten when the operator has removed or replaced it.
void DirectorySet::forget_unused() {
  const std::vector<LogDirectory>& configured = context_.registry.stores().directories();
  const auto paths = ledger_.record().paths;
  for (const auto& [id, path] : paths) {
    if (std::ranges::count(configured, id, &LogDirectory::id) > 0 || lost_.directories.contains(id)) continue;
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

boost::asio::awaitable<void> DirectorySet::open() {
  LaneServices& lane = context_.registry.lane();
  const protocol::Instant deadline = lane.clock().now() + directory_failure_timeout(config_);
  while (!std::ranges::all_of(directories_, &Directory::was_tried)) {
    static_cast<void>(co_await lane.moved_by(deadline));
    if (lane.clock().now() < deadline) continue;
    log(LogLevel::kWarning, "storage", "a data directory is not open yet; its partitions are offline until it is");
    break;
  }
}

void DirectorySet::on_store_opened(std::function<void(HostedStore&)> listener) {
  on_store_opened_ = std::move(listener);
  for (const Directory& directory : directories_)
    if (directory.entry().store != nullptr) on_store_opened_(*directory.entry().store);
}

void DirectorySet::start_cleaning(std::function<void(const HostedStore&)> rewrite_internal) {
  context_.rewrite_internal = std::move(rewrite_internal);
  if (context_.metadata.image()->broker->integer("log.cleaner.grace.ms") == 0)
    log(LogLevel::kWarning, "cleaner",
        "log.cleaner.grace.ms is 0, so a clock that jumps ahead deletes records at once; delete the setting to restore "
        "the protection");
  for (Directory& directory : directories_) directory.start_cleaning();
}

/// Only the metadata directory's state counts otherwise, because any other directory goes offline when it hangs.
DiskState DirectorySet::disk_state() const {
  const DiskState state = directories_.front().monitor()->state();
  const auto has_space = [](const Directory& each) { return each.is_in_state(DiskState::kHealthy); };
  return state == DiskState::kFull && std::ranges::any_of(directories_, has_space) ? DiskState::kHealthy : state;
}

bool DirectorySet::is_holding() const {
  return std::ranges::any_of(
      directories_, [](const Directory& each) { return each.cleaner() != nullptr && each.cleaner()->is_holding(); });
}

StoreMask DirectorySet::full_stores() const {
  if (!ledger_.has_file()) return 0;
  StoreMask full = 0;
  for (const Directory& directory : directories_)
    if (directory.is_in_state(DiskState::kFull)) full |= directory.entry().store->mask();
  return full;
}

void DirectorySet::stop_cleaning() {
  for (Directory& directory : directories_) directory.stop_cleaning();
}

/// The metadata directory closes last.
bool DirectorySet::close() {
  bool closed_all = true;
  for (auto next = directories_.rbegin(); next != directories_.rend(); ++next) closed_all = next->close() && closed_all;
  return closed_all;
}

}  // namespace braid::broker
