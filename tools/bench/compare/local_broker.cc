#include "tools/bench/compare/local_broker.h"

#include <fmt/core.h>

#include <algorithm>
#include <sstream>
#include <utility>

namespace braid::bench {
namespace {

constexpr std::string_view kLogFile = "broker.log";

/// The end of a log on one line, without Java's stack frames.
std::string log_excerpt(const std::string& log) {
  constexpr std::size_t kExcerptBytesMax = 500;
  std::string text;
  std::istringstream lines(log);
  for (std::string line; std::getline(lines, line);)
    if (!line.empty() && !line.starts_with('\t')) text.append(text.empty() ? "" : " | ").append(line);
  return text.size() <= kExcerptBytesMax ? text : fmt::format("...{}", text.substr(text.size() - kExcerptBytesMax));
}

}  // namespace

LocalBroker::LocalBroker(Launch launch, const BrokerPorts& ports, std::string directory)
    : launch_(std::move(launch)), ports_(ports), directory_(std::move(directory)) {}

std::string LocalBroker::path_of(std::string_view name) const { return fmt::format("{}/{}", directory_, name); }

Outcome<> LocalBroker::run(const std::vector<std::string>& command) {
  TRY(const Descriptor log, create_file(path_of(kLogFile)));
  return process_.start(command, directory_, log.number());
}

std::string LocalBroker::log() const { return read_text(path_of(kLogFile)); }

Failure LocalBroker::exit_failure(int exit_code) const {
  return {fmt::format("the broker exited with code {}: {}", exit_code, log_excerpt(log()))};
}

Outcome<> LocalBroker::set_up(const Deadline& deadline) {
  TRY_DO(ensure_directory(directory_));
  TRY_DO(write_text(path_of(kPropertiesFile), launch_.properties()));
  TRY_DO(run(launch_.setup_command));
  TRY(const int exit_code, process_.wait(deadline));
  if (exit_code != 0) return exit_failure(exit_code);
  return {};
}

Outcome<> LocalBroker::start(const Deadline& deadline) {
  TRY_DO(run(launch_.start_command));
  TRY_DO(wait_until_serving(deadline));
  TRY(barrier_, create_topic("barrier", 1, true, {}, deadline));
  return {};
}

Outcome<> LocalBroker::restart(const Deadline& deadline) {
  TRY_DO(run(launch_.restart_command));
  return wait_until_serving(deadline);
}

Outcome<> LocalBroker::discard() {
  process_.kill();
  TRY_DO(remove_tree(directory_));
  return sync_file_system(directory_.substr(0, directory_.rfind('/')));
}

Outcome<> LocalBroker::require_running() {
  if (process_.running()) return {};
  return exit_failure(process_.exit_code());
}

Outcome<> LocalBroker::wait_until_serving(const Deadline& deadline) {
  return deadline.poll("the broker to start", [&] -> Outcome<bool> {
    TRY_DO(require_running());
    return admin_.connect(ports_.clients.address, deadline).has_value();
  });
}

Outcome<Topic> LocalBroker::create_topic(const std::string& prefix, std::int32_t partitions,
                                         std::optional<bool> durable, Settings configs, const Deadline& deadline) {
  if (durable.has_value())
    for (const auto& [key, value] : *durable ? launch_.durable_topic : launch_.buffered_topic) configs[key] = value;
  return admin_.create_topic({fmt::format("{}{}", prefix, ++topics_created_), partitions, std::move(configs)},
                             deadline);
}

Outcome<> LocalBroker::set_durable(std::span<const Topic> topics, bool durable, const Deadline& deadline) {
  for (const Topic& topic : topics) {
    TRY_DO(admin_.set_configs(topic, durable ? launch_.durable_topic : launch_.buffered_topic, deadline));
  }
  return wait_for_metadata(deadline);
}

Outcome<> LocalBroker::delete_topics(const Deadline& deadline) {
  const std::set<std::string> names = admin_.own_topics();
  for (const std::string& name : names) {
    if (name == barrier_.name) continue;
    TRY_DO(admin_.delete_own_topic(name, deadline));
  }
  return wait_for_deletions(deadline);
}

Outcome<> LocalBroker::wait_for_deletions(const Deadline& deadline) {
  TRY_DO(wait_for_metadata(deadline));
  const double end = seconds_now() + deadline.seconds_left() / 2;
  const std::string folder = column() == kKafkaColumn ? data_directory() : data_directory() + "/shard-0";
  return deadline.poll("deleted partitions to be removed", [&] {
    for (const std::string& name : list_names(folder))
      if (name.ends_with("-delete")) return seconds_now() > end;
    return true;
  });
}

Outcome<> LocalBroker::wait_for_metadata(const Deadline& deadline) {
  // Kafka responds before it applies a metadata change, but it applies changes in order.
  TRY(const Topic marker, create_topic("marker", 1, false, {}, deadline));
  return admin_.delete_own_topic(marker.name, deadline);
}

Outcome<> LocalBroker::settle(const Deadline& deadline) {
  constexpr double kWindowSeconds = 0.03;
  constexpr double kIdleCoresMax = 0.15;
  constexpr double kSettleSecondsMax = 2;  // a JVM that is compiling may not become idle for much longer
  TRY_DO(sync_file_system(directory_));
  TRY(Traffic barrier, Traffic::begin(admin_, barrier_, deadline));
  TRY_DO(barrier.produce(kSingleRecord, {.bytes = 0}, deadline));
  const double end = seconds_now() + kSettleSecondsMax;
  return deadline.poll("the broker to become idle", [&] {
    const double before = process_.cpu_seconds();
    wait_for_events(-1, 0, kWindowSeconds);
    return process_.cpu_seconds() - before < kWindowSeconds * kIdleCoresMax || seconds_now() > end;
  });
}

Outcome<std::uint64_t> LocalBroker::metric(std::string_view series, const Deadline& deadline) const {
  const Address& address = ports_.internal.address;
  const std::string request = fmt::format("GET /metrics HTTP/1.0\r\nHost: {}\r\n\r\n", address.text());
  TRY(const std::string page, exchange_text(address, request, deadline));
  const std::string label = fmt::format("\n{} ", series);
  if (field_of(page, label).empty()) return Failure{fmt::format("the broker's /metrics page has no {}", series)};
  return number_of(page, label);
}

Outcome<> LocalBroker::wait_until_unmapped(const Deadline& deadline) const {
  constexpr double kPollSeconds = 0.05;
  while (column() != kKafkaColumn) {
    TRY(const std::uint64_t active, metric("braid_file_mappings{state=\"active\"}", deadline));
    if (active == 0) break;
    TRY_DO(deadline.check("the broker to unmap its files"));
    wait_for_events(-1, 0, kPollSeconds);
  }
  return {};
}

Outcome<> LocalBroker::wait_until_unpaced(const Deadline& deadline) const {
  constexpr double kPacingSeconds = 2.1;  // a little more than kPacingAfterWrite of the IoScheduler
  constexpr double kWaitSecondsMax = 6;
  constexpr double kPollSeconds = 0.1;
  TRY(std::optional<std::uint64_t> fsyncs, fsync_count(deadline));
  const double end = seconds_now() + kWaitSecondsMax;
  for (double quiet_since = seconds_now(); fsyncs && seconds_now() < std::min(quiet_since + kPacingSeconds, end);) {
    TRY_DO(deadline.check("the broker to stop pacing its reads"));
    wait_for_events(-1, 0, kPollSeconds);
    TRY(const std::optional<std::uint64_t> latest, fsync_count(deadline));
    if (std::exchange(fsyncs, latest) != latest) quiet_since = seconds_now();
  }
  return {};
}

Outcome<std::uint64_t> LocalBroker::log_position(const Deadline& deadline) const {
  return metric(R"(braid_commitlog_appended_position{layout="commitlog"})", deadline);
}

Outcome<std::uint64_t> LocalBroker::relocated_bytes(const Deadline& deadline) const {
  return metric("braid_cleaner_relocated_bytes_total", deadline);
}

Outcome<std::optional<std::uint64_t>> LocalBroker::fsync_count(const Deadline& deadline) const {
  if (column() == kKafkaColumn) return std::optional<std::uint64_t>();
  TRY(const std::uint64_t count, metric("kafka_log_logflushstats_logflushrateandtimems_count", deadline));
  return std::optional(count);
}

}  // namespace braid::bench
