#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <set>

#include "broker/metadata/service/metadata_log.h"
#include "broker/metadata/tiering_decisions.h"
#include "broker/runtime/workers.h"
#include "broker/tiering/service/task_store.h"
#include "broker/tiering/service/upload_throttle.h"

namespace braid::broker {

class DirectorySet;

/// The broker's keys, as they are now.
struct TieringConfig {
  std::int64_t task_interval_ms = 0;
  std::int64_t retry_ms = 0;
  std::int64_t retry_ms_max = 0;
  std::size_t uploads_max = 0;
  std::size_t sweeps_max = 0;
  bool verifies_records = true;

  Backoff backoff() const { return {std::chrono::milliseconds(retry_ms), std::chrono::milliseconds(retry_ms_max)}; }
};

/// What the parts of the tiering service share. Lane only, unless a member's class says otherwise.
class TieringContext {
 public:
  using Work = std::function<void()>;

  /// The references must outlive this object. `objects` may be null.
  TieringContext(PartitionRegistry& partitions, MetadataLog& log, const DirectorySet& disks,
                 std::shared_ptr<ObjectStore> objects);

  PartitionRegistry& registry;
  MetadataLog& metadata;
  const DirectorySet& directories;
  const std::shared_ptr<ObjectStore> store;
  LaneServices& lane = registry.lane();
  const WriterId writer;
  StoreHealth health{lane.clock()};
  RemoteWriteCounters counters;
  UploadThrottle throttle;
  LogRate partition_error_rate;
  LogRate loss_rate;

  const TieringConfig& config() const { return config_; }
  void configure(const Config& broker);
  /// The time for pauses. No jump of the wall clock moves it.
  std::int64_t now_ms() const { return lane.steady_now().milliseconds; }
  std::int64_t wall_ms() const { return lane.clock().wall_now().milliseconds; }
  std::string cluster_id() const { return metadata.state().cluster_id(); }

  /// The latest metadata that a power loss cannot take back. Null if the metadata store has failed.
  boost::asio::awaitable<std::shared_ptr<const MetadataImage>> durable_image();
  /// `decide` must stay alive until this returns. It fails like MetadataLog::commit().
  boost::asio::awaitable<protocol::Result<void>> commit(const std::function<void(TieringDecision&)>& decide);
  /// Runs blocking work on a thread. Shutdown cancels `control`. Both must stay alive until this returns.
  boost::asio::awaitable<void> run(TaskControl& control, const Work& work);
  TaskStore task_store(TaskControl& control, StoreActivity activity, RemoteWriteCounters* topic = nullptr);
  /// Cancels all work and waits for it.
  void stop();

 private:
  TieringConfig config_;
  std::shared_ptr<const MetadataImage> durable_;
  std::set<TaskControl*> running_;
  std::size_t thread_count_ = 0;
  std::list<Workers> pools_;  // only the last one takes work; a larger one is added when the keys ask for more threads
};

std::uint64_t random_tiering_number();

}  // namespace braid::broker
