#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>

#include "broker/directories/disks/directory_ledger.h"
#include "broker/directories/disks/disk_monitor.h"
#include "broker/directories/disks/opened_directories.h"
#include "broker/directories/log_cleaner.h"
#include "broker/runtime/trigger.h"
#include "storage/threads/store_threads.h"

namespace braid::broker {

/// One entry of log.dirs, with its store, disk monitor and cleaner. Lane only.
///
/// The metadata directory is open from the start, and its failure ends the process. Any other directory opens in the
/// background, goes offline when it fails, hangs or disappears, and opens again when it is back. It has a thread for
/// everything that waits for its disk.
class Directory {
 public:
  /// What the directories of a broker share. All of it outlives them.
  struct Context {
    PartitionRegistry& registry;
    MetadataLog& metadata;
    DirectoryLedger& ledger;
    const ReplicaMover& mover;
    OpenedDirectories& opened;
    const std::set<storage::DirectoryId>& lost;
    std::chrono::milliseconds stall_timeout;
    std::function<void(HostedStore&)> on_opened = {};  // for a secondary store, before any of its partitions is open
    std::function<void()> on_sample = {};              // after each sample of the metadata directory's disk
    std::function<void(const HostedStore&)> rewrite_internal = {};  // see LogCleaner
  };

  /// `index` is its place in StoreSet::directories().
  Directory(const Context& context, std::size_t index);

  const LogDirectory& entry() const { return context_.registry.stores().directories()[index_]; }
  /// Whether the first attempt to open it has ended.
  bool was_tried() const { return tried_; }
  /// Null while the directory is offline.
  const DiskMonitor* monitor() const { return entry().store != nullptr ? &monitors_.back() : nullptr; }
  const LogCleaner* cleaner() const { return entry().store != nullptr ? cleaner_.get() : nullptr; }
  bool is_in_state(DiskState state) const { return monitor() != nullptr && monitor()->state() == state; }

  /// Its store has failed.
  void went_offline();
  /// Once the metadata is loaded.
  void start_cleaning();
  /// At shutdown, before the stores stop.
  void stop_cleaning();
  /// After the stores have stopped. Returns false if its store could not be closed.
  bool close();

 private:
  LogDirectory& mutable_entry() { return context_.registry.stores().directories()[index_]; }
  bool holds_metadata() const { return store_ == &context_.registry.stores().metadata_store(); }
  void start_store();
  boost::asio::awaitable<void> run();
  /// These return why the directory stays offline, or nothing.
  std::string objection(const SurveyedDirectory& found) const;
  boost::asio::awaitable<std::string> open(SurveyedDirectory found);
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
  std::unique_ptr<Workers> thread_;  // last, so that it ends first
};

}  // namespace braid::broker
