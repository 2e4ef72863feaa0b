#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "broker/metrics/sent_bytes.h"
#include "broker/runtime/published.h"
#include "broker/runtime/timer.h"
#include "protocol/base/clock.h"
#include "storage/env/mapping_cache.h"
#include "storage/env/mapping_set.h"

namespace braid::broker {

class Config;
class HostedStore;

/// The broker's file mappings, through which fetches and replica catch-up send batches without copying them
/// (docs/internals/decisions/zero_copy.md). Thread-safe unless a function says otherwise.
class MappedReads {
 public:
  /// The lane's loop, the clock and the stores that are given to mappings() must outlive this object.
  MappedReads(const Config& config, boost::asio::io_context& lane, const protocol::Clock& clock);
  /// Waits for the reads that use its mappings.
  ~MappedReads();

  /// The descriptors that mapped files and the loops' pipes may take beyond their part of kReservedDescriptors.
  static std::int64_t extra_descriptors(std::size_t loop_count);

  /// Lane. For ReadPlan::mappings. Null if fetch.zero.copy.enable is false.
  storage::MappingCache* mappings(HostedStore& store);
  protocol::Instant now() const { return clock_.now(); }
  /// Lane. Must follow each read that was given mappings(), so that they expire.
  void schedule_sweep();

  /// Runs storage::reload_batches() on the reader threads of the files' stores, and then calls `done` with the result
  /// on `loop`.
  void reload(storage::MappingSet files, std::vector<protocol::ByteView> pieces, boost::asio::io_context& loop,
              std::function<void(bool)> done);

  /// Whether a response with these files keeps a deleted one beyond fetch.deleted.files.max.bytes or .ms. It can no
  /// longer be sent, and its connection must close.
  bool has_abandoned(const storage::MappingSet& files) const;
  void count_abandoned_response() { ++abandoned_responses_; }

  SentBytes& fetch_bytes() { return fetch_bytes_; }
  SentBytes& catch_up_bytes() { return catch_up_bytes_; }
  void count_prefetched(std::size_t bytes) { prefetched_bytes_ += bytes; }
  /// Lane.
  MappedReadStatistics statistics() const;

 private:
  /// Each store has its own mappings, because looking at a file or closing it can wait for its disk.
  struct Disk {
    Disk(HostedStore& of_store, const protocol::Clock& clock);

    HostedStore& store;
    storage::MappingCache cache;
    storage::MappingCache::Held held;
    bool is_sweeping = false;
  };
  struct Reload;

  void sweep(Disk& disk);
  void publish_abandoned();
  void reload_next(const std::shared_ptr<Reload>& request);

  const bool enabled_;
  const storage::DeletedFileLimits deleted_limits_;
  boost::asio::io_context& lane_;
  const protocol::Clock& clock_;
  Published<std::vector<protocol::ByteView>> abandoned_;
  SentBytes fetch_bytes_;
  SentBytes catch_up_bytes_;
  std::atomic<std::uint64_t> prefetched_bytes_{0};
  std::atomic<std::uint64_t> reloads_{0};
  std::atomic<std::uint64_t> abandoned_responses_{0};

  // Owned by the lane.
  std::list<Disk> disks_;
  Timer sweep_timer_;
  bool sweep_scheduled_ = false;
};

}  // namespace braid::broker
