#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/client/cluster.h"

namespace braid::client {

// Topic administration. Each function retries until its deadline, but never repeats a change that the cluster may have
// applied: if the response is lost, the failure says so. Those that take many names send one request for all of them
// to each broker that is concerned, and return a result for each name.

using Settings = std::map<std::string, std::string>;

struct NewTopic {
  std::string name = {};
  std::int32_t partitions = -1;  // -1: the broker's default
  std::int16_t replication_factor = -1;
  std::vector<std::vector<std::int32_t>> assignment = {};  // the replicas of each partition, instead of those two
  Settings configs = {};
};
Outcome<> create_topic(Cluster& cluster, const NewTopic& topic, const Deadline& deadline);
/// Creates topics that are like `model` except for their names.
ResultsByName<> create_topics(Cluster& cluster, Names names, const NewTopic& model, const Deadline& deadline);

/// A topic that does not exist fails with UNKNOWN_TOPIC_OR_PARTITION.
ResultsByName<TopicMetadata> find_topics(Cluster& cluster, Names names, const Deadline& deadline);

/// Waits until every live broker knows at least this many partitions of each topic, and their leaders serve them.
ResultsByName<TopicMetadata> await_topics(Cluster& cluster, Names names, std::int32_t partitions_min,
                                          const Deadline& deadline);

struct TopicChange {
  std::optional<std::int32_t> partitions = {};  // the new total
  Settings set = {};
  std::vector<std::string> remove = {};
};
/// If the broker rejects either the partition count or a key, nothing changes.
Outcome<> alter_topic(Cluster& cluster, const std::string& name, const TopicChange& change, const Deadline& deadline);
ResultsByName<> alter_topics(Cluster& cluster, Names names, const TopicChange& change, const Deadline& deadline);

/// Returns the result of each topic, in order. The value of a success is the broker's description of its effects on
/// other topics, if there are any.
Outcome<std::vector<Outcome<std::string>>> delete_topics(Cluster& cluster, Names names, const Deadline& deadline);

struct TopicConfig {
  std::optional<std::string> value = {};  // none if it is null or sensitive
  bool set_on_topic = false;
  bool is_built_in = false;  // neither the topic nor a broker sets it
};
using TopicConfigs = std::map<std::string, TopicConfig>;

/// One request for several topics. Returns the result of each, in order.
Outcome<std::vector<Outcome<TopicConfigs>>> describe_topic_configs_on(Connection& broker,
                                                                      std::span<const std::string> names,
                                                                      const Deadline& deadline);

Outcome<TopicConfigs> describe_topic_configs(Cluster& cluster, const std::string& name, const Deadline& deadline);
ResultsByName<TopicConfigs> describe_topic_configs(Cluster& cluster, Names names, const Deadline& deadline);

}  // namespace braid::client
