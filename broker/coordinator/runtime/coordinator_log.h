#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/intrusive/list.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/runtime/coordinator_record.h"
#include "broker/coordinator/runtime/live_records.h"
#include "broker/coordinator/runtime/recent_history.h"
#include "broker/partition/partition_registry.h"
#include "protocol/messages/error_code.h"
#include "protocol/records/compression.h"
#include "protocol/records/control_batch.h"
#include "protocol/records/decompression.h"
#include "protocol/records/record_batch_builder.h"

namespace braid::broker {

class CoordinatorLog;

/// What the logs of one coordinator share. The runtime owns it.
struct CoordinatorContext {
  PartitionRegistry& registry;
  protocol::Codec codec = protocol::Codec::kNone;
  std::size_t batch_bytes_max = 0;
  std::function<void(CoordinatorLog&)> arm_timer = {};
  std::function<void(CoordinatorLog&)> reload = {};

  // Memory that is reused from batch to batch.
  protocol::Compressor compressor = {};
  protocol::Decompressor decompressor = {};
  protocol::RecordBatchBuilder builder = {};
  protocol::Bytes batch = {};
};

/// A record as a state machine receives it. The views are valid during the call.
struct ReplayedRecord {
  protocol::ByteView key = {};
  std::optional<protocol::ByteView> value = {};
  RecordPlace place = {};
  std::int64_t producer_id = protocol::kNoProducerId;  // set if the record is part of a transaction
};

/// Kafka's code for the outcome of a CommitWaiter's wait.
protocol::ErrorCode coordinator_error(const boost::system::error_code& error);

/// One partition of a coordinator's internal topic, during one leader epoch in which this broker leads it. A subclass
/// adds the state machine.
///
/// The records of a decision are appended and replayed at once, and the response waits until they are committed. State
/// is never rolled back: when leadership ends the log resigns, all waits fail, and the next leader loads what was
/// replicated. Hold a shared_ptr while suspended, and check availability() again before the next decision. Lane only.
class CoordinatorLog : public std::enable_shared_from_this<CoordinatorLog> {
 public:
  /// The context must outlive this object, and the partition must exist until resign().
  CoordinatorLog(CoordinatorContext& context, Partition& led);
  virtual ~CoordinatorLog() = default;
  CoordinatorLog(const CoordinatorLog&) = delete;
  CoordinatorLog& operator=(const CoordinatorLog&) = delete;

  std::int32_t index() const { return index_; }
  /// The coordinator epoch, which is the partition's leader epoch.
  std::int32_t epoch() const { return epoch_; }
  /// Only before has_resigned().
  Partition& partition() { return *partition_; }
  bool is_loaded() const { return loaded_; }
  bool has_resigned() const { return partition_ == nullptr; }
  /// A decision waits for space in the log. No other decision may be made meanwhile.
  bool decision_waits() const { return !waiting_.empty(); }
  bool disk_is_full() const { return disk_full_; }

  /// NONE if a decision may be made now. Otherwise NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS or
  /// COORDINATOR_NOT_AVAILABLE, or nothing if the caller should wait.
  std::optional<protocol::ErrorCode> availability() const;
  bool is_available() const { return availability() == protocol::ErrorCode::kNone; }
  /// Below min.insync.replicas nothing commits. Requests that only exist to write should be refused then.
  bool has_enough_replicas() const { return !has_resigned() && partition_->status().has_enough_replicas; }
  /// False once a full disk has only the space left that deletions need. A request that clients can repeat without end
  /// must get COORDINATOR_NOT_AVAILABLE then, before it changes any state. Pass its records if they are known.
  /// A refusal also deletes the obsolete records of the partition.
  bool admits_commit(std::span<const CoordinatorRecord> records = {});
  /// Waits until availability() has a value. COORDINATOR_NOT_AVAILABLE at the deadline.
  boost::asio::awaitable<protocol::ErrorCode> available_by(protocol::Instant deadline);

  /// Appends and replays the records of a decision, now or as soon as there is space, and arms the timer. Call it after
  /// every decision that may have changed next_due(), also without records.
  void append(std::vector<CoordinatorRecord> records);
  /// Appends and replays one batch now, or changes nothing and returns false. `properties` can make the batch part of
  /// a transaction; such a batch must not wait for space, because the transaction's marker could overtake it.
  bool try_append(std::span<const CoordinatorRecord> records, const protocol::BatchProperties& properties = {});
  /// A transaction marker was just appended to the partition.
  void marker_appended(const protocol::EndTxnMarker& marker);

