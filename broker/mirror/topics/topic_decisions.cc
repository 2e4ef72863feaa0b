#include "broker/mirror/topics/topic_decisions.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/client/frames.h"
#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker {

SourceTopics select_source_topics(std::vector<client::TopicMetadata> listed, const NameFilter& filter) {
  std::erase_if(listed, [](const client::TopicMetadata& topic) {
    return topic.internal || is_internal_topic(topic.name) || !is_topic_name(topic.name);
  });
  std::vector<std::string_view> names(listed.size());
  std::ranges::transform(listed, names.begin(), &client::TopicMetadata::name);
  SourceTopics found{.unmatched = filter.unmatched(names)};
  for (client::TopicMetadata& topic : listed) {
    if (!filter.selects(topic.name)) continue;
    const std::string name = topic.name;
    found.selected.emplace(name, std::move(topic));
  }
  return found;
}

bool is_same_listing(const SourceTopics& one, const SourceTopics& other) {
  const auto same_partition = [](const client::PartitionMetadata& a, const client::PartitionMetadata& b) {
    return a.leader == b.leader && a.leader_epoch == b.leader_epoch && a.replicas.size() == b.replicas.size();
  };
  const auto same_topic = [&](const auto& a, const auto& b) {
    return a.first == b.first && a.second.id == b.second.id && a.second.error == b.second.error &&
           std::ranges::equal(a.second.partitions, b.second.partitions, same_partition);
  };
  const auto same_broker = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.host == b.second.host && a.second.port == b.second.port;
  };
  return one.missing == other.missing && std::ranges::equal(one.brokers, other.brokers, same_broker) &&
         std::ranges::equal(one.selected, other.selected, same_topic);
}

MirrorError topic_identity_error(const SourceTopics& source, const std::string& name, const TopicImage* local) {
  if (local != nullptr && local->settings->mirror == nullptr)
    return mirror_error(MirrorCause::kNameConflict, "a local topic that is no mirror has this name");
  if (const auto missing = source.missing.find(name); missing != source.missing.end() && local != nullptr)
    return missing->second;
  const auto found = source.selected.find(name);
  if (found == source.selected.end())
    return mirror_error(MirrorCause::kSourceUnavailable, "the source has not responded yet");
  const client::TopicMetadata& topic = found->second;
  if (topic.error != protocol::ErrorCode::kNone)
    return source_error(client::require_no_error("describe the topic", topic.error).error());
  if (topic.partitions.empty()) return mirror_error(MirrorCause::kSourceUnavailable, "the topic has no partitions yet");
  if (local == nullptr) return {};
  const protocol::Uuid& known = local->settings->mirror->source_id;
  if (!known.unset() && !topic.id.unset() && known != topic.id)
    return mirror_error(MirrorCause::kSourceRecreated,
                        fmt::format("the source's topic has the id {}, but this is a copy of {}",
                                    protocol::to_text(topic.id), protocol::to_text(known)));
  return {};
}

MirrorError partition_count_error(const client::TopicMetadata& theirs, const TopicImage& local) {
  const std::int32_t count = theirs.partition_count();
  if (count == local.partition_count) return {};
  return mirror_error(
      count > local.partition_count ? MirrorCause::kLocalUnavailable : MirrorCause::kSourceUnavailable,
      fmt::format("the topic has {} partitions on the source, and {} here", count, local.partition_count));
}

// Without a topic id, a deletion is the only evidence that the next topic of this name is another one.
bool must_remember_deletion(const MirrorError& why, const TopicImage* local) {
  const MirrorState* const state = local != nullptr ? local->settings->mirror.get() : nullptr;
  return why.cause == MirrorCause::kSourceDeleted && state != nullptr && state->follows_source() &&
         state->source_id.unset();
}

TopicWork topic_work(const SourceTopics& source, const std::string& name, const TopicImage* local, bool is_controller,
                     bool has_failed) {
  if (!topic_identity_error(source, name, local).empty()) return TopicWork::kNone;
  if (local == nullptr) return is_controller ? TopicWork::kUnsettled : TopicWork::kNone;
  if (!local->settings->mirror->follows_source()) return TopicWork::kNone;
  const bool must_grow = local->partition_count < source.selected.at(name).partition_count();
  return has_failed || must_grow ? TopicWork::kUnsettled : TopicWork::kSettled;
}

void take_topic_turn(std::span<const std::string> names, std::string& last, std::vector<std::string>& chosen) {
  const auto first = static_cast<std::size_t>(std::ranges::upper_bound(names, last) - names.begin());
  for (std::size_t i = 0; i < std::min(names.size(), kMirrorTopicsPerStep); ++i)
    chosen.push_back(names[(first + i) % names.size()]);
  if (!names.empty()) last = chosen.back();
}

}  // namespace braid::broker
