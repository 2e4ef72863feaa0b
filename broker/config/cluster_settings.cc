#include "broker/config/cluster_settings.h"

#include <algorithm>

namespace braid::broker {
namespace {

std::vector<Endpoint> parse_etcd_endpoints(const Config& config, ConfigProblems& problems) {
  constexpr std::string_view kKey = "cluster.etcd.endpoints";
  std::vector<Endpoint> endpoints;
  bool mixes_schemes = false;
  for (const std::string_view url : config.list(kKey)) {
    const auto endpoint = parse_endpoint(url.ends_with('/') ? url.substr(0, url.size() - 1) : url);
    if (!endpoint || (endpoint->name != "HTTP" && endpoint->name != "HTTPS") || endpoint->host.empty() ||
        endpoint->port == 0) {
      problems.add(problem_with_part(config, kKey, url, "must be http://HOST:PORT or https://HOST:PORT"));
    } else if (!endpoints.empty() && endpoints.front().name != endpoint->name) {
      mixes_schemes = true;
    } else {
      endpoints.push_back(*endpoint);
    }
  }
  if (mixes_schemes) problems.add(problem_with(config, kKey, "must not mix http and https"));
  return endpoints;
}

}  // namespace

ClusterSettings cluster_settings(const Config& config, ConfigProblems& problems) {
  using std::chrono::milliseconds;
  ClusterSettings settings;
  settings.etcd_endpoints = parse_etcd_endpoints(config, problems);
  if (settings.etcd_endpoints.empty()) return settings;

  const auto positive = [&](std::string_view key) {
    if (config.integer(key) < 1) problems.add(problem_with(config, key, "must be at least 1"));
    return milliseconds(config.integer(key));
  };
  settings.etcd_prefix = config.text("cluster.etcd.prefix");
  if (!settings.etcd_prefix.ends_with('/')) settings.etcd_prefix.push_back('/');
  settings.compact_etcd = config.boolean("cluster.etcd.compaction.enable");
  settings.commit_timeout = positive("cluster.etcd.timeout.ms");
  settings.startup_timeout = positive("initial.broker.registration.timeout.ms");
  settings.session_timeout = std::chrono::ceil<std::chrono::seconds>(positive("broker.session.timeout.ms"));
  settings.heartbeat_interval =
      std::min(positive("broker.heartbeat.interval.ms"), milliseconds(settings.session_timeout) / 4);
  return settings;
}

ClusterSettings cluster_settings(const Config& config) {
  ConfigProblems none;
  return cluster_settings(config, none);
}

}  // namespace braid::broker
