#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "broker/client/topics.h"
#include "broker/mirror/source_link.h"
#include "broker/partition/mirror_state.h"

/// What the mirror reads about the source's topics. Functions that take a link run on its thread.
namespace braid::broker {

struct SourceTopics {
  std::map<std::string, client::TopicMetadata> selected = {};
  std::map<std::string, MirrorError> missing = {};  // why mirrored topics are not among them
  std::map<std::int32_t, client::Address> brokers = {};
  std::vector<NamePattern> unmatched = {};
};

/// Compares what mirroring depends on. In-sync replicas do not matter.
bool is_same_listing(const SourceTopics& one, const SourceTopics& other);

/// `mirrored` names the topics that have a local copy.
Outcome<SourceTopics> list_source_topics(SourceLink& link, const MirrorSettings& settings,
                                         std::span<const std::string> mirrored);

/// Where the local logs of the partitions from `first` on must start. Those that start at 0 are left out.
Outcome<std::map<std::int32_t, MirroredPartition>> find_source_starts(SourceLink& link,
                                                                      const client::TopicMetadata& topic,
                                                                      std::int32_t first);

}  // namespace braid::broker
