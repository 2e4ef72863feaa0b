#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/partition_set.h"

namespace braid::broker {

/// What an assignor decides on. Members are numbered from 0.
struct AssignorInput {
  struct Topic {
    protocol::Uuid id;
    std::int32_t partition_count = 0;
    std::vector<std::size_t> subscribers = {};  // ascending, at least one
  };
  std::vector<Topic> topics;
  std::vector<ConsumedPartitions> previous;  // each member's last target assignment
};

/// A server-side assignor. It gives every partition to exactly one subscriber of its topic, and returns each member's.
struct Assignor {
  std::string_view name;
  std::vector<ConsumedPartitions> (*assign)(const AssignorInput&) = nullptr;
};

/// Evens out the number of partitions per member, and moves as few as it can. Members with equal subscriptions differ
/// by at most one partition.
std::vector<ConsumedPartitions> assign_uniformly(const AssignorInput& input);
/// Gives each subscriber a contiguous range of each topic, so that topics of equal size are co-partitioned.
std::vector<ConsumedPartitions> assign_ranges(const AssignorInput& input);

inline constexpr Assignor kUniformAssignor{"uniform", assign_uniformly};
inline constexpr Assignor kRangeAssignor{"range", assign_ranges};

/// The assignor for an entry of group.consumer.assignors: its name, or the name of its class in Kafka.
std::optional<Assignor> find_assignor(std::string_view configured);

}  // namespace braid::broker
