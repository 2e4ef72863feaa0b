#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "broker/partition/remote/remote_state.h"
#include "broker/replication/machine/ports.h"
#include "broker/replication/testing/safety_checker.h"
#include "broker/replication/testing/seeded_random.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Simulated brokers are numbered from 0.
template <class Value>
struct PerBroker {
  std::array<Value, kSimulatedBrokersMax> values = {};

  Value& operator[](BrokerId broker) { return values[static_cast<std::size_t>(broker)]; }
  const Value& operator[](BrokerId broker) const { return values[static_cast<std::size_t>(broker)]; }
};

/// One committed version of the metadata.
struct SimulatedMetadata final : BrokerStatuses {
  PerBroker<BrokerStatus> brokers;
  PerPartition<PartitionState> partitions;
  PerPartition<std::optional<storage::LeaderEpoch>> lossy_epochs;
  PerPartition<RemotePartition> remote;
  FeatureLevel level = kSupportedFeatureLevel;

  BrokerStatus status(BrokerId broker) const override { return brokers[broker]; }
  FeatureLevel feature_level() const override { return level; }
  bool leads_partitions(BrokerId broker) const {
    return std::ranges::find(partitions, broker, &PartitionState::leader) != partitions.end();
  }
};

/// One direction of a stream.
struct SimulatedLink {
  std::deque<protocol::Bytes> frames;
  std::size_t size_bytes = 0;
  bool open = false;  // as far as the sender knows
  protocol::Instant cut_until;
  protocol::Instant blocked_until;  // the sender can open no connection to the receiver, so its requests fail
};

/// Everything outside the brokers: time, chance, the network, etcd and the clients' expectations.
struct SimulatedWorld {
  SeededRandom random;
  protocol::Instant now = {};
  BrokerId broker_count = 0;
  ReplicatorSettings settings = {};
  bool has_faults = true;
  bool has_clients = true;
  bool has_retention = true;  // without it, old values stay long enough to outlive their tombstones
  bool is_tiered = false;     // then SimulatedTiering deletes records, and nothing is compacted
  bool has_two_logs = false;  // the Replicators then see each partition in a log of its own
  PerBroker<PerBroker<SimulatedLink>> links = {};                    // by sender and receiver
  std::deque<SimulatedMetadata> metadata = {};                       // every version so far
  std::multimap<protocol::Instant, ReplicaProposal> proposals = {};  // by the time at which they reach etcd
  PerPartition<SafetyChecker> checkers = {};
  std::uint64_t work_count = 0;  // messages other than heartbeats, proposals and accesses to logs
};

}  // namespace braid::broker
