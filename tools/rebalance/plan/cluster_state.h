#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/outcome.h"
#include "protocol/base/uuid.h"

/// What a client can see of a Kafka-compatible cluster at one moment.
namespace braid::rebalance {

using broker::Failure;
using broker::Outcome;

using BrokerId = std::int32_t;
using BrokerIds = std::vector<BrokerId>;
inline constexpr BrokerId kNoBroker = -1;

bool has(const BrokerIds& ids, BrokerId id);
BrokerIds without(BrokerIds ids, const BrokerIds& excluded);
bool same_brokers(const BrokerIds& a, const BrokerIds& b);

struct PartitionId {
  std::string topic = {};
  std::int32_t index = 0;

  std::string text() const;
  friend auto operator<=>(const PartitionId&, const PartitionId&) = default;
};

struct ConfigValue {
  std::optional<std::string> own = {};        // set dynamically on this topic or broker
  std::optional<std::string> inherited = {};  // in force without that
};

/// The few keys that the commands need.
struct Configs {
  std::map<std::string, ConfigValue, std::less<>> values = {};

  ConfigValue find(std::string_view key) const;
  /// Empty if the key has no value.
  std::string in_force(std::string_view key) const;
};

struct DirectoryState {
  std::string path = {};
  bool online = true;
  bool cordoned = false;
  std::int64_t total_bytes = -1;  // both are -1 if the broker does not tell
  std::int64_t usable_bytes = -1;
};

struct BrokerState {
  std::string address = {};
  std::string rack = {};
  bool registered = true;  // otherwise it is known only because replicas are assigned to it
  bool alive = true;
  bool described = true;  // it has returned its directories and its configuration
  std::vector<DirectoryState> directories = {};
  Configs configs = {};

  bool is_cordoned() const;
  /// Accepts any spelling of the path. Null if there is no such directory.
  const DirectoryState* find_directory(std::string_view path) const;
};

struct StoredReplica {
  BrokerId broker = kNoBroker;
  std::string directory = {};
  std::int64_t bytes = 0;
  std::string future_directory = {};  // where it is being moved, if anywhere
  std::int64_t future_bytes = 0;
};

struct PartitionState {
  BrokerId leader = kNoBroker;
  BrokerIds replicas = {};  // during a reassignment, both the old and the new ones
  BrokerIds isr = {};
  BrokerIds adding = {};
  BrokerIds removing = {};
  BrokerIds offline = {};
  std::vector<StoredReplica> stored = {};  // as far as their brokers have described them

  /// The assignment before a running reassignment, and after it.
  BrokerIds original() const { return without(replicas, adding); }
  BrokerIds target() const { return without(replicas, removing); }
  bool is_reassigning() const { return !adding.empty() || !removing.empty(); }
  /// To other brokers or to another directory.
  bool is_moving() const;
  /// Replicas that a reassignment is still filling do not count.
  bool is_under_replicated() const;
  /// The size of the largest replica.
  std::int64_t bytes() const;
  const StoredReplica* stored_on(BrokerId broker) const;
};

struct TopicState {
  protocol::Uuid id = {};
  bool internal = false;
  std::vector<PartitionState> partitions = {};
  Configs configs = {};
};

struct ClusterState {
  std::string id = {};
  BrokerId controller = kNoBroker;
  std::map<BrokerId, BrokerState> brokers = {};  // includes every broker that a partition names
  std::map<std::string, TopicState, std::less<>> topics = {};
  /// The source of each of Braid's views. A view has no replicas of its own, and is not in `topics`.
  std::map<std::string, std::string, std::less<>> views = {};
  /// What could not be read. A gap is retriable if a broker did not respond, rather than refused.
  std::vector<Failure> gaps = {};

  const PartitionState* find(const PartitionId& partition) const;
  bool is_reachable(BrokerId broker) const;
};

}  // namespace braid::rebalance
