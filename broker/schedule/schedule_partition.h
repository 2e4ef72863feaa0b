#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/partition/partition.h"
#include "broker/runtime/trigger.h"
#include "broker/schedule/schedule_context.h"
#include "broker/schedule/schedule_status.h"

namespace braid::broker {

struct ScheduleStep;
struct WaitingQuery;

/// The folder of a data directory that holds the timer indexes, and the path of one of them.
inline constexpr std::string_view kTimerIndexFolder = "schedule";
std::string timer_index_path(const ScheduleKey& key);
/// Removes a tree of a data directory in the background. An index that loses files is rebuilt, so this is always safe.
void remove_timer_files(HostedStore& store, std::string path);

/// A local replica of a schedule partition. While it is the leader and has ever had records, it runs a Scheduler and
/// carries out its actions. An idle one waits without a timer. Lane only.
class SchedulePartition final : public Follower, public std::enable_shared_from_this<SchedulePartition> {
 public:
  /// The context must outlive the last job of the lane.
  SchedulePartition(ScheduleContext& context, Partition& partition);
  virtual ~SchedulePartition() = default;

  void lead();
  void resign();
  /// Makes the scheduler look at the clock again.
  void wake() { trigger_.fire(); }

  /// Empty unless this broker is the leader.
  std::optional<ScheduleStatus> status(protocol::WallTime now) const;
  /// Has the scheduler answer the query for all that is committed now. If this returns false, because this broker is
  /// not the leader or the scheduler is not ready in time, a reader thread may still use the query. The caller must
  /// keep this object alive.
  boost::asio::awaitable<bool> answer(std::shared_ptr<WaitingQuery> query);

 private:
  /// It lives in the frame of answer().
  struct PendingQuery {
    std::shared_ptr<WaitingQuery> query;
    Trigger finished;
    bool is_answered = false;
  };

  void abandon_queries();
  void account_memory(std::size_t entries, std::size_t prefetched_bytes);
  void partition_changed(std::size_t bytes) override;
  void partition_removed() override;
  void report_deleted_records();
  void start_if_needed();
  static boost::asio::awaitable<void> run(std::shared_ptr<SchedulePartition> self);
  boost::asio::awaitable<void> run_scheduler();
  boost::asio::awaitable<void> act(ScheduleAction& action);
  std::shared_ptr<ScheduleStep> new_scheduler();
  void prepare(ScheduleStep& step) const;
  void publish(ScheduleStep& step);
  void report(std::string_view message) const;

  ScheduleContext& context_;
  const ScheduleKey key_;
  const std::string topic_name_;
  Partition* partition_;      // null once it is removed
  HostedStore* index_store_;  // where the index is, if there is one
  Trigger trigger_;
  std::uint64_t term_ = 0;  // changes with each gain and loss of leadership
  bool is_leader_ = false;
  bool is_running_ = false;
  std::size_t memory_entries_ = 0;
  std::size_t prefetched_bytes_ = 0;
  std::vector<PendingQuery*> queries_;
  ScheduleStatus status_;
  std::int64_t scanned_end_ = 0;  // status_ counts the waiting records below this offset
  std::int64_t log_end_ = 0;
  std::int64_t first_unseen_ = 0;  // the log end when the term began, or the furthest scan since
  std::int64_t held_count_ = 0;    // those of status_.waiting that lie beyond scanned_end_
};

}  // namespace braid::broker
