#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/model/cluster_image.h"

namespace braid::broker {

/// Chooses the brokers for a sequence of partitions. Leaders rotate over the active brokers. A follower goes to an
/// active broker if there is one left, then to the rack that the partition uses least, then to the broker with the
/// fewest followers. Each leader's first followers rotate too, so that its partitions spread out when it fails.
class ReplicaPlacer {
 public:
  /// The cluster must outlive the placer and have an active broker that is not `excluded`. `rotation` selects the first
  /// leader.
  ReplicaPlacer(const ClusterImage& cluster, std::size_t rotation, const BrokerIds& excluded = {});

  /// The replicas of the next partition, preferred leader first. `count` is at most the number of registered brokers
  /// that are not excluded.
  BrokerIds place(std::size_t count);
  /// Appends brokers to a non-empty assignment until it has `count`.
  BrokerIds extend(BrokerIds replicas, std::size_t count);

 private:
  struct Candidate {
    const BrokerRegistration* broker = nullptr;
    std::size_t followers = 0;
  };

  Candidate& best_follower(const BrokerIds& replicas);

  const ClusterImage& cluster_;
  BrokerIds leaders_;
  std::size_t rotation_;
  std::vector<Candidate> candidates_;
};

/// Why a partition cannot be assigned to these brokers. `registered` lists the brokers that exist.
std::optional<std::string> assignment_error(const BrokerIds& replicas, const BrokerIds& registered);

}  // namespace braid::broker
