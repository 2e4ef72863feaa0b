#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/testing/clients/network_client.h"

namespace braid::broker {

inline constexpr std::int16_t kSimulatedReplicationFactor = 3;

struct DescribedReplicas {
  HostId leader = -1;
  std::int32_t leader_epoch = -1;
  std::vector<HostId> replicas;
  std::size_t in_sync_count = 0;

  bool operator==(const DescribedReplicas&) const = default;
};
/// Includes the internal topics.
using DescribedPartitions = std::map<NamedPartition, DescribedReplicas>;

/// The operator's requests. Each is sent once, and may fail. One thread uses it.
class ClusterAdmin {
 public:
  /// The client must outlive this object.
  explicit ClusterAdmin(NetworkClient& client) : client_(client) {}

  /// Returns whether the topic exists.
  bool create_topic(const std::string& name, const TopicPolicy& policy);
  void elect_preferred_leaders();
  void reassign(const NamedPartition& partition, const std::vector<HostId>& replicas);

  /// Nothing unless all brokers are listed, agree, and have every replica in sync.
  std::optional<DescribedPartitions> describe_if_settled();
  /// Why the last describe_if_settled() returned nothing.
  const std::string& unsettled_reason() const { return unsettled_reason_; }

 private:
  std::optional<DescribedPartitions> describe_by(HostId broker);

  NetworkClient& client_;
  std::string unsettled_reason_;
};

}  // namespace braid::broker
