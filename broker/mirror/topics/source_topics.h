#pragma once

#include <map>
#include <span>
#include <string>

#include "broker/client/topics.h"
#include "broker/mirror/source/source_link.h"
#include "broker/mirror/topics/topic_decisions.h"
#include "broker/partition/mirror_state.h"

/// What the mirror reads about the source's topics. Functions that take a link run on its thread.
namespace braid::broker {

/// `mirrored` names the topics that have a local copy.
Outcome<SourceTopics> list_source_topics(SourceLink& link, const MirrorSettings& settings,
                                         std::span<const std::string> mirrored);

/// Where the local logs of the partitions from `first` on must start. Those that start at 0 are left out.
Outcome<std::map<std::int32_t, MirroredPartition>> find_source_starts(SourceLink& link,
                                                                      const client::TopicMetadata& topic,
                                                                      std::int32_t first);

}  // namespace braid::broker
