#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "broker/partition/read/remote_reader.h"

namespace braid::broker {

class Config;
class ObjectStore;
class RemoteLoader;

/// Serves remote reads from a bounded cache, which its own threads fill from the object store. Lane only.
class CachingRemoteReader final : public RemoteReader {
 public:
  /// The registry must outlive this object. `store` may be null. `config` returns the broker's current configuration.
  CachingRemoteReader(PartitionRegistry& registry, std::shared_ptr<ObjectStore> store, std::size_t cache_bytes,
                      std::function<std::shared_ptr<const Config>()> config);
  ~CachingRemoteReader() override;

  RemoteBatches read(const Partition& partition, const RemoteReadRequest& request,
                     storage::ReadBudget& budget) override;
  protocol::Result<EpochEnd> find_epoch_end(const Partition& partition, std::int32_t epoch) override;
  std::chrono::milliseconds fetch_wait() const override;
  std::chrono::milliseconds list_offsets_timeout() const override;
  std::string last_failure(const storage::TopicId& topic) const override;
  RemoteReadStatistics statistics() const override;

  /// Cancels the store and ends the threads.
  void stop();

 private:
  PartitionRegistry& registry_;
  const std::unique_ptr<RemoteLoader> loader_;
};

}  // namespace braid::broker
