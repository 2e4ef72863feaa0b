#include "broker/tiering/service/log_ends.h"

#include "broker/tiering/service/limits.h"

namespace braid::broker {

boost::asio::awaitable<std::optional<std::vector<LogEnd>>> load_log_ends(TieringContext& context, Peers& peers) {
  const auto image = context.metadata.image();
  std::vector<LogEnd> ends;
  LeaderOffsetsQuery query{.timeout = std::chrono::milliseconds(kLogEndsTimeoutMs)};
  for (const auto& topic : image->tiered) {
    for (std::int32_t index = 0; !topic->settings->tiering->copy_disabled && index < topic->partition_count; ++index) {
      const Partition* const partition = context.registry.find(topic->id, index);
      if (partition == nullptr || !partition->is_writable()) {
        query.partitions.emplace_back(topic.get(), index);
      } else if (partition->log_start() < partition->view().end) {
        ends.push_back({topic->id, index, partition->view().end});
      }
    }
  }
  if (query.partitions.empty()) co_return ends;
  const auto latest = co_await load_leader_offsets(peers, context.lane.loop(), *image, query);
  query.timestamp = LeaderOffsetsQuery::kEarliest;
  const auto earliest = co_await load_leader_offsets(peers, context.lane.loop(), *image, query);
  for (const auto& [topic, index] : query.partitions) {
    const ReplicaKey key{topic->id, index};
    if (!latest.contains(key) || !earliest.contains(key)) co_return std::nullopt;
    // A log that was already empty when it was tiered is never uploaded up to its end.
    if (earliest.at(key) < latest.at(key)) ends.push_back({topic->id, index, storage::Offset{latest.at(key)}});
  }
  co_return ends;
}

bool is_uploaded(const MetadataImage& image, const LogEnd& log_end) {
  const TopicImage* const topic = image.find(log_end.topic);
  if (topic == nullptr || topic->settings->tiering == nullptr || topic->settings->tiering->copy_disabled) return true;
  return remote_state_of(*topic, log_end.index).end >= log_end.end;
}

}  // namespace braid::broker
