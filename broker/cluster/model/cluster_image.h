#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "broker/config/endpoint.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

/// A broker's static log.dirs and cordoned.log.dirs, as lists with commas.
struct DirectorySettings {
  std::string log_dirs = {};
  std::string cordoned_log_dirs = {};
  bool operator==(const DirectorySettings&) const = default;
};

/// What a broker published when it joined, and its current status. It outlives the process, until UnregisterBroker.
struct BrokerRegistration {
  BrokerId id = kNoBroker;
  BrokerStatus status = {};
  protocol::Uuid store_id = {};
  std::string rack = {};                                  // empty: none
  std::vector<Endpoint> endpoints = {};                   // the advertised listeners
  FeatureLevel supported_level = FeatureLevel::kInitial;  // an earlier release drops it when it rewrites the record
  DirectorySettings directories = {};                     // empty below FeatureLevel::kMigration

  /// Null if the broker has no listener of this name.
  const Endpoint* endpoint(std::string_view listener) const;
  /// Whether it may be given new partitions to lead.
  bool is_active() const { return status.alive && !status.stopping; }
};

/// The members of a cluster; empty on a single broker. Immutable once published, and replaced on every change.
struct ClusterImage final : BrokerStatuses {
  std::map<BrokerId, BrokerRegistration> brokers;
  BrokerId controller = kNoBroker;
  BrokerEpoch last_broker_epoch = 0;  // the highest ever registered
  FeatureLevel level = FeatureLevel::kInitial;
  /// The levels that UpdateFeatures has set, also on a single broker. Read them with finalized_level().
  std::map<std::string, std::int16_t, std::less<>> updated_features;
  std::int64_t feature_update_count = 0;

  BrokerStatus status(BrokerId broker) const override;
  FeatureLevel feature_level() const override { return level; }
  /// Null if the broker is not registered.
  const BrokerRegistration* find(BrokerId broker) const;
  /// Null unless the broker is alive and has this listener.
  const Endpoint* live_endpoint(BrokerId broker, std::string_view listener) const;
  /// The brokers that are alive and not stopping, in ascending order.
  BrokerIds active_brokers() const;
};

}  // namespace braid::broker
