#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <list>
#include <set>
#include <utility>

#include "broker/directories/directory.h"
#include "broker/directories/placement/directory_placement.h"

namespace braid::broker {

/// The data directories of a broker, one or several, and the placement of partitions in them. Lane only.
class DirectorySet {
 public:
  /// Starts the metadata store, and begins to open the other directories. The metadata must not be started yet. The
  /// references must outlive this object.
  DirectorySet(PartitionRegistry& registry, MetadataLog& metadata, OpenedDirectories& opened, const Config& config);

  /// Waits for the directories to open. One that takes longer than log.dir.failure.timeout.ms comes online later.
  boost::asio::awaitable<void> open();
  /// The listener is called for each store that is open, and each that opens later, before it is read.
  void on_store_opened(std::function<void(HostedStore&)> listener);
  /// The listener is called periodically, to read disk_state() and full_stores().
  void on_sample(std::function<void()> listener) { context_.on_sample = std::move(listener); }
  /// Once the metadata is loaded. See LogCleaner for the argument.
  void start_cleaning(std::function<void(const HostedStore&)> rewrite_internal);

  DirectoryPlacement& placement() { return placement_; }
  /// The metadata directory comes first.
  const std::list<Directory>& all() const { return directories_; }
  /// The state of the broker as a whole, which is full only if all its online directories are.
  DiskState disk_state() const;
  /// Empty for a broker that has only ever had one directory, for which disk_state() is enough.
  StoreMask full_stores() const;
  /// Whether the cleaner of some directory holds deletions back; see storage::GracePeriod.
  bool is_holding() const;

  /// At shutdown, before the stores stop.
  void stop_cleaning();
  /// After they have stopped. Returns false if a store could not be closed.
  bool close();

 private:
  void list_directories(const DirectorySurvey& survey);
  void forget_unused();

  const Config& config_;
  const DeclaredLosses lost_;
  DirectoryLedger ledger_;
  DirectoryPlacement placement_;
  Directory::Context context_;
  std::function<void(HostedStore&)> on_store_opened_;
  std::list<Directory> directories_;
};

}  // namespace braid::broker
