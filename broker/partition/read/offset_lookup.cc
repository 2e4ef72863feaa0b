#include "broker/partition/read/offset_lookup.h"

#include <algorithm>

#include "broker/partition/partition_errc.h"
#include "broker/partition/read/partition_news_wait.h"
#include "broker/partition/read/remote_reader.h"
#include "broker/partition/read/tier_status.h"
#include "broker/partition/remote/remote_state.h"

namespace braid::broker {

storage::Offset local_log_start(const Partition& partition) {
  return std::max(partition.log_start(), partition.view().start);
}

// Remote records may have been compacted before their upload, which the local log of a restored topic does not know.
bool may_be_compacted(const Partition& partition, storage::Offset offset) {
  return offset < partition.view().compacted_end || is_remote(partition, offset);
}

std::int32_t epoch_of_record(const Partition& partition, storage::Offset offset, std::int32_t batch_epoch) {
  const RemotePartition* const remote = partition.remote();
  if (remote == nullptr || offset >= partition.view().start)
    return partition.topic().replicated ? epoch_at(partition.view(), offset).value : partition.leader_epoch().value;
  const bool is_last_epoch = offset.value == remote->end.value - 1 || remote->last_epoch.value == 0;
  return is_last_epoch ? remote->last_epoch.value : batch_epoch;
}

protocol::Result<EpochEnd> find_epoch_end(const PartitionRegistry& registry, const Partition& partition,
                                          std::int32_t epoch) {
  const storage::PartitionView view = partition.view();
  const std::int32_t current = partition.leader_epoch().value;
  EpochEnd end = find_epoch_end(view, current, epoch);
  const RemotePartition* const state = partition.remote();
  if (state == nullptr || end.end_offset < 0 || epoch == current) return end;

  const bool is_known_locally = !view.epochs.empty() && view.epochs.front().epoch.value <= epoch;
  if (!is_known_locally && state->has_records() && state->start < view.start) {
    if (epoch < state->last_epoch.value) {
      TRY(end, registry.remote_reader()->find_epoch_end(partition, epoch));
    } else if (state->last_epoch.value >= 0) {
      end.epoch = state->last_epoch.value;
    }
  }
  end.end_offset = std::max(end.end_offset, partition.log_start().value);
  return end;
}

boost::asio::awaitable<protocol::Result<EpochEnd>> await_epoch_end(PartitionRegistry& registry, Partition& partition,
                                                                   std::int32_t epoch) {
  const protocol::Instant deadline = registry.lane().clock().now() + lookup_timeout(registry);
  PartitionNewsWait wait(registry.lane(), partition);
  while (wait.partition() != nullptr) {
    const protocol::Result<EpochEnd> end = find_epoch_end(registry, *wait.partition(), epoch);
    if (end.error() != PartitionErrc::remote_pending || registry.lane().clock().now() >= deadline) co_return end;
    co_await wait.until(deadline);
  }
  co_return make_error_code(PartitionErrc::not_leader);
}

}  // namespace braid::broker
