#include "broker/partition/partition_registry.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/limits.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/replication_hooks.h"
#include "protocol/base/check.h"
#include "storage/errors.h"

namespace braid::broker {

std::size_t PartitionRegistry::TopicIdHash::operator()(const storage::TopicId& id) const {
  std::size_t random_enough = 0;  // ids are random but for the few fixed ones
  std::memcpy(&random_enough, id.bytes.data() + id.bytes.size() - sizeof random_enough, sizeof random_enough);
  return random_enough * 0x9E3779B97F4A7C15U;
}

PartitionRegistry::PartitionRegistry(StoreSet& hosts) : stores_(hosts), lane_(hosts.lane()) {
  stores_.on_failure([this](const HostedStore& store) {
    for (Partition* const partition : partitions())
      if (lane_.failed() || &partition->store() == &store)
        partition->fail_commit_waiters(make_error_code(storage::StorageErrc::failed));
  });
}

PartitionRegistry::~PartitionRegistry() = default;

Partition* PartitionRegistry::find(const storage::TopicId& topic, std::int32_t index) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || index < 0) return nullptr;
  const auto& by_index = found->second.by_index;
  return static_cast<std::size_t>(index) < by_index.size() ? by_index[static_cast<std::size_t>(index)].get() : nullptr;
}

std::vector<Partition*> PartitionRegistry::partitions() {
  std::vector<Partition*> all;
  all.reserve(partition_count_);
  for (auto& [id, topic] : topics_) {
    for (const auto& partition : topic.by_index)
      if (partition != nullptr) all.push_back(partition.get());
  }
  return all;
}

ProducerTable& PartitionRegistry::producers(Partition& partition) {
  partition.store().producer_keeper().expire(partition, lane_.ages());
  return partition.producers();
}

Partition& PartitionRegistry::open(HostedStore& store, storage::PartitionId stored, std::string topic_name,
                                   std::shared_ptr<const TopicSettings> settings) {
  const storage::PartitionView view = store.log().view(stored);
  const auto index = static_cast<std::size_t>(view.queue.value);
  Topic& topic = topics_[view.topic];
  if (topic.shared == nullptr)
    topic.shared = std::make_shared<PartitionedTopic>(PartitionedTopic{view.topic, std::move(topic_name), {}});
  topic.shared->settings = std::move(settings);
  topic.shared->replicated = stores_.replication() != nullptr && view.topic != local_topic_;
  auto& by_index = topic.by_index;
  if (by_index.size() <= index) by_index.resize(index + 1);
  protocol::check(by_index[index] == nullptr, "a partition is opened once");
  const storage::LeaderEpoch epoch = view.epochs.empty() ? storage::LeaderEpoch{0} : view.epochs.back().epoch;
  by_index[index] = std::make_unique<Partition>(topic.shared, &store, Partition::Place{view.queue.value, stored},
                                                topic.shared->replicated ? view.start : view.end, epoch);
  if (view.start < view.end || !view.kept_state.empty()) unrestored_.push_back(by_index[index].get());
  ++topic.open_count;
  ++partition_count_;
  return *by_index[index];
}

void PartitionRegistry::set_settings(const storage::TopicId& topic, std::shared_ptr<const TopicSettings> settings) {
  const auto found = topics_.find(topic);
  if (found != topics_.end()) found->second.shared->settings = std::move(settings);
}

boost::asio::awaitable<void> PartitionRegistry::restore_producers() {
  const protocol::Instant end = lane_.clock().now() + kQueueRebuildWaitMax;
  while (!unrestored_.empty() && !lane_.failed()) {
    const auto patience =
        lane_.clock().now() < end ? ProducerKeeper::Patience::kWaits : ProducerKeeper::Patience::kGoesOn;
    if (!try_restore_producers(patience).empty()) co_await lane_.moved();
  }
}

