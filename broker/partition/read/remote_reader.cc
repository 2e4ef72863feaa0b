#include "broker/partition/read/remote_reader.h"

#include <algorithm>

#include "broker/partition/hosted_store.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/read/partition_news_wait.h"
#include "broker/partition/remote/remote_state.h"
#include "storage/errors.h"

namespace braid::broker {

// The local start moves only once a trim is synced, but the store refuses the trimmed offsets at once.
bool has_left_local_log(const Partition& partition, storage::Offset offset) {
  if (offset < partition.log_start()) return false;
  const storage::PartitionView view = partition.view();
  if (offset < view.start) return true;
  const RemotePartition* const state = partition.remote();
  return state != nullptr && offset < std::min(state->end, view.end) &&
         partition.store().plan_read(partition, {offset, offset, 0}).error() ==
             make_error_code(storage::StorageErrc::offset_out_of_range);
}

boost::asio::awaitable<RemoteBatches> await_remote_read(PartitionRegistry& registry, Partition& partition,
                                                        RemoteReadRequest request, protocol::Instant deadline) {
  PartitionNewsWait wait(registry.lane(), partition);
  RemoteBatches step{.next = request.read.from};
  while (wait.partition() != nullptr && is_remote(*wait.partition(), request.read.from)) {
    storage::ReadBudget budget{request.read.bytes_max};
    step = registry.remote_reader()->read(*wait.partition(), request, budget);
    if (step.error != PartitionErrc::remote_pending || registry.lane().clock().now() >= deadline) co_return step;
    co_await wait.until(deadline);
  }
  step.error = wait.partition() == nullptr ? storage::StorageErrc::unknown_partition : storage::StorageErrc::stale_read;
  co_return step;
}

}  // namespace braid::broker
