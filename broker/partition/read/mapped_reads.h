#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "broker/metrics/sent_bytes.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/workers.h"
#include "protocol/base/clock.h"
#include "storage/env/mapping_cache.h"
#include "storage/env/mapping_set.h"

namespace braid::broker {

/// The broker's file mappings, through which fetches and replica catch-up send batches without copying them
/// (docs/decisions/zero_copy.md). Thread-safe unless a function says otherwise.
class MappedReads {
 public:
  /// The lane's loop, the workers and the clock must outlive this object.
  MappedReads(bool enabled, boost::asio::io_context& lane, Workers& workers, const protocol::Clock& clock);

  /// The descriptors that mapped files and the loops' pipes may take beyond their part of kReservedDescriptors.
  static std::int64_t extra_descriptors(std::size_t loop_count);

  /// For ReadPlan::mappings. Null if fetch.zero.copy.enable is false.
  storage::MappingCache* mappings() { return enabled_ ? &cache_ : nullptr; }
  /// Lane. Must follow each read that was given mappings(), so that they expire.
  void schedule_sweep();

  /// Runs storage::reload_batches() on a worker, and then calls `done` with the result on `loop`.
  void reload(storage::MappingSet files, std::vector<protocol::ByteView> pieces, boost::asio::io_context& loop,
              std::function<void(bool)> done);

  SentBytes& fetch_bytes() { return fetch_bytes_; }
  SentBytes& catch_up_bytes() { return catch_up_bytes_; }
  void count_prefetched(std::size_t bytes) { prefetched_bytes_ += bytes; }
  MappedReadStatistics statistics() const;

 private:
  const bool enabled_;
  boost::asio::io_context& lane_;
  Workers& workers_;
  storage::MappingCache cache_;
  SentBytes fetch_bytes_;
  SentBytes catch_up_bytes_;
  std::atomic<std::uint64_t> prefetched_bytes_{0};
  std::atomic<std::uint64_t> reloads_{0};

  // Owned by the lane.
  Timer sweep_timer_;
  bool sweep_scheduled_ = false;
};

}  // namespace braid::broker
