#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/streams/task_set.h"

namespace braid::broker {

using StreamsKeyValues = std::map<std::string, std::string, std::less<>>;

/// A repartition or changelog topic, which the coordinator creates.
struct StreamsInternalTopic {
  std::string name;
  std::int32_t partition_count = 0;     // 0: derived from the source topics
  std::int16_t replication_factor = 0;  // 0 or -1: the broker's default
  StreamsKeyValues configs = {};

  bool operator==(const StreamsInternalTopic&) const = default;
};

/// Topics that are joined by key, and so need equal partition counts. The values index the subtopology's lists.
struct CopartitionGroup {
  std::vector<std::int16_t> sources = {};
  std::vector<std::int16_t> repartition_sources = {};

  bool operator==(const CopartitionGroup&) const = default;
};

struct Subtopology {
  std::string id;
  std::vector<std::string> sources = {};
  std::vector<StreamsInternalTopic> repartition_sources = {};
  std::vector<std::string> repartition_sinks = {};
  std::vector<StreamsInternalTopic> changelogs = {};
  std::vector<CopartitionGroup> copartition_groups = {};

  /// The sources and the repartition sources. They borrow from this object.
  std::vector<std::string_view> inputs() const;
  bool operator==(const Subtopology&) const = default;
};

/// What the coordinator knows of an application: the topics that its parts read and write.
struct StreamsTopology {
  std::int32_t epoch = -1;                      // negative: there is none
  std::vector<Subtopology> subtopologies = {};  // in the order of sort()

  /// Orders the subtopologies by id, numbers numerically.
  void sort();
  /// Null if there is none.
  const Subtopology* find(std::string_view id) const;
  /// Every topic that it reads or writes. They borrow from this object.
  std::set<std::string_view> topics() const;
  /// Why it is invalid whatever topics exist, or nothing.
  std::string defect() const;
  bool operator==(const StreamsTopology&) const = default;
};

template <class Pair>
StreamsKeyValues decode_key_values(std::span<const Pair> pairs) {
  StreamsKeyValues values;
  for (const Pair& pair : pairs) values.insert_or_assign(std::string(pair.key), std::string(pair.value));
  return values;
}

template <class Pair>
std::span<const Pair> encode_key_values(protocol::Arena& arena, const StreamsKeyValues& values) {
  return arena_transform(arena, values,
                         [&arena](const auto& each) { return Pair{arena.copy(each.first), arena.copy(each.second)}; });
}

/// Reads the topology of a request or a record, which have the same fields.
template <class Message>
StreamsTopology decode_topology(const Message& message) {
  const auto internal_topics = [](const auto& infos) {
    std::vector<StreamsInternalTopic> topics;
    topics.reserve(infos.size());
    for (const auto& info : infos) {
      topics.push_back(
          {std::string(info.name), info.partitions, info.replication_factor, decode_key_values(info.topic_configs)});
    }
    return topics;
  };
  StreamsTopology topology{message.epoch};
  for (const auto& each : message.subtopologies) {
    Subtopology part{std::string(each.subtopology_id)};
    part.sources.assign(each.source_topics.begin(), each.source_topics.end());
    part.repartition_sources = internal_topics(each.repartition_source_topics);
    part.repartition_sinks.assign(each.repartition_sink_topics.begin(), each.repartition_sink_topics.end());
    part.changelogs = internal_topics(each.state_changelog_topics);
    for (const auto& group : each.copartition_groups) {
      CopartitionGroup& added = part.copartition_groups.emplace_back();
      added.sources.assign(group.source_topics.begin(), group.source_topics.end());
      added.repartition_sources.assign(group.repartition_source_topics.begin(), group.repartition_source_topics.end());
    }
    topology.subtopologies.push_back(std::move(part));
  }
  topology.sort();
  return topology;
}

/// Writes a subtopology as a record or a description has it, entirely into the arena.
template <class Message>
Message encode_subtopology(protocol::Arena& arena, const Subtopology& part) {
  using Info = typename decltype(Message::state_changelog_topics)::value_type;
  using Pair = typename decltype(Info::topic_configs)::value_type;
  const auto name = [&arena](const std::string& text) { return arena.copy(text); };
  const auto info = [&arena](const StreamsInternalTopic& topic) {
    return Info{arena.copy(topic.name), topic.partition_count, topic.replication_factor,
                encode_key_values<Pair>(arena, topic.configs)};
  };
  Message message;
  message.subtopology_id = name(part.id);
  message.source_topics = arena_transform(arena, part.sources, name);
  message.repartition_source_topics = arena_transform(arena, part.repartition_sources, info);
  message.repartition_sink_topics = arena_transform(arena, part.repartition_sinks, name);
  message.state_changelog_topics = arena_transform(arena, part.changelogs, info);
  return message;
}

}  // namespace braid::broker
