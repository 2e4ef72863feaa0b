#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_table.h"
#include "broker/coordinator/streams/streams_group.h"

namespace braid::broker {

/// A StreamsGroupHeartbeat that has passed the checks that need no group. Absent fields are unchanged.
struct StreamsHeartbeat {
  std::string_view group_id;
  std::string_view member_id;
  std::int32_t epoch = kJoinEpoch;
  std::int32_t endpoint_epoch = 0;
  std::optional<std::string_view> instance_id = {};
  std::optional<std::string_view> rack_id = {};
  std::optional<std::chrono::milliseconds> rebalance_timeout = {};
  std::optional<StreamsTopology> topology = {};  // present exactly in a join, and without a defect
  std::optional<TasksByRole> owned = {};
  TaskSet owned_warmups = {};
  std::optional<std::string_view> process_id = {};
  std::optional<QueryEndpoint> endpoint = {};  // a join without one removes it
  std::optional<StreamsKeyValues> tags = {};
  std::optional<TaskOffsets> task_offsets = {};
  std::optional<TaskOffsets> task_end_offsets = {};
  bool requests_shutdown = false;
  std::string_view client_id = {};
  std::string client_host = {};
};

/// The partitions that can be queried at one member's endpoint.
struct EndpointPartitions {
  using ByTopic = std::map<std::string, std::set<std::int32_t>, std::less<>>;

  QueryEndpoint endpoint;
  ByTopic active = {};
  ByTopic standby = {};
};

struct StreamsHeartbeatResult {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::string message = {};
  std::int32_t epoch = 0;
  std::vector<StreamsStatus> statuses = {};
  std::optional<TasksByRole> tasks = {};  // in a join, and when the member may not know them
  std::int32_t endpoint_epoch = 0;
  std::optional<std::vector<EndpointPartitions>> endpoints = {};  // when the member's are out of date
  std::vector<StreamsInternalTopic> missing_topics = {};          // the caller creates them
};

/// Applies a heartbeat. A join creates the group, or replaces an empty classic group and keeps its offsets. A request
/// that is rejected changes nothing.
StreamsHeartbeatResult apply_streams_heartbeat(GroupTable& groups, const GroupEnvironment& environment,
                                               const StreamsGroupConfig& config, const StreamsHeartbeat& heartbeat,
                                               GroupTime time, GroupOutcome& out);

}  // namespace braid::broker
