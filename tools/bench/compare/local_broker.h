#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tools/bench/compare/launch.h"
#include "tools/bench/host/process.h"

namespace braid::bench {

/// One small record per request.
inline constexpr ProduceShape kSingleRecord{.batch = {.record_bytes = 8, .batch_bytes = 8}, .connections = 1};

/// A broker process that the comparison started. The destructor kills it; the caller removes its directory.
class LocalBroker {
 public:
  /// The ports must outlive this object.
  LocalBroker(Launch launch, const BrokerPorts& ports, std::string directory);

  /// Creates the directory and the configuration. Fails if the broker rejects the configuration.
  Outcome<> set_up(const Deadline& deadline);
  /// Starts the broker for the first time, and waits until it serves requests.
  Outcome<> start(const Deadline& deadline);
  /// Starts it again on its data, after the process has ended.
  Outcome<> restart(const Deadline& deadline);
  /// Kills the broker and removes its directory, after which it can be set up again.
  Outcome<> discard();
  /// Fails with the end of the broker's log if the process has exited.
  Outcome<> require_running();

  /// Creates a topic whose name begins with `prefix`. Without `durable`, it has the broker's default durability.
  Outcome<Topic> create_topic(const std::string& prefix, std::int32_t partitions, std::optional<bool> durable,
                              Settings configs, const Deadline& deadline);
  /// Returns once the change has taken effect.
  Outcome<> set_durable(std::span<const Topic> topics, bool durable, const Deadline& deadline);
  /// Deletes the topics of create_topic(), and waits until their files are gone.
  Outcome<> delete_topics(const Deadline& deadline);
  /// The partition layout and Kafka remove a deleted topic's directories in the background. That loads the disk, but
  /// takes too little CPU for settle() to notice. It waits for at most half of the time that is left.
  Outcome<> wait_for_deletions(const Deadline& deadline);
  /// Lets background work finish, so that it is charged to this broker and does not disturb the next measurement.
  Outcome<> settle(const Deadline& deadline);
  /// Waits until Braid has unmapped the pages that it last read, so that they can be evicted from the page cache.
  Outcome<> wait_until_unmapped(const Deadline& deadline) const;
  /// Braid paces its disk reads for a while after each durable write, including that of settle(). This waits until it
  /// has stopped, but gives up on a broker that keeps writing.
  Outcome<> wait_until_unpaced(const Deadline& deadline) const;
  /// Reads one series, given with its labels, from Braid's metrics page.
  Outcome<std::uint64_t> metric(std::string_view series, const Deadline& deadline) const;
  /// The end of the CommitLog, which the broker must have.
  Outcome<std::uint64_t> log_position(const Deadline& deadline) const;
  /// The bytes that Braid has relocated so far.
  Outcome<std::uint64_t> relocated_bytes(const Deadline& deadline) const;
  /// The number of log fsyncs so far. None for Kafka, which publishes it only through JMX.
  Outcome<std::optional<std::uint64_t>> fsync_count(const Deadline& deadline) const;

  /// The end of what the broker has logged.
  std::string log() const;

  std::size_t column() const { return launch_.column; }
  std::string data_directory() const { return path_of(kDataFolder); }
  Process& process() { return process_; }
  Admin& admin() { return admin_; }

 private:
  std::string path_of(std::string_view name) const;
  Outcome<> run(const std::vector<std::string>& command);
  Outcome<> wait_until_serving(const Deadline& deadline);
  Outcome<> wait_for_metadata(const Deadline& deadline);
  Failure exit_failure(int exit_code) const;

  const Launch launch_;
  const BrokerPorts& ports_;
  const std::string directory_;
  Process process_;
  Admin admin_;
  Topic barrier_;  // a durable write to it makes the broker finish its pending fsyncs
  int topics_created_ = 0;
};

}  // namespace braid::bench
