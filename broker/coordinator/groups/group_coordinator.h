#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/coordinator/groups/group_log.h"
#include "broker/coordinator/groups/metadata_environment.h"
#include "broker/coordinator/runtime/coordinator_runtime.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

/// The groups whose partitions of __consumer_offsets this broker leads. It expires their offsets and follows topic
/// deletions. Lane only.
class GroupCoordinator final : private TopicFollower {
 public:
  using Runtime = CoordinatorRuntime<GroupLog>;
  using Access = Runtime::Access;

  /// The references must outlive this object. No offset expires while `holds_expiry` returns true.
  GroupCoordinator(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, const Config& config,
                   GroupKinds kinds, std::function<bool()> holds_expiry);

  /// Call it once the metadata is loaded. Groups load while the broker serves.
  void start();
  /// Tells waiting members to find their coordinator again. For shutdown.
  void end_waiting();

  Runtime& runtime() { return runtime_; }
  const GroupSettings& settings() const { return settings_; }
  const MetadataEnvironment& environment() const { return environment_; }
  /// Fires for GroupLog::changed_groups().
  Trigger& groups_changed() { return groups_changed_; }
  /// The deadline of a request that arrives now.
  protocol::Instant deadline() const { return lane_.clock().now() + commit_timeout_; }
  GroupTime time() const { return {lane_.clock().now(), lane_.steady_now(), &lane_.ages()}; }

  // Shortcuts to the runtime, which states the contracts.
  boost::asio::awaitable<Access> access(std::string_view group_id, protocol::Instant until) {
    return runtime_.access(group_id, until);
  }
  std::optional<Access> access_now(std::string_view group_id) { return runtime_.access_now(group_id); }
  std::vector<std::shared_ptr<GroupLog>> logs() const { return runtime_.logs(); }
  void marker_appended(const Partition& partition, const protocol::EndTxnMarker& marker) {
    runtime_.marker_appended(partition, marker);
  }
  void renew(const HostedStore* only) { runtime_.renew(only); }
  std::int64_t live_bytes() const { return runtime_.live_bytes(); }

 private:
  void removed(const TopicImage& topic) override;
  boost::asio::awaitable<bool> forgotten() override;
  boost::asio::awaitable<void> run_expiry();
  boost::asio::awaitable<void> expire_offsets(GroupLog& log);

  LaneServices& lane_;
  MetadataLog& metadata_;
  Topics& topics_;
  const std::chrono::milliseconds commit_timeout_;
  const std::chrono::milliseconds expiry_interval_;
  const std::function<bool()> holds_expiry_;
  GroupSettings settings_;
  MetadataEnvironment environment_;
  Trigger groups_changed_;
  Runtime runtime_;
  Timer expiry_timer_;
};

}  // namespace braid::broker
