#include "tools/bench/compare/kafka_launch.h"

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

Settings kafka_tuning(std::size_t nodes) {
  constexpr int kIoThreadsMin = 16;  // each fsync blocks one, and the partition layout runs this many at once
  Settings tuning{{"num.io.threads", std::to_string(std::clamp(4 * core_count(), kIoThreadsMin, 64))},
                  {"num.recovery.threads.per.data.dir", std::to_string(2 * core_count())},
                  {"socket.receive.buffer.bytes", "-1"},  // sized by the kernel instead of 100 KiB
                  {"socket.send.buffer.bytes", "-1"},
                  // Read-ahead fills the default sparse files of 10 MiB with zeros on first use.
                  {"log.index.size.max.bytes", "65536"},
                  {"log.initial.task.delay.ms", "0"},  // deleted topics are removed before the next measurement
                  {"log.segment.delete.delay.ms", "100"},
                  {"group.initial.rebalance.delay.ms", "0"},
                  {"add.partitions.to.txn.retry.backoff.ms", "5"}};  // the default delays each transaction by 20 ms
  if (nodes > 1) {
    tuning.emplace("replica.socket.receive.buffer.bytes", "-1");
    tuning.emplace("num.replica.fetchers", "4");  // a fetcher fsyncs its partitions one after another
    return tuning;
  }
  for (const char* const key :
       {"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
        "share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr"})
    tuning.emplace(key, "1");
  return tuning;
}

Settings kafka_placement(std::span<const KafkaNode> nodes, std::size_t index) {
  std::string voters;
  for (std::size_t i = 0; i < nodes.size(); ++i)
    voters += fmt::format("{}{}@{}", i == 0 ? "" : ",", i + 1, nodes[i].controller.text());
  const std::string listener = "PLAINTEXT://" + nodes[index].clients.text();
  return {{"process.roles", "broker,controller"},
          {"node.id", std::to_string(index + 1)},
          {"log.dirs", std::string(kDataFolder)},
          {"metadata.log.dir", std::string(kDataFolder)},
          {"listeners", fmt::format("{},CONTROLLER://{}", listener, nodes[index].controller.text())},
          {"advertised.listeners", listener},
          {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"},
          {"controller.listener.names", "CONTROLLER"},
          {"controller.quorum.voters", voters}};
}

}  // namespace

Outcome<Launch> plan_kafka(const std::string& home, std::span<const KafkaNode> nodes, std::size_t index) {
  Launch launch{.column = kKafkaColumn,
                .placement = kafka_placement(nodes, index),
                .tuning = kafka_tuning(nodes.size()),
                .durable_topic = {{"flush.messages", "1"}},
                .buffered_topic = {{"flush.messages", std::to_string(std::numeric_limits<std::int64_t>::max())}}};
  TRY(launch.version, kafka_version(home));
  TRY(const std::string java, find_java());
  std::error_code error;
  const std::string class_path = std::filesystem::absolute(home, error) / "libs/*";
  if (error) return system_failure("cannot resolve " + home, error.value());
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
  return launch;
}

}  // namespace braid::bench
