#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/endpoint.h"

namespace braid::broker {

/// How a broker takes part in a cluster. Immutable.
struct ClusterSettings {
  std::vector<Endpoint> etcd_endpoints;  // named HTTP or HTTPS, all alike; empty on a single broker
  std::string etcd_prefix;               // ends in a slash
  bool compact_etcd = true;
  std::chrono::milliseconds commit_timeout{};
  std::chrono::milliseconds startup_timeout{};
  std::chrono::seconds session_timeout{};
  std::chrono::milliseconds heartbeat_interval{};

  bool etcd_uses_tls() const { return !etcd_endpoints.empty() && etcd_endpoints.front().name == "HTTPS"; }
};

/// Adds what is wrong with the keys to `problems`.
ClusterSettings cluster_settings(const Config& config, ConfigProblems& problems);
/// For a configuration that has been validated.
ClusterSettings cluster_settings(const Config& config);

}  // namespace braid::broker
