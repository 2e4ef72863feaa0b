#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>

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
  void note_pending(const Partition& partition, storage::Offset from) override;
  std::optional<OverdueRead> find_overdue(const Partition& partition, storage::Offset from) const override;
  boost::asio::awaitable<void> load_overdue(Partition& partition, storage::ReadRequest request,
                                            protocol::Instant deadline) override;
  std::chrono::milliseconds fetch_wait() const override;
  std::chrono::milliseconds list_offsets_timeout() const override;
  std::string last_failure(const storage::TopicId& topic) const override;
  RemoteReadStatistics statistics() const override;

  /// Cancels the store and ends the threads.
  void stop();

 private:
  using Position = std::tuple<storage::TopicId, std::int32_t, std::int64_t>;
  struct PendingRead {
    protocol::Instant turn_at = {};
    protocol::Instant asked_at = {};
    std::uint64_t answered_loads = 0;  // of the loader, at `asked_at`
  };
  enum class Loaded : std::uint8_t { kReady, kPending, kFailed };

  static Position position_of(const Partition& partition, storage::Offset offset);
  protocol::Instant now() const;
  /// Requests the first batches of a read urgently, and takes none of them.
  Loaded hurry(const Partition& partition, storage::ReadRequest request);

  PartitionRegistry& registry_;
  const std::unique_ptr<RemoteLoader> loader_;
  std::map<Position, PendingRead> pending_;  // until batches are read there
};

}  // namespace braid::broker
