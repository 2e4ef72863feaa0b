#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "broker/partition/partition.h"
#include "storage/clock/age_clock.h"
#include "storage/log_store.h"

namespace braid::broker {

class LaneServices;

/// Has the store keep what partitions know of their producers, so that a start reads little of them again: of every
/// partition that was appended to, once so many bytes were appended to all of them together. The lane's.
class ProducerKeeper {
 public:
  /// The store outlives it. Producers silent for `expiration_ms` are forgotten.
  ProducerKeeper(storage::LogStore& store, std::int64_t expiration_ms) : store_(store), expiration_ms_(expiration_ms) {}

  enum class Patience : std::uint8_t { kWaits, kGoesOn };
  /// Restores partitions that are not served yet, from their stored state and the batches after it. Waits for the disk.
  /// With kWaits, returns those whose queues are being rebuilt, to be tried again later.
  std::vector<Partition*> restore(std::span<Partition* const> partitions, const storage::AgeClock& ages,
                                  Patience patience);

  void set_expiration(std::int64_t expiration_ms) { expiration_ms_ = expiration_ms; }

  /// In a cluster: batches above the high watermark are applied so that truncated() can undo them.
  void expect_truncation() { expects_truncation_ = true; }

  /// Applies any appended batch to the partition's producer state, on leaders and followers alike.
  void appended(Partition& partition, protocol::ByteView batch, const storage::Appended& place, LaneServices& lane);
  /// The store has truncated the partition. Waits for the disk only if committed batches of a producer were removed.
  void truncated(Partition& partition, const storage::AgeClock& ages);
  /// The store has emptied the partition. `state` is the leader's ProducerTable::encode_below() of the new log start.
  void reset(Partition& partition, protocol::ByteView state);
  /// Adds the leader's producers whose batches all lie below its log start.
  void merge(Partition& partition, protocol::ByteView state);
  /// Must precede the deletion or compaction of the committed batches below `end`, which a restart then cannot replay.
  void keep_below(Partition& partition, storage::Offset end);
  /// Frees expired producers, and the aborted transactions below an offset that is durably deleted or compacted.
  void prune(Partition& partition, storage::Offset below, const storage::AgeClock& ages);
  /// Forgets who was silent too long.
  void expire(Partition& partition, const storage::AgeClock& ages) const;

  /// Keeps some of what is due: at least one partition, and not many bytes.
  void turn(const storage::AgeClock& ages);
  /// All of it, as the last thing before a clean stop.
  void keep_all(const storage::AgeClock& ages);

 private:
  using Unkept = boost::intrusive::list<Partition, boost::intrusive::base_hook<Partition::UnkeptHook>,
                                        boost::intrusive::constant_time_size<false>>;

  std::size_t keep(Partition& partition, const storage::AgeClock& ages);
  std::size_t save(Partition& partition);

  storage::LogStore& store_;
  std::int64_t expiration_ms_;
  Unkept changed_;  // since the store kept what they know
  Unkept due_;      // in this round
  Unkept pruned_;   // saved outside the rounds, which they do not postpone
  std::size_t appended_bytes_ = 0;
  std::size_t kept_bytes_ = 0;  // saved in this round
  bool expects_truncation_ = false;
};

}  // namespace braid::broker
