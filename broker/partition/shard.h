#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/logging/log_rate.h"
#include "broker/partition/ack_queue.h"
#include "broker/partition/deadlines.h"
#include "broker/partition/partition.h"
#include "broker/partition/producer_keeper.h"
#include "broker/runtime/age_clock.h"
#include "broker/runtime/lane.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "storage/log_store.h"
#include "storage/store_threads.h"

namespace braid::broker {

class ReplicationHooks;

/// Tries again when the store may have room. The lane's.
class RoomWaiter {
 public:
  virtual ~RoomWaiter() = default;
  /// True: it got what it wanted, or gave up; false: it goes on waiting, and those behind it.
  virtual bool try_again() = 0;
};

/// A store with its threads, and the partitions in it: where offsets are given, and where high watermarks move. All of
/// it is the lane's.
class Shard {
 public:
  /// All outlive it. `failed` is called once, when the store can acknowledge nothing any more: the process should end.
  /// Producers are forgotten when they were silent for `producer_expiration_ms`.
  Shard(Lane& lane, storage::LogStore& store, const protocol::Clock& clock, std::int64_t producer_expiration_ms,
        std::function<void()> failed);
  ~Shard();

  Lane& lane() { return lane_; }
  /// Not for handlers, coordinators or metadata: they use the functions below.
  storage::LogStore& store() { return store_; }
  std::int64_t file_bytes() const { return store_.file_bytes(); }
  const protocol::Clock& clock() const { return clock_; }

  /// Starts the store's threads. Until then it is not on any loop, and the caller acts as the lane.
  void start();
  /// No append follows. Everything appended is durable when it returns, unless the store has failed; waits for the
  /// disk.
  void stop();

  // -- partitions

  /// One that the store has. Its high watermark is its end: what is found at a start is durable. Call
  /// restore_producers() before it is served.
  Partition& open(storage::PartitionId stored, std::string topic_name, std::shared_ptr<const TopicSettings> settings);
  /// Finds a partition in the store, whether or not it is open.
  std::optional<storage::PartitionId> find_stored(const storage::TopicId& topic, storage::QueueId queue) const {
    return store_.find(topic, queue);
  }
  /// Removes the stored partitions that were not opened. Fails with disk_full or failed.
  boost::asio::awaitable<protocol::Result<void>> remove_unopened();
  /// Restores the producer state of all opened partitions. Waits for the disk, and for at most kQueueRebuildWaitMax
  /// for queues that are being rebuilt.
  boost::asio::awaitable<void> restore_producers();
  /// Those of all partitions that the topic has.
  void set_settings(const storage::TopicId& topic, std::shared_ptr<const TopicSettings> settings);
  /// not_yet, disk_full, failed, partition_exists.
  protocol::Result<storage::LogPosition> create(const storage::PartitionSpec& spec,
                                                std::shared_ptr<const TopicSettings> settings);
  protocol::Result<storage::LogPosition> remove(Partition& partition);
  /// Null when there is none.
  Partition* find(const storage::TopicId& topic, std::int32_t index);
  storage::PartitionView view(const Partition& partition) const { return store_.view(partition.place().stored); }
  std::size_t partition_count() const { return partition_count_; }
  std::vector<Partition*> partitions();
  /// Of all topics, the removed and the unknown ones too.
  TopicCounters& counters() { return counters_; }
  /// Those of the partition that were not silent too long.
  ProducerTable& producers(Partition& partition) {
    producer_keeper_.expire(partition, age_now());
    return partition.producers();
  }
  ProducerKeeper& producer_keeper() { return producer_keeper_; }
  /// By it producers are too long silent, and offsets too old.
  protocol::WallTime age_now() const { return age_clock_.now(); }

  /// Producers are forgotten when they were silent for so long.
  void set_producer_expiration(std::int64_t expiration_ms) { producer_keeper_.set_expiration(expiration_ms); }

  // -- leadership

  /// Puts the shard in cluster mode, before any partition is opened. Partitions then begin as followers whose high
  /// watermark is their log start, and only replication changes that. The topic `local` is exempt.
  void replicate(ReplicationHooks& hooks, const storage::TopicId& local);
  /// The listener must outlive the last job of the lane. It does not hear of partitions that are already writable.
  void add_listener(LeadershipListener& listener) { listeners_.push_back(&listener); }

  // -- appending

  /// Reserves space in the log. Fails with not_yet (retry later), disk_full, too_large or failed.
  protocol::Result<storage::Reservation> reserve(std::size_t bytes, storage::Purpose purpose);
  /// The size of the largest write of records that a full disk has refused since the last call.
  std::size_t take_refused_bytes() { return std::exchange(refused_bytes_, 0); }
  /// Reserves space for a batch that the broker built, and appends it. Fails like reserve(), or with not_leader.
  protocol::Result<storage::Appended> append_internal(Partition& partition, protocol::ByteView batch,
                                                      protocol::WallTime now, storage::Purpose purpose);
  /// The partition is writable, the batch is valid and the reservation suffices. The records become visible when
  /// they are committed.
  storage::Appended append(Partition& partition, protocol::ByteView batch, protocol::WallTime now,
                           storage::Reservation& reservation, std::span<const std::int64_t> tag_hashes = {});
  /// Moves the log start; visible when it is synced. offset_out_of_range, not_yet, disk_full, failed.
  protocol::Result<storage::LogPosition> trim(Partition& partition, storage::Offset start);
  /// Announces a log start that has moved durably.
  void start_moved(Partition& partition);

  // -- reading; LogStore states the contracts

