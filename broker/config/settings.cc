#include "broker/config/settings.h"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <set>
#include <utility>

#include "broker/config/authorizer_settings.h"
#include "broker/config/cluster_settings.h"
#include "broker/config/endpoint.h"
#include "broker/config/excerpt.h"
#include "broker/config/internal_segments.h"
#include "broker/config/kafka_cluster.h"
#include "broker/config/storage_design.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// Longer than any broker runs, and short enough to be added to a point in time in nanoseconds.
constexpr std::int64_t kDurationMsMax = std::int64_t{100} * 365 * 24 * 60 * 60 * 1000;

std::chrono::milliseconds duration(std::int64_t ms) { return std::chrono::milliseconds(std::min(ms, kDurationMsMax)); }

/// A key whose feature is missing must not be set, not for one listener either: the operator relies on it.
void refuse_what_is_missing(const Config& config, ConfigProblems& problems) {
  for (const auto& [name, entry] : config.entries()) {
    const ConfigKey* key = find_setting(name).key;
    if (key == nullptr) continue;
    const bool is_listener_authorizer = key->name == "authorizer.class.name" && find_setting(name).for_one_listener;
    if (key->effect != Effect::kRefused && !is_listener_authorizer) continue;
    if (entry.value.empty() || entry.value == key->default_value.value_or("")) continue;
    problems.add(problem_text(entry, "is not supported, and ignoring it would be unsafe"));
  }
}

/// 0 is easily mistaken for "no limit". Kafka rejects it too. Only the most precise key that is set counts.
void reject_zero_retention(const Config& config, ConfigProblems& problems) {
  for (const std::string_view key : {"log.retention.ms", "log.retention.minutes", "log.retention.hours"}) {
    if (!config.given(key)) continue;
    if (config.integer(key) == 0)
      problems.add(problem_with(config, key, "must be at least 1, or -1 for no limit: 0 would delete every record"));
    return;
  }
}

void warn_of_late_heartbeats(const Config& config, ConfigNotices& notices) {
  for (const std::string prefix : {"group.consumer.", "group.streams."}) {
    const std::string key = prefix + "heartbeat.interval.ms";
    if (config.integer(key) >= config.integer(prefix + "session.timeout.ms"))
      notices.add({true, key, "is not below " + prefix + "session.timeout.ms, so members will time out"});
  }
}

void warn_of_large_internal_segments(const Config& config, ConfigNotices& notices) {
  for (const char* const key : {"offsets.topic.segment.bytes", "transaction.state.log.segment.bytes",
                                "share.coordinator.state.topic.segment.bytes"})
    if (config.given(key) && config.integer(key) > kInternalSegmentBytesMax)
      notices.add({.warning = true,
                   .key = key,
                   .text = "does not enlarge the segments: internal topics roll at " +
                           std::to_string(kInternalSegmentBytesMax >> 20) + " MiB"});
}

void warn_of_unused_object_stores(const Config& config, ConfigNotices& notices) {
  const bool is_enabled = parse_boolean(config.text("remote.log.storage.system.enable")).value_or(false);
  const bool has_url = !trimmed(config.text("remote.storage.url")).empty();
  if (is_enabled && has_url) return;
  if (is_enabled)
    notices.add({true, "remote.log.storage.system.enable", "needs remote.storage.url, so tiered storage is off"});
  if (has_url)
    notices.add({true, "remote.storage.url", "needs remote.log.storage.system.enable=true, so tiered storage is off"});
  if (!config.text("remote.restore.url").empty())
    notices.add({true, "remote.restore.url", "has no effect while tiered storage is off"});
}

std::map<std::string, std::int64_t, std::less<>> address_overrides(const Config& config, ConfigProblems& problems) {
  constexpr std::string_view kKey = "max.connections.per.ip.overrides";
  std::map<std::string, std::int64_t, std::less<>> overrides;
  for (const std::string_view item : config.list(kKey)) {
    const std::size_t colon = item.rfind(':');
    const auto count = colon == std::string_view::npos ? std::nullopt : parse_integer(trimmed(item.substr(colon + 1)));
    if (!count || *count < 0) {
      problems.add(problem_with(config, kKey, "must be ADDRESS:COUNT, separated by commas"));
      return {};
    }
    overrides.insert_or_assign(std::string(trimmed(item.substr(0, colon))), *count);
  }
  return overrides;
}

std::optional<int> buffer_bytes(const Config& config, std::string_view key, ConfigProblems& problems) {
  const std::int64_t bytes = config.integer(key);
  if (bytes == -1) return std::nullopt;
  if (bytes < 1) problems.add(problem_with(config, key, "must be -1 or at least 1"));
  return static_cast<int>(bytes);
}

ConnectionSettings connection_settings(const Config& config, ConfigProblems& problems) {
  ConnectionSettings connection;
  connection.frame_bytes_max = static_cast<std::int32_t>(config.integer("socket.request.max.bytes"));
  const std::int64_t idle_ms = config.integer("connections.max.idle.ms");
  if (idle_ms >= 0) connection.idle_max = duration(idle_ms);
  const std::int64_t first_request_ms = config.integer("connections.first.request.max.ms");
  if (first_request_ms >= 0) connection.first_request_max = duration(first_request_ms);
  connection.receive_buffer_bytes = buffer_bytes(config, "socket.receive.buffer.bytes", problems);
  connection.send_buffer_bytes = buffer_bytes(config, "socket.send.buffer.bytes", problems);
  return connection;
}

