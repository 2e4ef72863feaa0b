#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "storage/forward.h"
#include "storage/types.h"

namespace braid::broker {

class HostedStore;
class LaneServices;
class ReplicationHooks;
struct DataDirectory;

/// A set of stores, with one bit for each HostedStore::index().
using StoreMask = std::uint64_t;
inline constexpr std::size_t kHostedStoresMax = 64;

/// An open store. All of it must outlive the StoreSet and the loops.
struct StoreParts {
  storage::LogStore& log;
  DataDirectory* directory = nullptr;              // null for a store in memory
  storage::RelocatingStore* relocation = nullptr;  // the same object as `log`; null for a store in memory
};

/// One entry of log.dirs.
struct LogDirectory {
  std::string path = {};         // empty for a store in memory
  protocol::Uuid id = {};        // of its store; zero until that is known
  HostedStore* store = nullptr;  // null while the directory is offline
  std::string problem = {};      // why it is offline
};

/// A request that waits for space in one or more stores.
class RoomWaiter {
 public:
  virtual ~RoomWaiter() = default;
  virtual StoreMask stores() const = 0;
  /// Returns true if it has succeeded or given up.
  virtual bool try_again() = 0;
  /// False if it can only fail now, so that try_again() returns true without writing.
  virtual bool needs_space() const = 0;
};

/// The stores of a broker, and the requests that wait for space in them. Lane only.
class StoreSet {
 public:
  using FailureListener = std::function<void(HostedStore&)>;

  /// `metadata` becomes the store of the only directory. `fatal` is called once if that store fails: the process should
  /// then exit. Producers are forgotten when they were silent for `producer_expiration_ms`.
  StoreSet(LaneServices& services, const StoreParts& metadata, std::int64_t producer_expiration_ms,
           std::function<void()> fatal);
  ~StoreSet();

  LaneServices& lane() const { return lane_; }
  /// Adds a store that is not started yet. There must be fewer than kHostedStoresMax.
  HostedStore& add(const StoreParts& parts);
  /// Every store that was ever added, including those that have failed.
  std::span<HostedStore* const> all() const { return all_; }
  HostedStore& metadata_store() const { return *all_.front(); }
  /// In the order of log.dirs. Only the code that opens directories changes them.
  std::vector<LogDirectory>& directories() { return directories_; }
  /// Null if the store has failed.
  const LogDirectory* directory_of(const HostedStore& store) const;

  /// No append follows. Waits for the disks.
  void stop();
  /// The listener is called once for each store that fails, after its waiters have been notified.
  void on_failure(FailureListener listener) { failure_listeners_.push_back(std::move(listener)); }
  void set_producer_expiration(std::int64_t expiration_ms);
  /// Null on a single broker.
  ReplicationHooks* replication() const { return replication_; }
  void replicate(ReplicationHooks& hooks);

  /// A waiter is retried only when no earlier one waits for any of its stores, which keeps each partition in order.
  void await_room(std::unique_ptr<RoomWaiter> waiter);
  bool room_is_awaited(StoreMask stores) const;
  std::size_t room_waiter_count() const { return room_waiters_.size(); }
  /// Partitions have changed their stores, so the waiters are asked for theirs again.
  void reassign_room_waiters();
  void retry_room_waiters();
  /// A partition has stopped accepting writes. Whatever waits for a disk on its behalf soon gets its error instead.
  void release_refused_writers();

 private:
  friend class HostedStore;
  struct Waiting {
    std::unique_ptr<RoomWaiter> waiter;
    StoreMask stores = 0;
  };

  void count_waiter(StoreMask stores);
  void uncount_waiter(StoreMask stores);
  void lane_failed();
  void report_failure(HostedStore& store);

  LaneServices& lane_;
  const std::function<void()> on_fatal_;
  std::int64_t producer_expiration_ms_;
  std::vector<std::unique_ptr<HostedStore>> owned_;
  std::vector<HostedStore*> all_;
  std::vector<LogDirectory> directories_;
  std::vector<FailureListener> failure_listeners_;
  ReplicationHooks* replication_ = nullptr;
  std::list<Waiting> room_waiters_;
  bool is_release_posted_ = false;
};

/// For each store, the highest log position that an operation depends on.
class StorePositions {
 public:
  void add(HostedStore& store, storage::LogPosition position);
  void add(const StorePositions& other);
  /// Fsyncs all stores in parallel. Returns those that have failed instead.
  boost::asio::awaitable<StoreMask> synced() const;
  /// The same, but it fails with disk_full instead of waiting for a writer that stays without space, with not_yet at
  /// the deadline, and otherwise with failed. After the first two errors, the writes may still become durable.
  boost::asio::awaitable<protocol::Result<void>> synced_unless_full(
      LaneServices& lane, protocol::Instant deadline = protocol::Instant::max()) const;

 private:
  void request_syncs() const;

  std::vector<std::pair<HostedStore*, storage::LogPosition>> positions_;
};

}  // namespace braid::broker
