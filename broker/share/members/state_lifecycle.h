#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "broker/coordinator/groups/group_log.h"
#include "broker/share/members/share_group.h"
#include "broker/share/state/share_coordinator.h"

namespace braid::broker {

/// Creates, resets and deletes the state of one share group's partitions. The group records each change before and
/// after the share coordinators make it, so one that was interrupted is completed by a later request. Lane only.
///
/// Each function must be called while the log is available and the group exists.
class StateLifecycle {
 public:
  using StartOffsets = std::map<ConsumedPartition, std::int64_t>;

  /// The coordinator must outlive this object.
  StateLifecycle(ShareCoordinator& coordinator, std::shared_ptr<GroupLog> log, std::string_view group_id,
                 protocol::Instant deadline)
      : coordinator_(coordinator), log_(std::move(log)), group_id_(group_id), deadline_(deadline) {}

  /// Makes the group's pending calls, and returns the first error. COORDINATOR_LOAD_IN_PROGRESS, which clients retry,
  /// while another request is doing so. Partitions that are not in `starts` keep a start offset that they have.
  boost::asio::awaitable<protocol::ErrorCode> complete_pending(StartOffsets starts);
  /// These two also fail with NON_EMPTY_GROUP. `is_copy` is for the mirror: ShareGroup::begin_reset().
  boost::asio::awaitable<protocol::ErrorCode> reset(StartOffsets starts, bool is_copy = false);
  boost::asio::awaitable<protocol::ErrorCode> remove(std::set<protocol::Uuid> topics);
  /// remove() for all topics.
  boost::asio::awaitable<protocol::ErrorCode> remove_all();

 private:
  ShareGroup* group() const { return log_->machine().groups().find_as<ShareGroup>(group_id_); }
  protocol::ErrorCode check_idle() const;
  boost::asio::awaitable<void> submit(std::vector<StateCall>& calls, const StartOffsets& starts);
  boost::asio::awaitable<void> keep_stored_starts(std::vector<StateCall>& calls, const StartOffsets& starts);

  ShareCoordinator& coordinator_;
  const std::shared_ptr<GroupLog> log_;
  const std::string group_id_;
  const protocol::Instant deadline_;
};

}  // namespace braid::broker
