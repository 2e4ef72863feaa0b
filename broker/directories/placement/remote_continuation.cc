#include "broker/directories/placement/remote_continuation.h"

#include <algorithm>
#include <string>

#include "broker/logging/log.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_change.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/partition_registry.h"
#include "broker/partition/producers/producer_table.h"
#include "broker/partition/remote/remote_state.h"

namespace braid::broker {

namespace {

/// An adoption raises the last epoch of the remote log above the local one, to replace markers that contradict it.
bool must_restart_at_remote_end(const storage::PartitionView& view, const RemotePartition& remote) {
  return view.end < remote.end ||
         (view.start < remote.end && !view.epochs.empty() && view.epochs.back().epoch < remote.last_epoch);
}

/// A scheduler repeats its last round after a start, and only the target's sequence shows that it was delivered. The
/// sequences of other producers are dropped, because they would reject the batch that follows those in the bucket.
protocol::Bytes scheduler_state_below(const storage::PartitionView& view, storage::Offset end) {
  ProducerTable producers;
  return producers.decode(view.kept_state) ? producers.encode_schedulers_below(end) : protocol::Bytes();
}

}  // namespace

// A single broker's log has one history, so all that this discards is in the bucket or was deleted.
protocol::Result<void> continue_remote_log(HostedStore& store, storage::PartitionId stored, const TopicImage& topic,
                                           std::int32_t index) {
  const RemotePartition* const remote = topic.settings->remote ? topic.settings->remote->find(index) : nullptr;
  if (remote == nullptr) return protocol::ok();
  const storage::PartitionView view = store.log().view(stored);
  if (!must_restart_at_remote_end(view, *remote)) return protocol::ok();
  storage::LeaderEpoch epoch{remote->last_epoch.value + 1};
  if (!view.epochs.empty()) epoch = std::max(epoch, storage::LeaderEpoch{view.epochs.back().epoch.value + 1});
  const storage::Offset old_end = view.end;
  const protocol::Bytes schedulers = scheduler_state_below(view, remote->end);
  TRY_DO(store.log().reset(stored, remote->end, epoch));
  store.log().keep_state(stored, remote->end, schedulers);
  store.tell_writer_soon();
  log(old_end.value > 0 ? LogLevel::kWarning : LogLevel::kInfo, "tiering",
      "the local log ended below the remote records, and now continues them",
      {{"topic", topic.name},
       {"partition", std::to_string(index)},
       {"old_end_offset", std::to_string(old_end.value)},
       {"new_end_offset", std::to_string(remote->end.value)}});
  return protocol::ok();
}

std::vector<std::pair<storage::TopicId, std::int32_t>> close_logs_below_remote_end(PartitionRegistry& registry,
                                                                                   const MetadataChange& change) {
  std::vector<std::pair<storage::TopicId, std::int32_t>> closed;
  if (change.after.clustered()) return closed;
  for (const auto& [before, after] : change.topics) {
    const RemoteTopic* const remote = after != nullptr ? after->settings->remote.get() : nullptr;
    if (remote == nullptr || before == nullptr || before->settings->remote.get() == remote) continue;
    const auto close_if_behind = [&, id = after->id](const RemotePartition* /*old*/, const RemotePartition* state) {
      Partition* const partition = state != nullptr ? registry.find(id, state->index) : nullptr;
      if (partition == nullptr || !must_restart_at_remote_end(partition->view(), *state)) return;
      partition->store().producer_keeper().keep_below(*partition, partition->view().end);
      registry.close(*partition);
      closed.emplace_back(id, state->index);
    };
    const RemoteTopic* const earlier = before->settings->remote.get();
    remote->partitions.for_each_change(earlier != nullptr ? earlier->partitions : RemoteTopic().partitions,
                                       close_if_behind);
  }
  return closed;
}

}  // namespace braid::broker
