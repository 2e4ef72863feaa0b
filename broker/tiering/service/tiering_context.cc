#include "broker/tiering/service/tiering_context.h"

#include <algorithm>
#include <utility>

#include "broker/config/value.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/remote/remote_folders.h"
#include "broker/runtime/random_uuid.h"
#include "broker/tiering/service/limits.h"
#include "protocol/wire/reader.h"

namespace braid::broker {

std::uint64_t random_tiering_number() {
  const protocol::Uuid random = random_uuid();
  return std::max(protocol::Reader(std::as_bytes(std::span(random.bytes))).u64(), kRestoreWriter + 1);
}

TieringContext::TieringContext(PartitionRegistry& partitions, MetadataLog& log, const DirectorySet& disks,
                               std::shared_ptr<ObjectStore> objects)
    : registry(partitions),
      metadata(log),
      directories(disks),
      store(std::move(objects)),
      writer(random_tiering_number()) {}

void TieringContext::configure(const Config& broker) {
  constexpr std::int64_t kDurationMsMax = std::int64_t{24} * 60 * 60 * 1000;
  const auto duration = [&](std::string_view key) { return std::min(broker.integer(key), kDurationMsMax); };
  const auto threads = [&](std::string_view key) {
    return static_cast<std::size_t>(std::clamp<std::int64_t>(broker.integer(key), 1, kTieringThreadsMax));
  };
  config_ = {.task_interval_ms = duration("remote.log.manager.task.interval.ms"),
             .retry_ms = duration("remote.log.manager.task.retry.backoff.ms"),
             .retry_ms_max = duration("remote.log.manager.task.retry.backoff.max.ms"),
             .uploads_max = threads("remote.log.manager.copier.thread.pool.size"),
             .sweeps_max = threads("remote.log.manager.expiration.thread.pool.size"),
             .verifies_records = parse_boolean(broker.text("remote.storage.verify.records")).value_or(true)};
  throttle.set_rate(broker.integer("remote.log.manager.copy.max.bytes.per.second"));
}

// A cluster's metadata is durable before it is applied. A single broker's is applied first.
boost::asio::awaitable<std::shared_ptr<const MetadataImage>> TieringContext::durable_image() {
  std::shared_ptr<const MetadataImage> image = metadata.image();
  if (metadata.clustered() || image == durable_) co_return image;
  HostedStore& home = registry.stores().metadata_store();
  const bool is_synced = co_await home.reached(storage::Durability::kSynced, home.appended_end());
  if (!is_synced) co_return nullptr;
  durable_ = image;
  co_return image;
}

boost::asio::awaitable<protocol::Result<void>> TieringContext::commit(
    const std::function<void(TieringDecision&)>& decide) {
  const DecideMetadata to_records = [this, &decide] {
    const auto image = metadata.state().image();
    TieringDecision decision(*image, wall_ms());
    decide(decision);
    return decision.records();
  };
  const protocol::Result<void> committed = co_await metadata.commit(to_records);
  co_return committed;
}

boost::asio::awaitable<void> TieringContext::run(TaskControl& control, const Work& work) {
  // The probe, the check of the store's identity, the catalog, the purges and the followers' checks each need one more
  // thread.
  constexpr std::size_t kOtherTasks = 5;
  const bool has_topics = metadata.image()->tiered.size() > 0;
  const std::size_t wanted = kOtherTasks + (has_topics ? config_.uploads_max + config_.sweeps_max : 0);
  if (wanted > thread_count_) {
    thread_count_ = std::max(wanted, 2 * thread_count_);
    pools_.emplace_back(thread_count_);
  }
  running_.insert(&control);
  co_await pools_.back().finish(lane.loop(), work);
  running_.erase(&control);
}

TaskStore TieringContext::task_store(TaskControl& control, StoreActivity activity, RemoteWriteCounters* topic) {
  return {
      {*store, health, control, counters, topic, cluster_folder(cluster_id()) + "absent"}, activity, config_.backoff()};
}

void TieringContext::stop() {
  for (TaskControl* const control : std::exchange(running_, {})) control->cancel();
  if (store != nullptr) store->cancel();
  for (Workers& pool : pools_) pool.stop();
}

}  // namespace braid::broker
