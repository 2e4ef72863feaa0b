#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/bench/client/topic.h"
#include "protocol/base/arena.h"
#include "protocol/base/bytes.h"
#include "protocol/messages/api_key.h"

namespace braid::bench {

using Settings = std::map<std::string, std::string>;

struct NewTopic {
  std::string name = {};
  std::int32_t partitions = 1;
  Settings configs = {};
  std::int16_t replication_factor = 1;
};

/// Topic administration for any Kafka-compatible cluster. Each request uses a new connection, so the object stays valid
/// when a broker restarts.
class Admin {
 public:
  /// The special timestamps of ListOffsets.
  enum class Position : std::int64_t { kLatest = -1, kEarliest = -2 };

  /// Negotiates API versions and finds the controller. Must succeed before any other call.
  Outcome<> connect(const Address& bootstrap, const Deadline& deadline);

  /// Creates a topic and waits until all its partitions are served. Fails if the topic exists.
  Outcome<Topic> create_topic(const NewTopic& wanted, const Deadline& deadline);
  /// The two halves of create_topic().
  Outcome<> request_topic(const NewTopic& wanted, const Deadline& deadline);
  Outcome<Topic> await_topic(const NewTopic& wanted, const Deadline& deadline);
  Outcome<> set_configs(const Topic& topic, const Settings& configs, const Deadline& deadline);
  /// Deletes a topic if this object created it, or may have; otherwise does nothing.
  Outcome<> delete_own_topic(const std::string& name, const Deadline& deadline);
  /// Waits until all partitions are served, and returns their offsets.
  Outcome<Offsets> offsets(const Topic& topic, Position position, const Deadline& deadline);

  /// Waits until every partition has a leader, and updates the topic. The leaders may already be out of date again.
  Outcome<> refresh_leaders(Topic& topic, const Deadline& deadline);
  /// Makes the cluster create its transaction log, and waits for that.
  Outcome<> await_transaction_log(const Deadline& deadline);

  /// Whether there are several brokers, so that leaders can change.
  bool is_cluster() const { return brokers_.size() > 1; }
  Outcome<std::int16_t> version_of(protocol::ApiKey key) const;

 private:
  /// The response is valid until the next call.
  template <class Response, class Request>
  Outcome<Response> call(const Address& address, const Request& request, const Deadline& deadline);
  /// Gets the brokers and the controller from `address`.
  Outcome<> find_brokers(const Address& address, const Deadline& deadline);
  /// In a cluster, replaces the controller if it does not respond.
  Outcome<> find_live_broker(const Deadline& deadline);
  Outcome<> send_create_topics(const NewTopic& wanted, const Deadline& deadline);
  Outcome<> grow_topic(const std::string& name, std::int32_t partitions, const Deadline& deadline);
  // These two return false while a partition is not served yet.
  Outcome<bool> find_leaders(Topic& topic, const Deadline& deadline);
  Outcome<bool> list_offsets(const Topic& topic, const Leader& leader, Position position, Offsets& found,
                             const Deadline& deadline);

  Address controller_;
  std::map<std::int32_t, Address> brokers_;  // all that were ever listed
  std::map<protocol::ApiKey, std::int16_t> versions_;
  std::set<std::string> own_topics_;
  protocol::Bytes frame_;
  protocol::Arena arena_;
};

}  // namespace braid::bench
