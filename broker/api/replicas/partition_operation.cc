#include "broker/api/replicas/partition_operation.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/metadata/limits.h"
#include "broker/metadata/partition_changes.h"

namespace braid::broker {
namespace {

MetadataDecision decide_operations(const MetadataImage& image, std::span<PartitionOperation> operations,
                                   const DecideOperation& decide) {
  const PartitionState unreplicated{.replicas = {image.node_id}, .isr = {image.node_id}, .leader = image.node_id};
  PartitionChanges changes;
  for (PartitionOperation& operation : operations) {
    operation.status = {};  // from before a conflict
    const TopicImage* const topic = image.find(operation.topic);
    if (topic == nullptr || operation.index < 0 || operation.index >= topic->partition_count) {
      operation.fail(protocol::ErrorCode::kUnknownTopicOrPartition, "This server does not host this topic-partition.");
      continue;
    }
    const TopicImage& stored = image.stored_topic(*topic);
    const PartitionState* const state = changes.state(stored, operation.index);
    LeadershipDecision decision =
        decide({image, *topic, state == nullptr ? unreplicated : *state, replication_policy(image, stored)}, operation);
    if (state != nullptr) changes.add(stored, operation.index, std::move(decision));
  }
  return changes.records();
}

}  // namespace

LeadershipDecision PartitionOperation::fail(protocol::ErrorCode code, std::string_view text) {
  status = {code, std::string(text)};
  return std::nullopt;
}

boost::asio::awaitable<void> commit_operations(MetadataLog& metadata, std::span<PartitionOperation> operations,
                                               const DecideOperation& decide) {
  while (!operations.empty()) {
    const auto step = operations.first(std::min(operations.size(), kPartitionChangesPerCommitMax));
    const auto decide_step = [&] { return decide_operations(*metadata.state().image(), step, decide); };
    const auto committed = co_await metadata.commit(decide_step);
    if (committed.has_error()) {
      for (PartitionOperation& operation : operations)
        operation.fail(commit_error_code(committed.error()), commit_error_message(committed.error()));
      co_return;
    }
    operations = operations.subspan(step.size());
  }
}

}  // namespace braid::broker
