#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/directories/expiry_approvals.h"
#include "broker/tiering/rules/tiering_machine.h"
#include "broker/tiering/service/tiering_context.h"

/// Runs the tasks of one partition's TieringMachine, and reports their outcome to it. Lane only.
namespace braid::broker {

/// A tiered partition that this broker leads, for one leader epoch and one generation. A running task shares it.
struct TieredPartition {
  Partition* partition = nullptr;  // null once the epoch or the generation has ended
  protocol::Uuid topic = {};
  std::int32_t index = 0;
  storage::LeaderEpoch epoch = {};
  protocol::Uuid generation = {};  // unset until the topic has one
  std::shared_ptr<RemoteWriteCounters> counters;
  TieringMachine machine;
  TaskControl* task = nullptr;     // while one runs
  RemoteRetention retention = {};  // with which the last task began
  OffsetGap expired = {};          // by that task, until it is committed
  std::vector<UploadId> suspects = {};
  std::string problem = {};  // why the last task failed, unless the store as a whole did
  protocol::Instant waits_for_commit_since = {};
  bool is_queued = false;
  bool has_markers = false;  // see write_spanning_markers()
  bool has_reported_gap = false;
  bool may_leave_objects = false;  // it has begun an update that is not committed
};

/// The machine has begun the task. `folder` is the partition's.
boost::asio::awaitable<void> run_update_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                             UpdatePlan plan, std::string folder);
boost::asio::awaitable<void> run_sweep_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                            RemotePartition state, std::string folder);

boost::asio::awaitable<void> run_expiry_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                             UpdatePlan plan, std::string folder);
/// If `approvals` is not null, it approves the local deletion of what it could read.
boost::asio::awaitable<void> run_check_task(TieringContext& context, std::shared_ptr<TieredPartition> tiered,
                                            CheckPlan plan, std::string folder,
                                            std::shared_ptr<ExpiryApprovals> approvals);

}  // namespace braid::broker
