#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace braid::broker {

/// The value of leader.replication.throttled.replicas or follower.replication.throttled.replicas.
class ThrottledReplicas {
 public:
  ThrottledReplicas() = default;
  /// `list` is "*" or PARTITION:BROKER pairs separated by commas. Any other item matches no replica.
  explicit ThrottledReplicas(std::string_view list);

  bool contains(std::int32_t partition, std::int32_t broker) const;

 private:
  using Replica = std::pair<std::int64_t, std::int64_t>;
  std::vector<Replica> replicas_;  // sorted
  bool all_ = false;
};

}  // namespace braid::broker
