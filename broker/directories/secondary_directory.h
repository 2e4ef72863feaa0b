#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "broker/cleaner/log_cleaner.h"
#include "broker/directories/directory_ledger.h"
#include "broker/directories/directory_survey.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/disk_monitor.h"
#include "broker/runtime/trigger.h"
#include "storage/relocation/relocating_store.h"
#include "storage/store_threads.h"

namespace braid::broker {

/// A device and an inode.
using FileIdentity = std::pair<std::uint64_t, std::uint64_t>;

/// A store that a secondary directory has opened. It must outlive the loops, whose handlers hold read plans.
struct OpenedDirectory {
  storage::DirectoryId in_use_as = {};      // zero once it has failed and its threads have ended
  storage::DirectoryId stale_lock_of = {};  // set from then on, while it holds the lock of that directory
  FileIdentity record_file = {};
  std::unique_ptr<DataDirectory> data = {};
  std::unique_ptr<storage::RelocatingStore> relocation = {};
};
using OpenedDirectories = std::list<OpenedDirectory>;

/// One entry of log.dirs that does not hold the metadata. It opens the directory, takes it offline when it fails, hangs
/// or disappears, and opens it again when it is back. All that waits for its disk runs on its own thread. Lane only.
class SecondaryDirectory {
 public:
  /// What the secondary directories of a broker share. All of it outlives them.
  struct Context {
    PartitionRegistry& registry;
    MetadataLog& metadata;
    DirectoryLedger& ledger;
    OpenedDirectories& opened;
    const StorageSettings& settings;
    std::set<storage::DirectoryId> lost;
    std::chrono::milliseconds stall_timeout;
    std::function<void(HostedStore&)> on_opened = {};  // before any partition of the store is
    std::function<void()> rewrite_internal = {};       // see LogCleaner
  };

  /// `index` is its place in StoreSet::directories().
  SecondaryDirectory(const Context& context, std::size_t index);

  const LogDirectory& directory() const { return entry(); }
  /// Whether the first attempt to open it has ended.
  bool was_tried() const { return tried_; }
  /// Its store has failed.
  void went_offline();
  /// Once the metadata is loaded.
  void start_cleaning();
  /// Null while the directory is offline.
  const DiskMonitor* monitor() const { return entry().store != nullptr ? &monitors_.back() : nullptr; }
  const LogCleaner* cleaner() const { return entry().store != nullptr ? cleaner_.get() : nullptr; }
  /// At shutdown, before the stores stop.
  void stop_cleaning();

 private:
  LogDirectory& entry() const { return context_.registry.stores().directories()[index_]; }
  boost::asio::awaitable<void> run();
  /// These return why the directory stays offline, or nothing.
  std::string objection(const SurveyedDirectory& found) const;
  boost::asio::awaitable<std::string> open(SurveyedDirectory found);
  std::string load(const SurveyedDirectory& found, OpenedDirectory& into) const;
  void go_online(OpenedDirectory& opened);
  boost::asio::awaitable<void> watch();
  void give_up(std::string problem);
  void set_problem(std::string problem);

  const Context& context_;
  const std::size_t index_;
  const std::string path_;
  OpenedDirectory* opened_ = nullptr;  // these two belong to the latest opening
  HostedStore* store_ = nullptr;
  std::list<DiskMonitor> monitors_;  // one for each opening
  std::unique_ptr<LogCleaner> cleaner_;
  std::unique_ptr<storage::StoreThreads> failed_threads_;
  Trigger failed_;
  bool tried_ = false;
  bool cleans_ = false;
  Workers thread_{1};  // last, so that it ends first
};

}  // namespace braid::broker
