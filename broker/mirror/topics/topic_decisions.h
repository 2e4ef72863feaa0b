#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "broker/client/address.h"
#include "broker/client/topic_metadata.h"
#include "broker/metadata/image.h"
#include "broker/mirror/source/name_filter.h"
#include "broker/partition/mirror_state.h"

/// Compares the source's topics with the local ones. No I/O. Each `local` is null if there is no such topic here.
namespace braid::broker {

struct SourceTopics {
  std::map<std::string, client::TopicMetadata> selected = {};
  std::map<std::string, MirrorError> missing = {};  // why mirrored topics are not among them
  std::map<std::int32_t, client::Address> brokers = {};
  std::vector<NamePattern> unmatched = {};
};

/// Fills `selected` and `unmatched`. Internal topics and invalid names count as absent.
SourceTopics select_source_topics(std::vector<client::TopicMetadata> listed, const NameFilter& filter);

/// Compares what mirroring depends on. In-sync replicas do not matter.
bool is_same_listing(const SourceTopics& one, const SourceTopics& other);

/// Why the source's topic of this name cannot be copied into `local`.
MirrorError topic_identity_error(const SourceTopics& source, const std::string& name, const TopicImage* local);

/// Empty if both sides have the same number of partitions.
MirrorError partition_count_error(const client::TopicMetadata& theirs, const TopicImage& local);

/// Whether the reason for which a topic is missing on the source must stop its copy for good.
bool must_remember_deletion(const MirrorError& why, const TopicImage* local);

enum class TopicWork {
  kNone,
  kUnsettled,  // it must be created or grown, or its last turn has failed
  kSettled,    // only its configuration may have changed
};

/// What this broker has to do about a selected topic.
TopicWork topic_work(const SourceTopics& source, const std::string& name, const TopicImage* local, bool is_controller,
                     bool has_failed);

/// Adds the sorted `names` that follow `last` to `chosen`, as many as one step takes, and advances `last`.
void take_topic_turn(std::span<const std::string> names, std::string& last, std::vector<std::string>& chosen);

}  // namespace braid::broker
