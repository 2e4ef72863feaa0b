#pragma once

#include <array>
#include <boost/asio/awaitable.hpp>
#include <boost/intrusive/list.hpp>
#include <boost/intrusive/set.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/runtime/timer.h"
#include "broker/share/delivery/dead_letter_queue.h"
#include "broker/share/delivery/fetch_signal.h"
#include "broker/share/delivery/in_flight_records.h"
#include "broker/share/delivery/share_read.h"
#include "broker/share/delivery/share_settings.h"
#include "broker/share/state/share_coordinator.h"

namespace braid::broker {

/// Totals since the broker started, in records unless noted.
struct DeliveryCounters {
  std::uint64_t acquired = 0;
  std::array<std::uint64_t, 5> acknowledged = {};  // by AcknowledgeType
  std::uint64_t expired_locks = 0;
  std::uint64_t deleted_while_waiting = 0;
  std::uint64_t state_writes = 0;  // requests
};

/// What the share partitions of a broker have in common.
struct DeliveryContext {
  PartitionRegistry& registry;
  Workers& workers;
  const MetadataEnvironment& environment;
  ShareCoordinator& coordinator;
  DeadLetterQueue dead_letters;
  DeliveryCounters counters = {};
  LogRate log_rate = {};
};

/// One partition as one share group consumes it, during one leader epoch on this broker. It loads its state from the
/// share coordinator, which fences earlier leaders, and writes changes back: one write at a time, with all that changed
/// meanwhile. Sessions own it, so it ends with the last of them, once its changes are written and no record has a
/// back-off to lose. Lane only.
class SharePartition final
    : public std::enable_shared_from_this<SharePartition>,
      public boost::intrusive::set_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>>,
      private Follower {
 public:
  struct PlannedRead {
    storage::ReadRequest request;
    Isolation isolation = Isolation::kReadUncommitted;
    std::int64_t record_count = 0;  // at most so many are expected to be acquired
  };
  struct Delivery {
    boost::system::error_code error = {};
    FetchedBatches batches = {};
    std::vector<AcquiredRange> ranges = {};
  };

  /// The context must outlive this object. `source` stores the records, and is led by this broker.
  SharePartition(DeliveryContext& context, ShareKey key, Partition& source);
  /// Begins to load the state.
  void start();

  const ShareKey& key() const { return key_; }
  /// Null once it has ended.
  Partition* source() const { return source_; }
  bool is_ready() const { return records_.has_value() && !has_ended(); }
  /// An object that has ended is of no further use. Its locks are void.
  bool has_ended() const { return source_ == nullptr; }
  /// Why it has ended. FENCED_STATE_EPOCH: the offsets were reset, and a new object would work.
  protocol::ErrorCode end_reason() const { return end_reason_; }
  /// Has the coordinator confirm that the offsets were not reset since the load. If no session was fetching, a reset
  /// is likely enough that nothing is delivered until then.
  void revalidate();
  /// Applies the group's current back-off to the records that are waiting.
  void settings_changed();
  std::int64_t waiting_count() const { return records_ ? records_->waiting_count() : 0; }

  // -- fetching

  void watch(ShareWatcher& watcher) { watchers_.push_back(watcher); }
  bool can_acquire();
  /// An estimate of the bytes that could be acquired. can_acquire() must be true.
  std::size_t acquirable_bytes();
  /// What to read for `records_max` records. can_acquire() must be true.
  PlannedRead plan_read(std::int64_t records_max, bool is_view);
  /// Keeps other fetches from reading the same records. acquire() must follow.
  void begin_read() { is_reading_ = is_dry_ = true; }  // any change during the read resets the second
  /// Locks records of the scanned read, or none if `request` allows none. The partition may have ended meanwhile.
  Delivery acquire(ShareRead& read, AcquireRequest request);
  /// If there is something to acquire, activates the partition in its sessions and wakes the next waiting fetch.
  void offer();

  // -- acknowledging; is_ready() must be true

  /// As InFlightRecords::acknowledge(). The client may be told of a success only after committed_by().
  protocol::ErrorCode acknowledge(LockHolder holder, std::span<const Acknowledgement> verdicts);
  bool holds_any(LockHolder holder) const { return records_->holds_any(holder); }
  void release_all(LockHolder holder);
  /// Waits until all changes so far are committed. Fails with REQUEST_TIMED_OUT or end_reason(), after which they may
  /// still commit.
  boost::asio::awaitable<protocol::ErrorCode> committed_by(protocol::Instant deadline);

 private:
  struct WriteWaiter;
  using Self = std::shared_ptr<SharePartition>;

  void partition_changed(std::size_t bytes) override;
  void partition_removed() override { end(protocol::ErrorCode::kNotLeaderOrFollower); }
  void end(protocol::ErrorCode reason);
  LaneServices& lane() const { return context_.registry.lane(); }
  Isolation isolation();
  std::int64_t readable_end() { return visible_end(*source_, isolation()).value; }
  /// Completes the records below the log start, and reports those that were waiting for another delivery.
  void skip_deleted();
  /// Follows every change of the records.
  void records_changed();
  void arm_timer(protocol::Instant due);
  /// Follows a call that may have released records at `now`.
  void arm_timer_for_backoff(protocol::Instant now);
  void expire();

  // -- share_partition_state.cc

  static boost::asio::awaitable<void> load(Self self);
  /// Moves the stored state back if it has offsets that the log has lost. That clears its batches, so those that are
  /// still valid are left in `kept`.
  boost::asio::awaitable<protocol::ErrorCode> rewind_to_log(ShareState& kept);
  boost::asio::awaitable<std::optional<std::int64_t>> choose_start_offset();
  void request_write();
  static boost::asio::awaitable<void> write_changes(Self self);
  void filter_dead_letters();
  static boost::asio::awaitable<void> write_dead_letters(Self self);
  static boost::asio::awaitable<void> stay_loaded(Self self);
  void release_write_waiters();
  /// Ends this object, unless the call should be repeated.
  void call_failed(const StateCall& call);
  boost::asio::awaitable<void> pause();

  DeliveryContext& context_;
  const ShareKey key_;
  Partition* source_;  // null after end()
  const storage::LeaderEpoch leader_epoch_;
  CachedShareSettings settings_;
  std::optional<InFlightRecords> records_;
  std::int32_t state_epoch_ = 0;
  protocol::ErrorCode end_reason_ = protocol::ErrorCode::kNone;

  boost::intrusive::list<ShareWatcher, boost::intrusive::constant_time_size<false>> watchers_;
  bool is_reading_ = false;
  bool is_dry_ = false;  // the last read found nothing, and nothing has changed since
  Timer timer_;          // ends locks and waits
  std::optional<protocol::Instant> timer_due_;
  Timer idle_timer_;  // of stay_loaded()
  bool stays_loaded_ = false;

  std::uint64_t requested_write_ = 0;
  std::uint64_t committed_write_ = 0;
  std::uint64_t validating_write_ = 0;  // nothing is delivered before it is committed
  bool is_writing_ = false;
  bool is_stalled_ = false;  // the state cannot be stored at present, so nothing is delivered
  bool is_dead_lettering_ = false;
  std::vector<WriteWaiter*> write_waiters_;
};

}  // namespace braid::broker
