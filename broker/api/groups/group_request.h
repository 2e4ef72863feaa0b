#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>
#include <utility>

#include "broker/api/node.h"
#include "broker/api/request.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/groups/group_requests.h"
#include "protocol/base/arena.h"

namespace braid::broker {

/// Nothing is told of a topic of which no partition was asked, as in Kafka.
template <class Topic>
std::span<Topic> with_partitions(std::span<Topic> topics) {
  const auto left_out = std::ranges::remove_if(topics, [](const Topic& topic) { return topic.partitions.empty(); });
  return topics.first(topics.size() - left_out.size());
}

/// Each topic once, with all that is told of it wherever it was named; nothing when the arena is exhausted. So Kafka
/// answers where it refused a partition before it asked the group's coordinator.
template <class Topic>
std::span<Topic> each_once(std::span<Topic> topics, protocol::Arena& arena) {
  using Told = typename decltype(Topic::partitions)::value_type;  // of a partition
  const auto name_of_topic = [](const Topic& topic) {
    if constexpr (requires { topic.topic_id; }) {
      return std::pair(topic.name, topic.topic_id);
    } else {
      return topic.name;
    }
  };
  std::ranges::stable_sort(topics, {}, name_of_topic);
  std::size_t count = 0;
  for (std::size_t begin = 0, end = 0; begin < topics.size(); begin = end) {
    std::size_t partitions = 0;
    while (end < topics.size() && name_of_topic(topics[end]) == name_of_topic(topics[begin]))
      partitions += topics[end++].partitions.size();
    const auto together = arena.array<Told>(partitions);
    if (together.size() < partitions) return {};
    auto at = together.begin();
    for (const Topic& topic : topics.subspan(begin, end - begin)) at = std::ranges::copy(topic.partitions, at).out;
    topics[count] = topics[begin];
    topics[count++].partitions = together;
  }
  return topics.first(count);
}

/// A client's address as Kafka's records and tools show it: Java writes a slash before it.
inline std::string shown_host(const ClientFacts& client) { return "/" + client.host; }

}  // namespace braid::broker
