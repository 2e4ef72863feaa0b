#include "broker/tiering/read/caching_remote_reader.h"

#include <utility>

#include "broker/partition/partition_errc.h"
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
  RemoteBatches step = RemoteReadStep(*loader_, partition, registry_.lane().clock().now()).read(request, budget);
  loader_->start_queued();
  return step;
}

protocol::Result<EpochEnd> CachingRemoteReader::find_epoch_end(const Partition& partition, std::int32_t epoch) {
  protocol::Result<EpochEnd> end =
      RemoteReadStep(*loader_, partition, registry_.lane().clock().now()).find_epoch_end(epoch);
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
