#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <memory>
#include <vector>

#include "broker/runtime/outcome.h"
#include "storage/types.h"

namespace braid::broker {

class Config;
class DirectorySet;
class GroupCoordinator;
class MetadataLog;
class ObjectStore;
class PartitionRegistry;
class Peers;
class ShareCoordinator;
struct TieringStatus;

/// The object store that the configuration names. Null unless remote.log.storage.system.enable is true and
/// remote.storage.url is set.
Outcome<std::shared_ptr<ObjectStore>> open_tiered_storage(const Config& config);

struct LogStartChange {
  storage::TopicId topic;
  std::int32_t index = 0;
  storage::LeaderEpoch epoch;
  storage::Offset start;  // not above the high watermark
};

/// The write side of tiered storage: uploads, retention and deletions. It has no thread without an object store, and no
/// timer unless it hosts a tiered partition or has objects to delete. Lane only.
class Tiering {
 public:
  /// The references must outlive this object. `store` may be null.
  Tiering(PartitionRegistry& registry, MetadataLog& metadata, const DirectorySet& directories, GroupCoordinator& groups,
          ShareCoordinator& shares, Peers& peers, std::shared_ptr<ObjectStore> store);
  ~Tiering();

  /// Once the metadata is loaded.
  void start();
  /// After the loops have ended. Cancels all calls of the object store, also those of readers.
  void stop();

  /// Commits higher log starts of tiered partitions, which needs no object store. It leaves out those that this broker
  /// no longer leads in the given epoch. Fails like MetadataLog::commit().
  boost::asio::awaitable<protocol::Result<void>> commit_starts(std::vector<LogStartChange> changes);

  TieringStatus status() const;
  /// The same, but the lane's other work runs between topics.
  boost::asio::awaitable<TieringStatus> load_status() const;

 private:
  class Service;

  TieringStatus status_without_topics() const;

  const std::unique_ptr<Service> service_;
};

}  // namespace braid::broker
