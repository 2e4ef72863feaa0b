#pragma once

#include <cstdint>
#include <string_view>

namespace braid::broker {

/// Where a group stands, in Kafka's words.
enum class GroupState : std::uint8_t {
  kEmpty,                // no members; offsets may be there
  kPreparingRebalance,   // members are joining
  kCompletingRebalance,  // all have joined; the leader's assignment is awaited
  kAssigning,            // a consumer group's target assignment is out of date
  kReconciling,          // its members are moving toward the target
  kNotReady,             // a streams group lacks topics or a usable topology
  kStable,
  kDead,  // only ever told: such a group is not there
};

/// As DescribeGroups and ListGroups write it.
constexpr std::string_view name_of(GroupState state) {
  switch (state) {
    case GroupState::kEmpty:
      return "Empty";
    case GroupState::kPreparingRebalance:
      return "PreparingRebalance";
    case GroupState::kCompletingRebalance:
      return "CompletingRebalance";
    case GroupState::kAssigning:
      return "Assigning";
    case GroupState::kReconciling:
      return "Reconciling";
    case GroupState::kNotReady:
      return "NotReady";
    case GroupState::kStable:
      return "Stable";
    case GroupState::kDead:
      return "Dead";
  }
  return {};
}

/// A classic group's leader computes its assignment, the coordinator does for the others (KIP-848, 932, 1071).
enum class GroupType : std::uint8_t { kClassic, kConsumer, kShare, kStreams };

constexpr std::string_view name_of(GroupType type) {
  switch (type) {
    case GroupType::kClassic:
      return "classic";
    case GroupType::kConsumer:
      return "consumer";
    case GroupType::kShare:
      return "share";
    case GroupType::kStreams:
      return "streams";
  }
  return {};
}

}  // namespace braid::broker