std::optional<HttpSettings> http_settings(const Config& config, DerivedSettings& derived) {
  constexpr std::string_view kKey = "http.listener";
  const std::string_view address = config.text(kKey);
  if (address.empty()) return std::nullopt;
  const auto endpoint = parse_endpoint("http://" + std::string(address));
  if (!endpoint) {
    derived.problems.add(problem_with(config, kKey, "must be HOST:PORT with a port of at most 65535, or empty"));
    return std::nullopt;
  }
  if (!is_loopback(endpoint->host) && !parse_boolean(config.text("http.metrics.login.enable")).value_or(false))
    derived.notices.add({true, std::string(kKey),
                         "is open to anyone who can reach " + excerpt(address) +
                             ": metrics need no authentication unless http.metrics.login.enable is set"});
  return HttpSettings{{"http", host_to_bind(config, *endpoint), endpoint->port, {}, 0}, config.given(kKey)};
}

/// Different hosts may share a port. Whether they overlap shows only when they are bound.
void reject_shared_addresses(const Config& config, const BrokerSettings& settings, ConfigProblems& problems) {
  std::set<std::pair<std::string_view, std::uint16_t>> addresses;
  const auto add = [&](std::string_view key, const ListenerSettings& listener) {
    if (listener.port != 0 && !addresses.emplace(listener.host, listener.port).second)
      problems.add(problem_with(config, key, "two listeners have port " + std::to_string(listener.port)));
  };
  for (const ListenerSettings& listener : settings.listeners) add("listeners", listener);
  if (settings.http && settings.http->asked_for) add("http.listener", settings.http->listener);
}

std::vector<std::string> log_dirs(const Config& config, ConfigProblems& problems) {
  constexpr std::size_t kDirectoriesMax = 32;  // half of the stores that a broker can open
  const std::string_view key = config.list("log.dirs").empty() ? "log.dir" : "log.dirs";
  const auto directories = config.list(key);
  if (directories.empty()) return {std::string{}};
  if (directories.size() > kDirectoriesMax) problems.add(problem_with(config, key, "must name at most 32 directories"));
  std::set<std::filesystem::path> distinct;
  for (const std::string_view directory : directories)
    distinct.insert((std::filesystem::path(directory) / "").lexically_normal());
  if (distinct.size() < directories.size()) problems.add(problem_with(config, key, "must name each directory once"));
  return {directories.begin(), directories.end()};
}

StorageSettings storage_settings(const Config& config, ConfigProblems& problems) {
  constexpr std::int64_t kBlockBytes = 4096;
  StorageSettings storage;
  storage.log_dirs = log_dirs(config, problems);
  storage.file_bytes = config.integer("commitlog.file.bytes");
  storage.tail_bytes = config.integer("commitlog.tail.bytes");
  storage.queue_copy_files_max = static_cast<std::size_t>(config.integer("consumequeue.copy.files.max"));
  storage.flush_interval = duration(config.integer("flush.interval.ms"));
  storage.flush_bytes = config.integer("flush.bytes");
  if (storage.file_bytes % kBlockBytes != 0)
    problems.add(problem_with(config, "commitlog.file.bytes", "must be a multiple of 4096"));
  storage.layout = storage::layout_named(file_format_of(config));
  return storage;
}

}  // namespace

ConnectionLimits connection_limits(const Config& config, ConfigProblems& problems) {
  ConnectionLimits limits;
  limits.total_max = config.integer("max.connections");
  limits.per_address_max = config.integer("max.connections.per.ip");
  limits.rate_max = config.integer("max.connection.creation.rate");
  limits.per_address_overrides = address_overrides(config, problems);
  return limits;
}

DerivedSettings derive_settings(const Config& config, std::string_view host_name) {
  DerivedSettings derived;
  BrokerSettings& settings = derived.settings;
  refuse_what_is_missing(config, derived.problems);
  reject_zero_retention(config, derived.problems);

  const auto roles = config.list("process.roles");
  if (std::ranges::find(roles, "broker") == roles.end())
    derived.problems.add(problem_with(config, "process.roles",
                                      "must contain broker: Braid has no separate controllers, so remove this node"));

  settings.node_id = static_cast<std::int32_t>(config.integer("node.id"));
  if (config.integer("broker.id") >= 0 && config.integer("broker.id") != settings.node_id)
    derived.problems.add(problem_with(config, "broker.id", "differs from node.id"));
  settings.cluster_id = config.text("cluster.id");
  settings.storage_layout = file_format_of(config);
  settings.flush_mode = config.text("flush.mode");
  settings.drain_max = duration(config.integer("stop.drain.max.ms"));
  settings.listen_backlog = static_cast<int>(config.integer("socket.listen.backlog.size"));
  settings.limits = connection_limits(config, derived.problems);
  settings.connection = connection_settings(config, derived.problems);
  settings.rack = config.text("broker.rack");
  settings.storage = storage_settings(config, derived.problems);

  ListenerPlan plan = plan_listeners(config, host_name);
  settings.listeners = std::move(plan.listeners);
  derived.problems.append(std::move(plan.problems));
  derived.notices = std::move(plan.notices);
  cluster_settings(config, derived.problems);  // only for its problems
  warn_of_kafka_cluster(config, derived.notices);
  warn_of_late_heartbeats(config, derived.notices);
  warn_of_large_internal_segments(config, derived.notices);
  warn_of_unused_object_stores(config, derived.notices);
  settings.http = http_settings(config, derived);
  reject_shared_addresses(config, settings, derived.problems);
  const std::int64_t request_bytes = config.integer("queued.max.request.bytes");
  settings.request_bytes_max =
      request_bytes < 0 ? std::numeric_limits<std::int64_t>::max() : static_cast<std::size_t>(request_bytes);
  settings.fetch_bytes_max = static_cast<std::size_t>(config.integer("fetch.memory.bytes"));
  check_authorizer_settings(config, derived.problems, derived.notices);
  return derived;
}

}  // namespace braid::broker
