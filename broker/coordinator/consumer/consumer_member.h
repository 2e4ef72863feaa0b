#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/consumer/partition_set.h"
#include "broker/coordinator/membership/group_epochs.h"
#include "broker/coordinator/membership/member_roster.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::broker {

using SubscribedTopics = std::set<std::string, std::less<>>;

/// What a member that uses JoinGroup and SyncGroup adds to its profile.
struct ClassicProfile {
  std::chrono::milliseconds session_timeout{};
  std::vector<std::pair<std::string, protocol::Bytes>> protocols;  // names and subscriptions, best first; not empty

  bool operator==(const ClassicProfile&) const = default;
};

/// What a member has declared about itself.
struct ConsumerProfile {
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  SubscribedTopics topics;
  std::string pattern;  // a regular expression, or empty
  std::chrono::milliseconds rebalance_timeout{-1};
  std::optional<std::string> assignor;
  std::optional<ClassicProfile> classic;

  bool subscribes_like(const ConsumerProfile& other) const {
    return topics == other.topics && pattern == other.pattern;
  }
  bool operator==(const ConsumerProfile&) const = default;
};

/// The values are those of Kafka's records.
enum class ReconciliationState : std::int8_t {
  kStable = 0,
  kUnrevoked = 1,   // the member must give up partitions before it gets the next epoch
  kUnreleased = 2,  // it waits for partitions that other members still hold
};

/// How far a member has come toward its target assignment.
struct CurrentAssignment {
  std::int32_t epoch = kJoinEpoch;
  std::int32_t previous_epoch = -1;
  ReconciliationState state = ReconciliationState::kStable;
  AssignmentEpochs assigned = {};
  AssignmentEpochs revoking = {};

  bool operator==(const CurrentAssignment&) const = default;
};

struct ConsumerMember : MemberSession {
  ConsumerProfile profile;
  ConsumedPartitions target;
  CurrentAssignment current;
};

}  // namespace braid::broker