  protocol::Result<storage::ReadPlan> plan_read(const Partition& partition, const storage::ReadRequest& request);
  /// Any thread.
  protocol::Result<storage::ReadBatches> read(const storage::ReadPlan& plan) { return store_.read(plan); }
  /// Any thread.
  storage::ReadResults read_many(std::span<const storage::ReadPlan> plans, storage::ReadBudget budget) {
    return store_.read_many(plans, budget);
  }
  /// Logs a failed read, at a limited rate because clients retry.
  void report_read_error(const Partition& partition, storage::Offset offset, const boost::system::error_code& error);

  // -- waiting

  /// `waiter` lives until it is told: at once when the log is as durable as asked up to there, else behind all that
  /// waits already, also where that is further on in the log.
  void await(storage::Durability durability, storage::LogPosition position, AckWaiter& waiter);
  /// The log is as durable as asked up to there. False: the store failed. On the lane.
  boost::asio::awaitable<bool> reached(storage::Durability durability, storage::LogPosition position);
  /// Notifies the waiter, possibly at once, when the records below `end` are below the high watermark. They must
  /// be in the log of the current leader epoch, so call it in the job that appended them, or check the epoch.
  void await_commit(Partition& partition, storage::Offset end, CommitWaiter& waiter);
  /// The same as a coroutine, which also fails with commit_timed_out. The partition may be removed meanwhile.
  boost::asio::awaitable<protocol::Result<void>> committed(Partition& partition, storage::Offset end,
                                                           protocol::Instant deadline);
  /// Behind those that wait already.
  void await_room(std::unique_ptr<RoomWaiter> waiter);
  bool room_is_awaited() const { return !room_waiters_.empty(); }
  std::size_t room_waiter_count() const { return room_waiters_.size(); }
  /// The log has come further, or a chore is done: what was not possible may be now. On the lane.
  boost::asio::awaitable<void> moved();
  /// The same, until the deadline. False: it has passed.
  boost::asio::awaitable<bool> moved_by(protocol::Instant deadline);
  Deadlines& deadlines() { return deadlines_; }
  /// `reached` is called when the log is written up to `position`, and then up to what it returned the last time.
  void watch_growth(storage::LogPosition position, std::function<storage::LogPosition()> reached) {
    growth_position_ = position;
    on_growth_ = std::move(reached);
  }

  /// At the end of this turn the writer is told that something was appended. append() does so itself.
  void tell_writer_soon();
  bool failed() const { return failed_; }

  // -- what is counted

  struct LogFigures {
    storage::LogPosition appended;
    storage::Progress progress;
    storage::StoreThreads::GroupCounts groups;
    storage::DurationHistogram::Counts appends_us;
  };
  LogFigures log_figures() const;

 private:
  friend class HostedReplica;

  void set_status(Partition& partition, const ReplicaStatus& status);
  /// Appends a leader's batch at `base`. Fails like reserve().
  protocol::Result<storage::Appended> append_replicated(Partition& partition, storage::Offset base,
                                                        const storage::Batch& batch, storage::Purpose purpose);
  void note_refusal(const boost::system::error_code& error, std::size_t bytes, storage::Purpose purpose);
  /// The bookkeeping that a leader's and a follower's appends have in common.
  void note_append(Partition& partition, protocol::ByteView batch, const storage::Appended& appended,
                   protocol::Instant began);
  void turn();
  void advance(AckQueue& queue, storage::LogPosition reached);
  void handle(const AckQueue::Entry& entry, bool reached);
  void fail();
  void retry_room_waiters();
  void wake_moved();
  void bury();
  AckQueue& queue_of(storage::Durability durability) {
    return durability == storage::Durability::kSynced ? synced_queue_ : written_queue_;
  }

  struct Grave {
    std::unique_ptr<Partition> partition;
    storage::LogPosition position;  // entries that name it are before it
  };
  struct TopicIdHash {
    std::size_t operator()(const storage::TopicId& id) const;
  };
  struct Topic {
    std::vector<std::unique_ptr<Partition>> by_index;  // null: none
    std::size_t open_count = 0;
    std::shared_ptr<PartitionedTopic> shared;
  };
  class Told;
  class SyncDue;

  void sync_by(Partition& partition, std::chrono::milliseconds interval);

  Lane& lane_;
  storage::LogStore& store_;
  const protocol::Clock& clock_;
  const AgeClock age_clock_;
  const std::function<void()> on_failure_;
  std::function<storage::LogPosition()> on_growth_;
  storage::LogPosition growth_position_;
  std::unique_ptr<storage::StoreThreads> threads_;
  boost::unordered_flat_map<storage::TopicId, Topic, TopicIdHash> topics_;
  std::size_t partition_count_ = 0;
  std::deque<Grave> graves_;
  std::vector<Partition*> unrestored_;  // while the broker starts
  ProducerKeeper producer_keeper_;
  ReplicationHooks* replication_ = nullptr;  // null on a single broker
  storage::TopicId local_topic_;
  std::vector<LeadershipListener*> listeners_;
  Deadlines deadlines_;
  AckQueue written_queue_;
  AckQueue synced_queue_;
  std::deque<std::unique_ptr<RoomWaiter>> room_waiters_;
  std::vector<Told*> moved_waiters_;
  LogRate read_error_rate_;
  TopicCounters counters_;
  storage::DurationHistogram appends_us_{storage::kDurationFirstEndUs};
  storage::LogPosition appended_;                // the end of what was appended last
  storage::LogPosition appended_before_waiter_;  // when the first room waiter became the first
  std::size_t refused_bytes_ = 0;
  bool writer_told_soon_ = false;
  bool failed_ = false;
};

}  // namespace braid::broker
