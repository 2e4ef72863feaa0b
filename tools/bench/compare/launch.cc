#include "tools/bench/compare/launch.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <limits>
#include <sstream>

#include "tools/bench/host/machine.h"

namespace braid::bench {
namespace {

Launch braid_launch(const CompareOptions& options, std::size_t column, const Stage& stage, const BrokerPorts& ports) {
  const std::string properties(kPropertiesFile);
  Launch launch{.column = column,
                .version = options.version,
                .placement = {{"storage.layout", std::string(kColumnNames[column])},
                              {"listeners", "PLAINTEXT://" + ports.clients.address.text()},
                              {"http.listener", ports.internal.address.text()}},
                .setup_command = {options.program, "serve", properties, "--check-config"},
                .start_command = {options.program, "serve", properties},
                .durable_topic = {{"flush.mode", "sync"}},
                .buffered_topic = {{"flush.mode", "async"}}};
  if (options.simulated_disk != nullptr) {
    launch.start_command.push_back(fmt::format("--simulate-disk={}", options.simulated_disk->name));
    launch.notes["simulated disk"] = options.simulated_disk->description();
  }
  launch.restart_command = launch.start_command;
  launch.notes["storage.layout"] = kColumnNames[column];
  if (stage.kind == Stage::Kind::kLifecycle && column == kCommitLogColumn) {
    constexpr std::uint64_t kFilesPerVolume = 16;
    launch.tuning["commitlog.file.bytes"] =
        std::to_string(std::max<std::uint64_t>(2, options.quota.bytes / kFilesPerVolume / kMiB) * kMiB);
  }
  return launch;
}

Outcome<std::string> find_java() {
  const char* const home = std::getenv("JAVA_HOME");
  const char* const path = std::getenv("PATH");
  std::istringstream directories(home != nullptr && *home != '\0' ? std::string(home) + "/bin"
                                                                  : std::string(path != nullptr ? path : ""));
  for (std::string directory; std::getline(directories, directory, ':');)
    if (directory.starts_with('/') && ::access((directory + "/java").c_str(), X_OK) == 0) return directory + "/java";
  return Failure{"--kafka-home needs Java: set JAVA_HOME to its directory, or unset it and put java on the PATH"};
}

/// Reads the version from the name of the broker's jar, such as kafka_2.13-4.4.0.jar.
Outcome<std::string> kafka_version(const std::string& home) {
  for (const std::string& name : list_names(home + "/libs"))
    if (name.starts_with("kafka_2.") && name.ends_with(".jar"))
      return "Apache Kafka " + name.substr(0, name.rfind('.')).substr(name.find('-') + 1);
  return Failure{home + " is not an Apache Kafka installation: it has no libs/kafka_2.*.jar"};
}

Settings kafka_tuning() {
  constexpr int kIoThreadsMin = 16;  // each fsync blocks one, and the partition layout runs this many at once
  return {{"num.io.threads", std::to_string(std::clamp(4 * core_count(), kIoThreadsMin, 64))},
          {"num.recovery.threads.per.data.dir", std::to_string(2 * core_count())},
          {"socket.receive.buffer.bytes", "-1"},  // sized by the kernel instead of 100 KiB
          {"socket.send.buffer.bytes", "-1"},
          {"log.initial.task.delay.ms", "0"},  // deleted topics are removed before the next measurement
          {"log.segment.delete.delay.ms", "100"},
          {"transaction.state.log.replication.factor", "1"},
          {"transaction.state.log.min.isr", "1"},
          {"add.partitions.to.txn.retry.backoff.ms", "5"}};  // the default delays each transaction by 20 ms
}

Outcome<Launch> kafka_launch(const CompareOptions& options, const BrokerPorts& ports) {
  Launch launch{.column = kKafkaColumn,
                .placement = {{"process.roles", "broker,controller"},
                              {"node.id", "1"},
                              {"metadata.log.dir", std::string(kDataFolder)},
                              {"listeners", fmt::format("PLAINTEXT://{},CONTROLLER://{}", ports.clients.address.text(),
                                                        ports.internal.address.text())},
                              {"controller.listener.names", "CONTROLLER"},
                              {"controller.quorum.voters", "1@" + ports.internal.address.text()}},
                .tuning = kafka_tuning(),
                .durable_topic = {{"flush.messages", "1"}},
                .buffered_topic = {{"flush.messages", std::to_string(std::numeric_limits<std::int64_t>::max())}}};
  TRY(launch.version, kafka_version(options.kafka_home));
  TRY(const std::string java, find_java());
  std::error_code error;
  const std::string class_path = std::filesystem::absolute(options.kafka_home, error) / "libs/*";
  if (error) return system_failure("cannot resolve " + options.kafka_home, error.value());
  const auto command = [&](const std::string& arguments) {
    std::vector<std::string> words{java, "-XX:-UsePerfData", "-Djava.io.tmpdir=.", "-cp",
                                   class_path};  // nothing in /tmp
    std::istringstream rest(arguments);
    for (std::string word; rest >> word;) words.push_back(word);
    return words;
  };

  // The heap and the collector are those of kafka-server-start.sh.
  const char* const heap = std::getenv("KAFKA_HEAP_OPTS");
  const std::string jvm = fmt::format("{} -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35",
                                      heap != nullptr ? heap : "-Xms1G -Xmx1G");
  // After kill -9, Kafka waits for the session of its former self to expire, which takes 9 s by default.
  const std::string short_session =
      "--override broker.session.timeout.ms=2000 --override broker.heartbeat.interval.ms=200";
  launch.setup_command = command(fmt::format(
      "-XX:TieredStopAtLevel=1 kafka.tools.StorageTool format -t YnJhaWQtY29tcGFyaXNvbg -c {}", kPropertiesFile));
  launch.start_command = command(fmt::format("{} kafka.Kafka {}", jvm, kPropertiesFile));
  launch.restart_command = command(fmt::format("{} kafka.Kafka {} {}", jvm, kPropertiesFile, short_session));
  launch.notes = {{"JVM", jvm}, {"after kill -9", short_session}};
  // Read-ahead fills Kafka's sparse 10 MiB index files with zeros on first use, which dominates with many partitions.
  constexpr std::int32_t kSmallIndexFromPartitions = 48;
  if (!options.kafka_overrides.contains("log.index.size.max.bytes")) {
    const bool sample_is_wide = options.sample && options.sample->partition_count() >= kSmallIndexFromPartitions;
    launch.wide_topic = {{"segment.index.bytes", "65536"}};
    launch.wide_from_partitions = sample_is_wide ? 1 : kSmallIndexFromPartitions;
    launch.notes["with 48 partitions or more"] = "segment.index.bytes=65536";
  }
  return launch;
}

}  // namespace

std::string Launch::properties() const {
  std::string text;
  for (const Settings* settings : {&tuning, &placement})
    for (const auto& [key, value] : *settings)
      text += fmt::format("{}={}\n\n", key, value);  // ends even a continued line
  return text;
}

Outcome<Launch> plan_launch(const CompareOptions& options, std::size_t column, const Stage& stage,
                            const BrokerPorts& ports) {
  const bool is_kafka = column == kKafkaColumn;
  TRY(Launch launch,
      is_kafka ? kafka_launch(options, ports) : Outcome<Launch>(braid_launch(options, column, stage, ports)));
  launch.placement["log.dirs"] = kDataFolder;
  launch.placement["advertised.listeners"] = "PLAINTEXT://" + ports.clients.address.text();
  if (stage.kind == Stage::Kind::kLifecycle) {
    launch.tuning["log.retention.check.interval.ms"] = "500";
    launch.tuning["log.cleaner.backoff.ms"] = "500";
    launch.tuning["log.initial.task.delay.ms"] = "0";
  } else if (options.sample) {  // a replay repeats its keys and outruns retention.bytes, but must be read back whole
    launch.tuning["log.retention.check.interval.ms"] = launch.tuning["log.cleaner.backoff.ms"] = "86400000";
  }
  for (const auto& [key, value] : is_kafka ? options.kafka_overrides : options.overrides) {
    if (launch.placement.contains(key) || key == "log.dir")
      return Failure{key + " cannot be overridden: the comparison sets it (see --data and --port)"};
    launch.tuning[key] = value;
  }
  for (const auto& [key, value] : launch.durable_topic)
    launch.notes["durable topics"] = fmt::format("{}={}", key, value);
  for (const auto& [key, value] : launch.buffered_topic)
    launch.notes["other topics"] = fmt::format("{}={}", key, value);
  return launch;
}

std::uint64_t tail_displacement_bytes(const CompareOptions& options) {
  constexpr std::uint64_t kDefaultTailBytes = 64 * kMiB;
  const auto given = options.overrides.find("commitlog.tail.bytes");
  return (given == options.overrides.end() ? kDefaultTailBytes : number_of(given->second, "")) + 4 * kMiB;
}

}  // namespace braid::bench