  /// Waits until everything appended so far is below the high watermark. Fails with NOT_COORDINATOR, or with
  /// COORDINATOR_NOT_AVAILABLE at the deadline, without enough replicas or if the store failed. After a failure the
  /// records may still commit.
  boost::asio::awaitable<protocol::ErrorCode> committed_by(protocol::Instant deadline);
  /// The same without a deadline, for background work. Returns false if the log resigned or the store failed.
  boost::asio::awaitable<bool> committed();
  /// The same for a waiter, which may be notified during the call. Destroying it cancels the wait.
  void await_committed(CommitWaiter& waiter);
  /// Succeeds only if no successor existed at the time of the call, so that the state includes all that was committed
  /// before. A response that waits for no record of its own proves nothing about that. Fails like committed_by().
  boost::asio::awaitable<protocol::ErrorCode> confirm_epoch(protocol::Instant deadline);

 protected:
  LaneServices& lane() const { return context_.registry.lane(); }

 private:
  friend class CoordinatorPartitions;
  using Waiters = boost::intrusive::list<CommitWaiter, boost::intrusive::base_hook<CommitWaiter::CommitHook>,
                                         boost::intrusive::constant_time_size<false>>;

  // -- the state machine

  /// The only way in which durable state changes. While loading, a record that fails is logged and skipped.
  virtual protocol::Result<void> replay(const ReplayedRecord& record) = 0;
  virtual void replay_marker(const protocol::EndTxnMarker& /*marker*/) {}
  virtual const LiveRecords& live_records() const = 0;
  /// Copies of the first live records, about `bytes_max` but at least one. Empty if the first must not be rewritten
  /// now.
  virtual std::vector<CoordinatorRecord> oldest(std::int64_t bytes_max) const = 0;
  /// How far the partition may exceed twice its live size before it is trimmed.
  virtual std::int64_t slack_bytes() const;
  /// Whether other programs follow the topic, so that obsolete records are kept for a while.
  virtual bool keeps_history() const { return false; }
  /// How much of a full disk's reserve a decision may use once it has been made.
  virtual storage::Purpose decision_purpose() const { return storage::Purpose::kUpkeep; }
  /// The whole partition has been replayed, but its end may not be committed yet. May append.
  virtual void loaded() = 0;
  /// The decision that waited for space was appended. May append.
  virtual void resumed() {}
  virtual void resigned() {}
  virtual std::optional<protocol::Instant> next_due() const = 0;
  /// Handles the timers that are due. May append.
  virtual void tick() = 0;

  // -- for the runtime, which holds a shared_ptr meanwhile

  boost::asio::awaitable<void> load();
  void resign();
  /// Rewrites all live records, so that they keep no old CommitLog file. Of the history it keeps only what follows
  /// the previous renewal.
  boost::asio::awaitable<void> renew();

  bool append_waiting();
  void release_behind_waiting();
  static boost::asio::awaitable<void> wait_for_space(std::shared_ptr<CoordinatorLog> self);
  protocol::Result<void> append_batch(std::span<const CoordinatorRecord> records, protocol::BatchProperties properties,
                                      storage::Purpose purpose);
  protocol::Result<std::size_t> append_some(std::span<const CoordinatorRecord> records, storage::Purpose purpose);
  boost::asio::awaitable<protocol::Result<storage::Offset>> load_some(storage::Offset from);
  protocol::Result<void> replay_batch(const protocol::RecordBatch& batch);
  void report(storage::Offset offset, const std::string& problem) const;

  storage::Offset end_offset() const { return partition_->view().end; }
  void keep_small();
  RecordPlace end_place() const { return {end_offset().value, written_bytes_}; }
  RecordPlace first_needed() const;
  RecordPlace first_kept() const;
  void expire_history();
  void drop_history();
  void trim();
  static boost::asio::awaitable<void> trim_when_committed(std::shared_ptr<CoordinatorLog> self);
  void trim_to(RecordPlace start);

  CoordinatorContext& context_;
  Partition* partition_;  // null after resign()
  const std::int32_t index_;
  const std::int32_t epoch_;
  bool loaded_ = false;
  bool disk_full_ = false;
  bool trimming_ = false;
  bool trim_wanted_ = false;
  std::vector<CoordinatorRecord> waiting_;
  Waiters behind_waiting_;          // their offset is not known yet
  std::int64_t written_bytes_ = 0;  // of all batches since the start of the load
  std::int64_t trimmed_bytes_ = 0;  // the part of that before the log start
  RecentHistory history_;
  std::pair<const HostedStore*, std::int64_t> renewed_in_;  // the log file in which the last complete renewal began
};

}  // namespace braid::broker
