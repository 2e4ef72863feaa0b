#include "broker/tiering/read/caching_remote_reader.h"

#include <algorithm>
#include <utility>

#include "broker/partition/partition_errc.h"
#include "broker/partition/read/partition_news_wait.h"
#include "broker/tiering/read/limits.h"
#include "broker/tiering/read/remote_loader.h"
#include "broker/tiering/read/remote_read_step.h"
#include "protocol/base/check.h"

namespace braid::broker {

CachingRemoteReader::CachingRemoteReader(PartitionRegistry& registry, std::shared_ptr<ObjectStore> store,
                                         std::size_t cache_bytes, std::function<std::shared_ptr<const Config>()> config)
    : registry_(registry),
      loader_(std::make_unique<RemoteLoader>(registry, std::move(store), cache_bytes, std::move(config))) {}

CachingRemoteReader::~CachingRemoteReader() = default;

RemoteBatches CachingRemoteReader::read(const Partition& partition, const RemoteReadRequest& request,
                                        storage::ReadBudget& budget) {
  const storage::Offset from = request.read.from;
  protocol::check(partition.remote() != nullptr, "a remote read has a committed remote state");
  protocol::check(from >= partition.log_start(), "a remote read begins at or above the log start");
  if (from >= partition.remote()->end) {
    // A follower may learn of its leader's trim before it learns of the upload.
    if (!partition.is_leader()) return {make_error_code(PartitionErrc::not_leader), from};
    loader_->report({partition.topic().id, partition.place().index},
                    "the offsets " + std::to_string(partition.remote()->end.value) + " to " +
                        std::to_string(partition.view().start.value - 1) + " are in neither tier",
                    false);
    return {make_error_code(PartitionErrc::remote_missing), from};
  }
  RemoteBatches step = RemoteReadStep(*loader_, partition, now()).read(request, budget);
  loader_->start_queued();
  if (!step.batches.empty()) pending_.erase(position_of(partition, from));
  return step;
}

CachingRemoteReader::Position CachingRemoteReader::position_of(const Partition& partition, storage::Offset offset) {
  return {partition.topic().id, partition.place().index, offset.value};
}

protocol::Instant CachingRemoteReader::now() const { return registry_.lane().clock().now(); }

void CachingRemoteReader::note_pending(const Partition& partition, storage::Offset from) {
  const Position position = position_of(partition, from);
  if (pending_.size() == kRemotePendingReadsMax && !pending_.contains(position)) {
    // Most of them belong to readers that have left. Every second one is kept, so that no reader always loses its turn.
    bool drops = false;
    std::erase_if(pending_, [&](const auto& /*entry*/) { return std::exchange(drops, !drops); });
  }
  PendingRead& pending = pending_.try_emplace(position, PendingRead{now()}).first->second;
  pending.asked_at = now();
  pending.answered_loads = loader_->answered_loads();
}

// The pending read has requested a load. If the store has answered none since then, waiting is unlikely to help.
std::optional<OverdueRead> CachingRemoteReader::find_overdue(const Partition& partition, storage::Offset from) const {
  const auto found = pending_.find(position_of(partition, from));
  if (found == pending_.end() || found->second.answered_loads == loader_->answered_loads()) return std::nullopt;
  const protocol::Instant::duration away = now() - found->second.asked_at;
  if (away < kRemoteProtectionTime) return std::nullopt;
  return OverdueRead{now() + std::min<protocol::Instant::duration>(away / 2, kRemoteOverdueWaitMax),
                     found->second.turn_at};
}

CachingRemoteReader::Loaded CachingRemoteReader::hurry(const Partition& partition, storage::ReadRequest request) {
  Loaded loaded = Loaded::kReady;
  while (request.from < request.end && is_remote(partition, request.from) && partition.remote() != nullptr &&
         request.from < partition.remote()->end) {
    RemoteReadStep step(*loader_, partition, now());
    storage::ReadBudget nothing{0, false};
    const RemoteBatches found = step.read({request, storage::Offset{INT64_MAX}}, nothing);
    if (found.error) loaded = step.has_failed() ? Loaded::kFailed : Loaded::kPending;
    if (found.error || found.is_limited) break;
    request.from = found.next;
  }
  if (loaded == Loaded::kPending) loader_->hurry({partition.topic().id, partition.place().index});
  loader_->start_queued();
  return loaded;
}

boost::asio::awaitable<void> CachingRemoteReader::load_overdue(Partition& partition, storage::ReadRequest request,
                                                               protocol::Instant deadline) {
  const Position position = position_of(partition, request.from);
  if (const auto found = pending_.find(position); found != pending_.end()) found->second.turn_at = now();
  PartitionNewsWait wait(registry_.lane(), partition);
  while (wait.partition() != nullptr) {
    const Loaded loaded = hurry(*wait.partition(), request);
    if (loaded == Loaded::kReady) co_return;
    if (loaded == Loaded::kFailed || now() >= deadline) break;
    co_await wait.until(deadline);
  }
  pending_.erase(position);  // the next wait needs another pending read, and another answer of the store
}

protocol::Result<EpochEnd> CachingRemoteReader::find_epoch_end(const Partition& partition, std::int32_t epoch) {
  protocol::Result<EpochEnd> end = RemoteReadStep(*loader_, partition, now()).find_epoch_end(epoch);
  loader_->start_queued();
  return end;
}

std::chrono::milliseconds CachingRemoteReader::fetch_wait() const { return loader_->settings().fetch_wait; }

std::chrono::milliseconds CachingRemoteReader::list_offsets_timeout() const {
  return loader_->settings().list_offsets_timeout;
}

std::string CachingRemoteReader::last_failure(const storage::TopicId& topic) const {
  return loader_->last_failure(topic);
}

RemoteReadStatistics CachingRemoteReader::statistics() const { return loader_->statistics(); }

void CachingRemoteReader::stop() { loader_->stop(); }

}  // namespace braid::broker
