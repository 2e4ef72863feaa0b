#include "broker/mirror/source_growth.h"

#include <algorithm>
#include <utility>

#include "broker/mirror/limits.h"
#include "broker/partition/mirror_state.h"

namespace braid::broker {

std::vector<std::string> SourceGrowth::follow(const MetadataImage& image) {
  std::erase_if(topics_, [&image](const auto& entry) { return image.find(entry.first) == nullptr; });
  std::vector<std::string> names;
  for (const auto& topic : image.by_name) {
    if (topic->settings->mirror == nullptr || topic->settings->mirror->is_read_only()) continue;
    topics_.try_emplace(topic->id, Watched{has_followed_});
    names.push_back(topic->name);
  }
  has_followed_ = true;
  return names;
}

bool SourceGrowth::observe(const TopicImage& topic, const SourceEnds& source, protocol::Instant now) {
  const MirrorState& state = *topic.settings->mirror;
  Watched& watched = topics_.at(topic.id);
  // A forgotten producer can auto-create a topic that was deleted on the source.
  const bool is_recreated = !state.source_id.unset() && !source.id.unset() && state.source_id != source.id;
  for (const auto& [index, end] : source.ends) {
    const std::int64_t copied = is_recreated ? 0 : std::max<std::int64_t>(state.partition(index).end, 0);
    const std::int64_t beyond = std::max(end, copied) - copied;
    const auto [place, is_new] = watched.partitions.try_emplace(index, 0);
    if (beyond > std::exchange(place->second, beyond) && (watched.saw_promotion || !is_new))
      watched.total.grew_at = now;
    watched.is_observed = true;
  }
  std::int64_t& sum = watched.total.offsets = 0;
  for (const auto& [index, beyond] : watched.partitions) sum += std::min(beyond, INT64_MAX - sum);
  watched.warned_offsets = std::min(watched.warned_offsets, sum);
  if (sum == watched.warned_offsets || (watched.warned_at && now - *watched.warned_at < kMirrorGrowthLogInterval))
    return false;
  watched.warned_offsets = sum;
  watched.warned_at = now;
  return true;
}

std::optional<SourceGrowth::Excess> SourceGrowth::excess(const protocol::Uuid& topic) const {
  const auto found = topics_.find(topic);
  return found != topics_.end() && found->second.is_observed ? std::optional(found->second.total) : std::nullopt;
}

}  // namespace braid::broker
