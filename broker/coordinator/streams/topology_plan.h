#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/membership/group_environment.h"
#include "broker/coordinator/streams/topology.h"

namespace braid::broker {

/// The values are the protocol's.
enum class StreamsStatusCode : std::int8_t {
  kStaleTopology = 0,
  kMissingSourceTopics = 1,
  kIncorrectlyPartitionedTopics = 2,
  kMissingInternalTopics = 3,
  kShutdownApplication = 4,
  kAssignmentDelayed = 5,
  kMissingClientTags = 6,
};

/// A condition that members are told about, and that is not an error.
struct StreamsStatus {
  StreamsStatusCode code = StreamsStatusCode::kStaleTopology;
  std::string detail;
};

/// A topology applied to the topics that exist.
struct TopologyPlan {
  using Counts = std::map<std::string, std::int32_t, std::less<>>;

  std::string defect = {};                                // if not empty: STREAMS_INVALID_TOPOLOGY
  std::optional<StreamsStatus> obstacle = {};             // why no task can be assigned yet
  std::vector<StreamsInternalTopic> missing_topics = {};  // to be created, with their partition counts
  Counts task_counts = {};                                // by subtopology; complete if it is ready
  std::int64_t metadata_hash = 0;                         // of the topics that exist; the same in every build

  bool is_ready() const { return defect.empty() && !obstacle; }
};

/// Derives the partition counts of the internal topics, checks copartitioning, and counts the tasks. The topology must
/// have no defect().
TopologyPlan plan_topology(const StreamsTopology& topology, const GroupEnvironment& environment);

}  // namespace braid::broker
