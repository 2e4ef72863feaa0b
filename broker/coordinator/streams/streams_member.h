#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/coordinator/membership/group_epochs.h"
#include "broker/coordinator/membership/member_roster.h"
#include "broker/coordinator/streams/task_set.h"
#include "broker/coordinator/streams/topology.h"

namespace braid::broker {

/// Where an application instance serves interactive queries.
struct QueryEndpoint {
  std::string host;
  std::uint16_t port = 0;

  bool operator==(const QueryEndpoint&) const = default;
};

/// What a member has declared about itself.
struct StreamsProfile {
  std::optional<std::string> instance_id = {};
  std::optional<std::string> rack_id = {};
  std::string client_id = {};
  std::string client_host = {};
  std::chrono::milliseconds rebalance_timeout{-1};
  std::int32_t topology_epoch = -1;
  std::string process_id = {};
  std::optional<QueryEndpoint> endpoint = {};
  StreamsKeyValues tags = {};

  bool operator==(const StreamsProfile&) const = default;
};

/// The values are those of Kafka's records.
enum class TaskState : std::int8_t {
  kStable = 1,
  kUnrevoked = 2,   // the member must give up tasks before it gets the next epoch
  kUnreleased = 3,  // it waits for tasks that other members still hold
};

struct HeldTasks {
  TaskEpochs active = {};
  TaskSet standby = {};

  bool empty() const { return active.empty() && standby.empty(); }
  TasksByRole without_epochs() const {
    TasksByRole tasks{{}, standby};
    for (const auto& [task, epoch] : active) tasks.active.insert(tasks.active.end(), task);
    return tasks;
  }
  bool operator==(const HeldTasks&) const = default;
};

/// How far a member has come toward its target assignment.
struct CurrentTasks {
  std::int32_t epoch = kJoinEpoch;
  std::int32_t previous_epoch = kJoinEpoch;
  TaskState state = TaskState::kStable;
  HeldTasks assigned = {};
  HeldTasks revoking = {};

  bool operator==(const CurrentTasks&) const = default;
};

/// One stream thread.
struct StreamsMember : MemberSession {
  StreamsProfile profile;
  TasksByRole target;
  CurrentTasks current;

  // These are not stored.
  TaskOffsets task_offsets;
  TaskOffsets task_end_offsets;
  bool knows_endpoints = true;  // false after a load, because its endpoint epoch is then another coordinator's
};

}  // namespace braid::broker