std::vector<Partition*> PartitionRegistry::try_restore_producers(ProducerKeeper::Patience patience) {
  const std::vector<Partition*> waiting = std::exchange(unrestored_, {});
  for (HostedStore* const store : stores_.all()) {
    std::vector<Partition*> own;
    for (Partition* const partition : waiting)
      if (&partition->store() == store) own.push_back(partition);
    if (own.empty()) continue;
    own = store->producer_keeper().restore(own, lane_.ages(), patience);
    unrestored_.insert(unrestored_.end(), own.begin(), own.end());
  }
  return unrestored_;
}

void PartitionRegistry::announce(Partition& partition) {
  if (partition.topic().replicated) stores_.replication()->opened(partition);
  if (partition.is_writable())
    for (LeadershipListener* const listener : listeners_) listener->leadership_gained(partition);
}

protocol::Result<storage::LogPosition> PartitionRegistry::create(HostedStore& store, const storage::PartitionSpec& spec,
                                                                 std::shared_ptr<const TopicSettings> settings) {
  TRY(const storage::Created created, store.log().create(spec));
  announce(open(store, created.partition, spec.name, std::move(settings)));
  store.tell_writer_soon();
  return created.end_position;
}

protocol::Result<storage::LogPosition> PartitionRegistry::remove(Partition& partition) {
  HostedStore& store = partition.store();
  TRY(const storage::LogPosition position, store.log().remove(partition.place().stored));
  retire(partition, position);
  store.tell_writer_soon();
  return position;
}

void PartitionRegistry::close(Partition& partition) { retire(partition, partition.store().appended_end()); }

void PartitionRegistry::retire(Partition& partition, storage::LogPosition position) {
  if (partition.topic().replicated) stores_.replication()->removed(partition);
  set_status(partition, {.role = ReplicaRole::kFollower, .epoch = partition.leader_epoch()});
  std::erase(unrestored_, &partition);
  const auto topic = topics_.find(partition.topic().id);
  std::unique_ptr<Partition>& place = topic->second.by_index[static_cast<std::size_t>(partition.place().index)];
  partition.removed();
  partition.store().graves_.push_back({std::move(place), position});
  --partition_count_;
  if (--topic->second.open_count == 0) topics_.erase(topic);
}

void PartitionRegistry::switch_store(Partition& partition, HostedStore& store, storage::PartitionId stored) {
  protocol::check(partition.is_paused(), "a partition changes its store while it is paused");
  partition.UnkeptHook::unlink();
  partition.sync_due().reset();
  partition.store_ = &store;
  partition.place_.stored = stored;
  stores_.reassign_room_waiters();
}

void PartitionRegistry::replicate(ReplicationHooks& hooks, const storage::TopicId& local) {
  protocol::check(topics_.empty(), "replication begins before partitions are opened");
  local_topic_ = local;
  stores_.replicate(hooks);
}

void PartitionRegistry::set_status(Partition& partition, const ReplicaStatus& status) {
  const ReplicaStatus before = partition.status_;
  if (before == status) return;
  const bool is_new_epoch = before.epoch != status.epoch;
  const bool changes_role = is_new_epoch || before.role != status.role;
  // Those who hear of the old term's end must not be able to append.
  if (changes_role) partition.status_.role = ReplicaRole::kFollower;
  if (is_new_epoch || status.role == ReplicaRole::kFollower)
    partition.fail_commit_waiters(make_error_code(PartitionErrc::not_leader));
  if (changes_role && before.role == ReplicaRole::kLeader)
    for (LeadershipListener* const listener : listeners_) listener->leadership_lost(partition);

  partition.status_ = status;
  if (before.has_enough_replicas && !status.has_enough_replicas)
    partition.fail_commit_waiters(make_error_code(PartitionErrc::not_enough_replicas_after_append));
  if (before.role == ReplicaRole::kLeader && (changes_role || !status.has_enough_replicas))
    stores_.release_refused_writers();
  if (changes_role && partition.is_writable())
    for (LeadershipListener* const listener : listeners_) listener->leadership_gained(partition);
  partition.changed();
}

}  // namespace braid::broker
