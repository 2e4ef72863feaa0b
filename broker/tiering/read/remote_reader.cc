#include "broker/tiering/read/remote_reader.h"

#include <algorithm>
#include <utility>

#include "broker/partition/hosted_store.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/partition_registry.h"
#include "broker/runtime/timer.h"
#include "broker/tiering/read/remote_loader.h"
#include "broker/tiering/read/remote_read_step.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

/// Lets a coroutine wait for the next news of a partition that is not an append.
class PartitionNewsWait final : private Follower {
 public:
  PartitionNewsWait(LaneServices& lane, Partition& partition) : timer_(lane.loop()), partition_(&partition) {
    partition.follow(*this);
  }

  /// Null once the partition is closed.
  Partition* partition() const { return partition_; }
  boost::asio::awaitable<bool> until(protocol::Instant deadline) {
    timer_.expires_at(deadline);
    return timer_.wait();
  }

 private:
  void partition_changed(std::size_t bytes) override {
    if (bytes == 0) timer_.cancel();
  }
  void partition_removed() override {
    partition_ = nullptr;
    timer_.cancel();
  }

  Timer timer_;
  Partition* partition_;
};

}  // namespace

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

RemoteReader::RemoteReader(PartitionRegistry& registry, std::shared_ptr<ObjectStore> store, std::size_t cache_bytes,
                           std::function<std::shared_ptr<const Config>()> config)
    : registry_(registry),
      loader_(std::make_unique<RemoteLoader>(registry, std::move(store), cache_bytes, std::move(config))) {}

RemoteReader::~RemoteReader() = default;

RemoteBatches RemoteReader::read(const Partition& partition, const RemoteReadRequest& request,
                                 storage::ReadBudget& budget) {
  const storage::Offset from = request.read.from;
  if (from >= partition.remote()->end) {
    // A follower may learn of its leader's trim before it learns of the upload.
    if (!partition.is_leader()) return {make_error_code(PartitionErrc::not_leader), from};
    loader_->report({partition.topic().id, partition.place().index},
                    "the offsets " + std::to_string(partition.remote()->end.value) + " to " +
                        std::to_string(partition.view().start.value - 1) + " are in neither tier",
                    false);
    return {make_error_code(PartitionErrc::remote_missing), from};
  }
  RemoteBatches step = RemoteReadStep(*loader_, partition, registry_.lane().clock().now()).read(request, budget);
  loader_->start_queued();
  return step;
}

boost::asio::awaitable<RemoteBatches> RemoteReader::await_read(Partition& partition, RemoteReadRequest request,
                                                               protocol::Instant deadline) {
  PartitionNewsWait wait(registry_.lane(), partition);
  RemoteBatches step{.next = request.read.from};
  while (wait.partition() != nullptr && is_remote(*wait.partition(), request.read.from)) {
    storage::ReadBudget budget{request.read.bytes_max};
    step = read(*wait.partition(), request, budget);
    if (step.error != PartitionErrc::remote_pending || registry_.lane().clock().now() >= deadline) co_return step;
    co_await wait.until(deadline);
  }
  step.error = wait.partition() == nullptr ? storage::StorageErrc::unknown_partition : storage::StorageErrc::stale_read;
  co_return step;
}

protocol::Result<EpochEnd> RemoteReader::find_epoch_end(const Partition& partition, std::int32_t asked) {
  const storage::PartitionView view = partition.view();
  const std::int32_t current = partition.leader_epoch().value;
  EpochEnd end = broker::find_epoch_end(view, current, asked);
  const RemotePartition* const state = partition.remote();
  if (state == nullptr || end.end_offset < 0 || asked == current) return end;

  const bool is_known_locally = !view.epochs.empty() && view.epochs.front().epoch.value <= asked;
  if (!is_known_locally && state->has_records() && state->start < view.start) {
    if (asked >= state->last_epoch.value) {
      if (state->last_epoch.value >= 0) end.epoch = state->last_epoch.value;
    } else {
      const auto found = RemoteReadStep(*loader_, partition, registry_.lane().clock().now()).find_epoch_end(asked);
      loader_->start_queued();
      TRY(end, found);
    }
  }
  end.end_offset = std::max(end.end_offset, partition.log_start().value);
  return end;
}

boost::asio::awaitable<protocol::Result<EpochEnd>> RemoteReader::await_epoch_end(Partition& partition,
                                                                                 std::int32_t asked,
                                                                                 protocol::Instant deadline) {
  PartitionNewsWait wait(registry_.lane(), partition);
  while (wait.partition() != nullptr) {
    const protocol::Result<EpochEnd> end = find_epoch_end(*wait.partition(), asked);
    if (end.error() != PartitionErrc::remote_pending || registry_.lane().clock().now() >= deadline) co_return end;
    co_await wait.until(deadline);
  }
  co_return make_error_code(PartitionErrc::not_leader);
}

std::chrono::milliseconds RemoteReader::fetch_wait() const { return loader_->settings().fetch_wait; }

std::chrono::milliseconds RemoteReader::list_offsets_timeout() const {
  return loader_->settings().list_offsets_timeout;
}

std::string RemoteReader::last_failure(const storage::TopicId& topic) const { return loader_->last_failure(topic); }

RemoteReadStatistics RemoteReader::statistics() const { return loader_->statistics(); }

void RemoteReader::stop() { loader_->stop(); }

}  // namespace braid::broker
