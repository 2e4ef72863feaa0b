#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>

#include "broker/runtime/outcome.h"

namespace braid::broker {

class Config;
class DirectorySet;
class MetadataLog;
class ObjectStore;
class PartitionRegistry;
struct TieringStatus;

/// The object store that the configuration names. Null unless remote.log.storage.system.enable is true and
/// remote.storage.url is set.
Outcome<std::shared_ptr<ObjectStore>> open_tiered_storage(const Config& config);

/// The write side of tiered storage: uploads, retention and deletions. It has no thread or timer until a tiered topic
/// needs one. Lane only, unless noted.
class Tiering {
 public:
  /// The references must outlive this object. `store` may be null.
  Tiering(PartitionRegistry& registry, MetadataLog& metadata, const DirectorySet& directories,
          std::shared_ptr<ObjectStore> store);
  ~Tiering();

  /// Once the metadata is loaded.
  void start();
  /// After the loops have ended. Cancels all calls of the object store, also those of readers.
  void stop();

  TieringStatus status() const;

 private:
  class Service;
  const std::unique_ptr<Service> service_;
};

}  // namespace braid::broker
