#pragma once

#include <algorithm>
#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "broker/logging/log_rate.h"
#include "broker/partition/ack_queue.h"
#include "broker/partition/disk_queue.h"
#include "broker/partition/partition.h"
#include "broker/partition/producer_keeper.h"
#include "broker/partition/store_set.h"
#include "storage/errors.h"
#include "storage/log_store.h"
#include "storage/statistics/counted_histogram.h"

namespace braid::broker {

struct LogFigures;

/// One open store with its threads. It assigns the offsets of its partitions and moves their high watermarks. A log
/// position means something only in the store that returned it. The object lives as long as its StoreSet, also after it
/// has failed. Lane only.
class HostedStore {
 public:
  HostedStore(StoreSet& owner, std::size_t number, const StoreParts& parts, std::int64_t producer_expiration_ms);
  ~HostedStore();

  /// Its place in StoreSet::all().
  std::size_t index() const { return index_; }
  StoreMask mask() const { return StoreMask{1} << index_; }
  const StoreParts& parts() const { return parts_; }
  /// Not for handlers, coordinators or metadata: they use the functions below.
  storage::LogStore& log() const { return parts_.log; }
  ProducerKeeper& producer_keeper() { return producer_keeper_; }

  /// Starts the store's threads. Until then the caller acts as the lane.
  void start();
  /// Waits for the disk. Afterwards everything appended is written, unless the store has failed.
  void stop();
  /// Ends all waits, and acknowledges nothing more. Called when a write fails, or when the disk is given up.
  void fail();
  bool failed() const { return failed_; }
  /// The threads of a failed store, which may be stuck in the kernel, so that the caller can join them off the lane.
  std::unique_ptr<storage::StoreThreads> release_threads();

  // -- appending

  /// Reserves space in the log. Fails with not_yet (retry later), disk_full, too_large or failed.
  protocol::Result<storage::Reservation> reserve(std::size_t bytes, storage::Purpose purpose);
  /// False if a full disk would refuse such a write now.
  bool has_space_for(storage::Purpose purpose, std::size_t bytes = 0) {
    constexpr std::size_t kSmallWriteBytes = 4096;  // so that small writes are refused together
    return disk_.failed() || log().reserve(std::max(bytes, kSmallWriteBytes), purpose).error() !=
                                 make_error_code(storage::StorageErrc::disk_full);
  }
  /// The size of the largest write of records that a full disk has refused since the last call.
  std::size_t take_refused_bytes() { return std::exchange(refused_bytes_, 0); }
  /// Reserves space for a batch that the broker built, and appends it. Fails like reserve(), or with not_leader.
  protocol::Result<storage::Appended> append_internal(Partition& partition, protocol::ByteView batch,
                                                      protocol::WallTime now, storage::Purpose purpose);
  /// The partition is writable, the batch is valid and the reservation suffices. The records become visible when
  /// they are committed.
  storage::Appended append(Partition& partition, protocol::ByteView batch, protocol::WallTime now,
                           storage::Reservation& reservation, std::span<const std::int64_t> tag_hashes = {},
                           const storage::BatchLoan* loan = nullptr);
  /// Appends a leader's batch at `base`. Fails like reserve().
  protocol::Result<storage::Appended> append_replicated(Partition& partition, storage::Offset base,
                                                        const storage::Batch& batch, storage::Purpose purpose);
  /// Moves the log start, which is visible once fsynced. Fails with offset_out_of_range, not_yet, disk_full or failed.
  protocol::Result<storage::LogPosition> trim(Partition& partition, storage::Offset start);
  /// Announces a log start that has moved durably.
  void start_moved(Partition& partition);
  /// Wakes the writer at the end of this turn. The functions above do so themselves.
  void tell_writer_soon();

  // -- reading

  /// Everything that reads this store's files runs there.
  DiskQueue& disk() { return disk_; }
  /// At shutdown. Waits for the reads that are running, except on a secondary disk that has failed and may be hung.
  void stop_reading();
  /// As LogStore::plan_read(). The functions of planned_reads.h carry the plan out.
  protocol::Result<storage::ReadPlan> plan_read(const Partition& partition, const storage::ReadRequest& request);
  /// As in LogStore.
  std::optional<storage::Placement> estimate_placement(const Partition& partition, storage::Offset from) const;
  /// Logs a failed read, at a limited rate because clients retry.
  void report_read_error(const Partition& partition, storage::Offset offset, const boost::system::error_code& error);

  // -- waiting

  /// Notifies the waiter, which must live until then, when the log is as durable as asked up to the position. That is
  /// at once, or else after all earlier waiters, even if their positions are higher.
  void await(storage::Durability durability, storage::LogPosition position, AckWaiter& waiter);
  /// The same as a coroutine, which also requests the fsync. Returns false if the store failed.
  boost::asio::awaitable<bool> reached(storage::Durability durability, storage::LogPosition position);
  /// The same for Partition::await_commit(). Also fails with commit_timed_out. The partition may be removed meanwhile.
  boost::asio::awaitable<protocol::Result<void>> committed(Partition& partition, storage::Offset end,
                                                           protocol::Instant deadline);
  /// `on_growth` is called when the log is written up to `position`, and then up to what it returned the last time.
  void watch_growth(storage::LogPosition position, std::function<storage::LogPosition()> on_growth) {
    growth_position_ = position;
    on_growth_ = std::move(on_growth);
  }

  /// Whether the writer has lacked space for longer than maintenance needs to free what it can.
  bool is_stuck_without_space() const;
  /// The end of the last batch that was appended.
  storage::LogPosition appended_end() const;
  LogFigures figures() const;

 private:
  friend class PartitionRegistry;
  friend class StoreSet;
  class SyncDue;

  /// A partition that has left the registry, but that the ack queues may still name.
  struct Grave {
    std::unique_ptr<Partition> partition;
    storage::LogPosition position;  // entries that name it are before it
  };

  void note_refusal(const boost::system::error_code& error, std::size_t bytes, storage::Purpose purpose);
  /// The bookkeeping that a leader's and a follower's appends have in common.
  void note_append(Partition& partition, protocol::ByteView batch, const storage::Appended& appended,
                   protocol::Instant began);
  void sync_by(Partition& partition, std::chrono::milliseconds interval);
  void turn();
  void advance(AckQueue& queue, storage::LogPosition position);
  void handle(const AckQueue::Entry& entry, bool is_durable);
  void bury();
  AckQueue& queue_of(storage::Durability durability) {
    return durability == storage::Durability::kSynced ? synced_queue_ : written_queue_;
  }

  StoreSet& owner_;
  LaneServices& lane_;
  const std::size_t index_;
  const StoreParts parts_;
  std::function<storage::LogPosition()> on_growth_;
  storage::LogPosition growth_position_;
  std::unique_ptr<storage::StoreThreads> threads_;
  std::deque<Grave> graves_;
  ProducerKeeper producer_keeper_;
  AckQueue written_queue_;
  AckQueue synced_queue_;
  LogRate read_error_rate_;
  storage::DurationHistogram appends_us_{storage::kDurationFirstEndUs};
  storage::LogPosition appended_;                // the end of what was appended last
  storage::LogPosition appended_before_waiter_;  // when the first room waiter became the first
  std::optional<protocol::Instant> lacks_space_since_;
  std::size_t room_waiters_ = 0;
  std::size_t refused_bytes_ = 0;
  bool writer_told_soon_ = false;
  bool failed_ = false;
  DiskQueue disk_;
};

}  // namespace braid::broker
