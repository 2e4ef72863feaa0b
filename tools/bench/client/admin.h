#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>

#include "broker/client/cluster.h"
#include "broker/client/offsets.h"
#include "broker/client/topics.h"
#include "tools/bench/client/frames.h"
#include "tools/bench/client/topic.h"

namespace braid::bench {

using client::Settings;

struct NewTopic {
  std::string name = {};
  std::int32_t partitions = 1;
  Settings configs = {};
  std::int16_t replication_factor = 1;
};

struct ProducerIdentity {
  std::int64_t id = -1;
  std::int16_t epoch = -1;
};

/// Manages the topics of a benchmark on any Kafka-compatible cluster. The object stays valid when a broker restarts.
class Admin {
 public:
  enum class Position : std::int64_t { kLatest = client::kLatest, kEarliest = client::kEarliest };

  /// One of the two must succeed before any other call.
  Outcome<> connect(const Address& bootstrap, const Deadline& deadline);
  Outcome<> connect_to_any(std::span<const Address> bootstrap, const Deadline& deadline);

  /// Creates a topic and waits until all its partitions are served. Fails if the topic exists.
  Outcome<Topic> create_topic(const NewTopic& wanted, const Deadline& deadline);
  /// The two halves of create_topic().
  Outcome<> request_topic(const NewTopic& wanted, const Deadline& deadline);
  Outcome<Topic> await_topic(const NewTopic& wanted, const Deadline& deadline);
  Outcome<> set_configs(const Topic& topic, const Settings& configs, const Deadline& deadline);
  /// Deletes a topic if this object created it, or may have; otherwise does nothing.
  Outcome<> delete_own_topic(const std::string& name, const Deadline& deadline);
  const std::set<std::string>& own_topics() const { return own_topics_; }
  /// Waits until all partitions are served, and returns their offsets.
  Outcome<Offsets> offsets(const Topic& topic, Position position, const Deadline& deadline);

  /// Waits until every partition has a leader, and updates the topic. The leaders may already be out of date again.
  Outcome<> refresh_leaders(Topic& topic, const Deadline& deadline);
  /// The same for several topics. It does nothing with a single broker.
  Outcome<> refresh_cluster_leaders(std::span<Topic> topics, const Deadline& deadline);
  /// Registers an idempotent producer.
  Outcome<ProducerIdentity> new_producer(const Deadline& deadline);
  /// Makes the cluster create its transaction log, and waits for that.
  Outcome<> await_transaction_log(const Deadline& deadline);

  /// Whether there are several brokers, so that leaders can change.
  bool is_cluster() const { return cluster_.has_several_brokers(); }
  Outcome<std::int16_t> version_of(protocol::ApiKey key, const Deadline& deadline);

 private:
  /// One attempt of refresh_leaders().
  Outcome<> find_leaders(Topic& topic, const Deadline& deadline);

  client::Cluster cluster_{{.client_id = std::string(kClientId), .waits_for_restart = false}};
  std::set<std::string> own_topics_;
};

}  // namespace braid::bench
