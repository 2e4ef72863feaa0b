#include "broker/api/share/share_progress.h"

#include <set>

#include "broker/api/consumer_lag.h"
#include "broker/share/state/share_coordinator.h"

namespace braid::broker {

std::vector<ShareProgress> initialized_partitions(const ShareGroup& group) {
  std::vector<ShareProgress> partitions;
  for (const auto& [id, topic] : group.stored().initialized)
    for (const std::int32_t index : topic.partitions) partitions.push_back({topic.name, id, index});
  return partitions;
}

boost::asio::awaitable<void> load_share_progress(const Node& node, std::string_view group_id,
                                                 std::vector<ShareProgress>& partitions,
                                                 std::optional<protocol::Instant> deadline) {
  using protocol::ErrorCode;
  const auto image = node.metadata.image();
  if (image->find(kShareStateTopic) == nullptr) co_return;  // no group has state, and a read should not create it
  std::vector<StateCall> calls;
  std::vector<ShareProgress*> asked;
  std::set<std::string> names;
  for (ShareProgress& each : partitions) {
    const TopicImage* const topic = image->find(each.topic_id);
    if (topic == nullptr || each.error != ErrorCode::kNone || each.partition < 0 ||
        each.partition >= topic->partition_count)
      continue;
    calls.push_back({StateOperation::kSummarize, {std::string(group_id), each.topic_id, each.partition}});
    asked.push_back(&each);
    names.insert(each.topic);
  }
  if (!deadline) deadline = node.share_coordinator.deadline();
  co_await node.share_coordinator.submit_all(calls, *deadline);
  HighWatermarks watermarks(node);
  co_await watermarks.load(names);
  for (std::size_t i = 0; i < calls.size(); ++i) {
    ShareProgress& progress = *asked[i];
    if (calls[i].error != ErrorCode::kUnknownTopicOrPartition) progress.error = calls[i].error;
    if (calls[i].error != ErrorCode::kNone) continue;
    const TopicImage& source = image->stored_topic(*image->find(progress.topic_id));
    progress.start_offset = calls[i].state.start_offset;
    progress.leader_epoch = calls[i].state.leader_epoch;
    progress.end_offset = watermarks.find(source, progress.partition).value_or(-1);
    progress.lag = calls[i].state.lag(progress.end_offset);
    progress.shown_lag = share_lag(watermarks, source, progress.partition, calls[i].state);
  }
}

}  // namespace braid::broker
