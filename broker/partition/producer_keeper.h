#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "broker/partition/partition.h"
#include "protocol/base/clock.h"
#include "storage/log_store.h"

namespace braid::broker {

/// Has the store keep what partitions know of their producers, so that a start reads little of them again: of every
/// partition that was appended to, once so many bytes were appended to all of them together. The lane's.
class ProducerKeeper {
 public:
  /// The store outlives it. Producers silent for `expiration_ms` are forgotten.
  ProducerKeeper(storage::LogStore& store, std::int64_t expiration_ms) : store_(store), expiration_ms_(expiration_ms) {}

  enum class Patience : std::uint8_t { kWaits, kGoesOn };
  /// Restores partitions that are not served yet, from their stored state and the batches after it. Waits for the disk.
  /// With kWaits, returns those whose queues are being rebuilt, to be tried again later.
  std::vector<Partition*> restore(std::span<Partition* const> partitions, protocol::WallTime now, Patience patience);

  void set_expiration(std::int64_t expiration_ms) { expiration_ms_ = expiration_ms; }

  void appended(Partition& partition, std::size_t bytes);
  /// Forgets who was silent too long.
  void expire(Partition& partition, protocol::WallTime now) const;

  /// Keeps some of what is due: at least one partition, and not many bytes.
  void turn(protocol::WallTime now);
  /// All of it, as the last thing before a clean stop.
  void keep_all(protocol::WallTime now);

 private:
  using Unkept = boost::intrusive::list<Partition, boost::intrusive::base_hook<Partition::UnkeptHook>,
                                        boost::intrusive::constant_time_size<false>>;

  std::size_t keep(Partition& partition, protocol::WallTime now);

  storage::LogStore& store_;
  std::int64_t expiration_ms_;
  Unkept changed_;  // since the store kept what they know
  Unkept due_;
  std::size_t appended_bytes_ = 0;
};

}  // namespace braid::broker
