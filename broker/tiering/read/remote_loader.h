#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/logging/log_rate.h"
#include "broker/metrics/remote_read_statistics.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/workers.h"
#include "broker/tiering/read/range_cache.h"

namespace braid::broker {

class Config;
class PartitionRegistry;

/// The broker's keys for remote reads.
struct RemoteReadSettings {
  std::size_t threads = 1;
  double bytes_per_second = 0;
  std::chrono::milliseconds fetch_wait{0};
  std::chrono::milliseconds list_offsets_timeout{0};
  std::chrono::milliseconds retry_backoff{0};
};

/// Runs the loads of remote reads on threads of its own, within the fetch quota, and caches their results. Loads that
/// readers wait for start before any read-ahead, indexes and blocks in turn, each in the order of their requests. A
/// partition's followers are woken when such a load has ended or should be requested again, so nothing is retried
/// unless somebody still wants it.
///
/// Without requests it has no threads, no timer and no cached data. Lane only.
class RemoteLoader {
 public:
  using CurrentConfig = std::function<std::shared_ptr<const Config>()>;
  enum class Kind : std::uint8_t { kIndex, kBlocks };
  struct Request {
    Kind kind = Kind::kIndex;
    std::string name;
    storage::BatchOffsets offsets;
    std::size_t bytes = 0;
    CachedRange::Owner owner;
    UploadId manifest;
    CachedRange::Load load;
  };

  /// The registry must outlive this object. Without a store, every load fails as during an outage.
  RemoteLoader(PartitionRegistry& registry, std::shared_ptr<ObjectStore> store, std::size_t cache_bytes,
               CurrentConfig config);
  ~RemoteLoader();

  const RemoteReadSettings& settings();
  RangeCache& cache(Kind kind) { return kind == Kind::kIndex ? indexes_ : blocks_; }

  /// Queues a load that a reader waits for. Returns null if too many are queued.
  CachedRange* demand(Request request);
  /// Queues a load that nobody waits for yet. Returns null if memory or the quota is short.
  CachedRange* load_ahead(Request request);
  /// Records that a reader waits for an entry that is not ready. A queued read-ahead becomes a demand.
  void await(CachedRange& entry);
  /// Moves the partition's queued demands to the front, and makes them urgent.
  void hurry(const CachedRange::Owner& owner);
  /// How many loads the store has answered so far. It stands still during an outage.
  std::uint64_t answered_loads() const { return answered_loads_; }
  /// Starts the queued loads that can start. It may evict entries, so a reader calls it when it is done with them.
  void start_queued();

  /// Logs a failure at a limited rate, and remembers it for last_failure().
  void report(const CachedRange::Owner& owner, const std::string& message, bool is_outage);
  /// The message of a recent failure of the topic, or nothing.
  std::string last_failure(const storage::TopicId& topic) const;
  RemoteReadStatistics statistics();
  /// Cancels the store, and waits for the running loads. No load starts afterwards.
  void stop();

 private:
  struct Queued {
    Kind kind = Kind::kIndex;
    CachedRange* entry = nullptr;
  };
  struct LastFailure {
    std::string message;
    protocol::Instant at;
  };

  protocol::Instant now() const;
  CachedRange& add(Request request);
  bool has_demands() const { return !demands_[0].empty() || !demands_[1].empty(); }
  bool is_within_quota();
  Queued take_next();
  void start(Queued next);
  void finish(Queued done, Workers& thread, ObjectResult<RemoteContent> result);
  void wake(const CachedRange::Owner& owner);
  void schedule_tick(std::chrono::milliseconds delay);
  void tick();
  bool expire(CachedRange& entry, std::set<CachedRange::Owner>& woken);

  PartitionRegistry& registry_;
  const std::shared_ptr<ObjectStore> store_;
  const CurrentConfig current_config_;
  std::shared_ptr<const Config> config_;  // that settings_ were read from
  RemoteReadSettings settings_;

  RangeCache indexes_;
  RangeCache blocks_;
  std::array<std::deque<CachedRange*>, 2> demands_;  // by Kind; they reserve their memory when they start
  std::deque<Queued> ahead_;                         // they have reserved it
  std::set<CachedRange::Owner> refused_;
  Kind last_started_ = Kind::kBlocks;  // of the demands

  double debt_bytes_ = 0;  // what has been read beyond the quota
  protocol::Instant debt_at_;
  Timer timer_;
  protocol::Instant tick_at_ = protocol::Instant::max();
  LogRate outage_log_rate_;
  LogRate loss_log_rate_;  // separate, so that an outage cannot hide the key of a missing or damaged object
  std::map<storage::TopicId, LastFailure> failures_;
  std::uint64_t answered_loads_ = 0;
  std::size_t running_ = 0;
  bool is_stopped_ = false;

  std::vector<Workers*> idle_threads_;
  std::vector<std::unique_ptr<Workers>> threads_;  // one thread each; last, so that they end first
};

}  // namespace braid::broker
