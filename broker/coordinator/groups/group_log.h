#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/groups/group_machine.h"
#include "broker/partition/shard.h"
#include "broker/runtime/wake.h"
#include "broker/runtime/workers.h"
#include "protocol/records/compression.h"
#include "protocol/records/decompression.h"
#include "protocol/records/record_batch.h"
#include "protocol/records/record_batch_builder.h"

namespace braid::broker {

/// What all logs of groups share.
struct GroupLogSettings {
  GroupSettings groups;
  protocol::Codec codec = protocol::Codec::kNone;  // of what is written
  std::chrono::milliseconds commit_timeout{5'000};
};

/// What makes the batches of all logs of groups, one after the other, in memory that it keeps.
struct GroupBatchTools {
  protocol::Compressor compressor;
  protocol::RecordBatchBuilder builder;
  protocol::Bytes batch;
};

/// One partition of __consumer_offsets and the machine of its groups: what the machine decides is appended, replayed at
/// once, and answered when the log is as durable as the topic asks. A decision for which there is no room waits with
/// its answers, and then the log takes no question. All of it is the lane's.
class GroupLog {
 public:
  /// All outlive it. `room_made` is called when a decision waits no more: timers may run again.
  GroupLog(Shard& shard, Partition& partition, const GroupLogSettings& settings, GroupBatchTools& tools,
           std::function<void()> room_made);

  /// Replays the partition, reading on the workers. What can't be read is reported and passed over. `is_topic`: offsets
  /// of other topics are forgotten, which an end in the middle of their deletion has left.
  boost::asio::awaitable<void> load(Workers& workers, std::function<bool(std::string_view)> is_topic);
  /// Until then its answer to everything is COORDINATOR_LOAD_IN_PROGRESS.
  bool is_loaded() const { return loaded_; }
  /// No question and no tick while a decision waits for room.
  bool decision_waits() const { return waiting_.has_value(); }
  bool disk_is_full() const { return disk_full_; }

  GroupMachine& machine() { return machine_; }
  Partition& partition() { return partition_; }
  Ticket next_ticket() { return Ticket{++last_ticket_}; }

  /// What the machine has just decided. Only when no decision waits.
  void write(GroupOutcome outcome);
  /// All that was written so far will not be lost. False: the store failed.
  boost::asio::awaitable<bool> durable();
  /// The same for one who lives until it is told, which may be at once.
  void await_durable(AckWaiter& waiter);
  /// The same for somebody who asks: COORDINATOR_NOT_AVAILABLE when the store failed, or takes longer than the deadline
  /// allows; then it may come true all the same.
  boost::asio::awaitable<protocol::ErrorCode> durable_by(protocol::Instant deadline);
  /// Once a ticket; not before it is given to the machine. Then durable_by().
  boost::asio::awaitable<JoinAnswer> join_answer(Ticket ticket);
  boost::asio::awaitable<SyncAnswer> sync_answer(Ticket ticket);
  /// All members that wait are told so; for a stop.
  void end_waiting(protocol::ErrorCode error);

  /// Says again what was said before now and is alive, a piece at a time: no old file of the log is kept for it then.
  boost::asio::awaitable<void> renew();

  /// Now, or as soon as the log can take it: before any question that comes later.
  void topic_removed(std::string_view topic);
  /// Before it is loaded, or while it has no room: that some are gone is not written down yet.
  bool may_remember_removed_topics() const { return !loaded_ || decision_waits(); }

 private:
  template <class Answer>
  struct Answers {
    boost::unordered_flat_map<std::uint64_t, Answer> given;
    boost::unordered_flat_map<std::uint64_t, Wake*> awaited;
  };
  template <class Answer>
  void release(Answers<Answer>& answers, std::vector<std::pair<Ticket, Answer>>& released);
  template <class Answer>
  boost::asio::awaitable<Answer> answer_to(Answers<Answer>& answers, Ticket ticket);

  /// The decision's records, as far as there is room; true: all of them, and its answers are released.
  bool finish(GroupOutcome& outcome);
  protocol::Result<std::size_t> append_some(std::span<const GroupRecord> records, storage::Purpose purpose);
  protocol::Result<void> make_batch(std::span<const GroupRecord> records, protocol::WallTime now);
  boost::asio::awaitable<void> finish_waiting();
  void refuse(GroupOutcome& outcome);
  void forget_removed_topics();
  void forget_unknown_topics(const std::function<bool(std::string_view)>& is_topic);
  void keep_small();
  bool say_oldest_again(storage::Purpose purpose);
  void move_start();

  protocol::Result<void> replay_batch(const protocol::RecordBatch& batch);
  void report(const std::string& what);

  Shard& shard_;
  Partition& partition_;
  const GroupLogSettings& settings_;
  GroupBatchTools& tools_;
  const std::function<void()> room_made_;
  GroupMachine machine_;
  protocol::Decompressor decompressor_;
  bool loaded_ = false;
  bool disk_full_ = false;
  std::optional<GroupOutcome> waiting_;
  std::vector<AckWaiter*> behind_waiting_;   // where that will be in the log is not known yet
  std::vector<std::string> removed_topics_;  // still to be forgotten
  storage::LogPosition end_position_{};      // of the last record
  std::int64_t written_bytes_ = 0;           // of batches, since the load began
  std::int64_t bytes_before_start_ = 0;      // of them, those that are dropped
  std::uint64_t last_ticket_ = 0;
  Answers<JoinAnswer> joins_;
  Answers<SyncAnswer> syncs_;
};

}  // namespace braid::broker
