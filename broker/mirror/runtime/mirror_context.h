#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <set>

#include "broker/metadata/service/metadata_log.h"
#include "broker/mirror/status/mirror_report.h"
#include "broker/partition/lane_services.h"
#include "broker/partition/mirror_state.h"
#include "broker/partition/partition_registry.h"

namespace braid::broker {

class GroupCoordinator;
class Peers;
class ShareCoordinator;
class Topics;
class TransactionCoordinator;

/// The parts of the broker that mirroring uses. They outlive the last job of the lane. Lane only.
struct MirrorContext {
  PartitionRegistry& registry;
  MetadataLog& metadata;
  Topics& topics;
  GroupCoordinator& groups;
  TransactionCoordinator& transactions;
  ShareCoordinator& shares;
  Peers& peers;
  const Config& config;
  std::function<boost::asio::awaitable<MirrorReport>(MirrorRequest)> local_report = {};

  boost::asio::io_context& loop() const { return registry.lane().loop(); }
  protocol::Instant now() const { return registry.lane().clock().now(); }
  protocol::WallTime wall_now() const { return registry.lane().clock().wall_now(); }
  /// The controller, or a single broker, creates and changes the topics.
  bool is_controller() const;
  /// Whether every broker of the cluster knows the metadata records and the API of mirroring.
  bool cluster_can_mirror() const;
};

/// Called during a metadata decision with the topic's state, less its partitions. Returns whether it changed anything.
using ChangeMirror = std::function<bool(const TopicImage& topic, MirrorState& change)>;

/// Commits one decision about those of the topics that still exist. Fails like MetadataLog::commit(). The arguments
/// must outlive the call.
boost::asio::awaitable<protocol::Result<void>> change_mirrors(MetadataLog& metadata,
                                                              const std::set<protocol::Uuid>& topics,
                                                              const ChangeMirror& change);

/// Whether the metadata still has the partition in this leader epoch. It keeps a deposed leader from changing its
/// state.
bool has_leader_epoch(const TopicImage& topic, std::int32_t index, storage::LeaderEpoch epoch);

/// Makes the cluster issue only producer ids well above this one of the source. It rarely needs a commit, and then
/// fails like MetadataLog::commit().
boost::asio::awaitable<protocol::Result<void>> keep_producer_ids_above(const MirrorContext& context,
                                                                       std::int64_t source_id);

struct ClusterReport {
  MirrorReport report = {};
  bool is_complete = true;  // every live broker has responded
};

/// Sends the request to the other live brokers, and merges their reports into `all`.
boost::asio::awaitable<ClusterReport> ask_other_brokers(const MirrorContext& context, MirrorRequest request,
                                                        ClusterReport all);
/// Merges the reports of all live brokers.
boost::asio::awaitable<ClusterReport> gather_reports(const MirrorContext& context, MirrorRequest request);

}  // namespace braid::broker
