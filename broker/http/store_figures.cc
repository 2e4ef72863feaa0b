#include "broker/http/store_figures.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/consumer_lag.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/transactions/limits.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/http/limits.h"
#include "broker/indexing/queue_usage.h"
#include "broker/metadata/partition_walk.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_replica.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/log_figures.h"
#include "broker/partition/read/fetch_session.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/partition/read/tier_status.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

/// Counts what was looked at, and says when it is time for others.
class Turn {
 public:
  bool is_over(std::size_t looked_at) {
    looked_at_ += looked_at;
    if (looked_at_ < kFiguresAtOnceMax) return false;
    looked_at_ = 0;
    return true;
  }

 private:
  std::size_t looked_at_ = 0;
};

/// The offset below which the partition's records are in relocated segments and have no ConsumeQueue entries.
storage::Offset relocation_boundary_of(const Partition& partition) {
  const storage::RelocatingStore* const store = partition.store().parts().relocation;
  const auto* const tracked = store != nullptr ? store->table().find(partition.place().stored) : nullptr;
  return tracked != nullptr && tracked->entry != nullptr ? tracked->entry->boundary : storage::Offset{0};
}

void add_partition(const Partition& partition, const PartitionHealth& health, MetricsSnapshot& snapshot) {
  const storage::PartitionView view = partition.view();
  ++snapshot.partition_count;
  if (const HostedReplica* const replica = partition.replica())
    snapshot.replication.follower_lag_max = std::max(snapshot.replication.follower_lag_max, replica->lag());
  snapshot.partition_bytes += view.size_bytes;
  snapshot.queue_units += view.end.value - std::max(view.start, relocation_boundary_of(partition)).value;
  if (snapshot.detail != MetricsDetail::kPartitions) return;
  snapshot.partitions.push_back(
      {.topic = snapshot.topics.size() - 1,
       .index = partition.place().index,
       .start = partition.log_start().value,
       .high_watermark = partition.high_watermark().value,
       .unstable_offsets = partition.high_watermark().value - partition.last_stable_offset().value,
       .end = view.end.value,
       .size_bytes = view.size_bytes,
       .health = health});
}

/// `partition` is any of the topic's.
void add_topic(const TopicImage& topic, Partition& partition, MetricsSnapshot& snapshot) {
  constexpr float kRecentErrorsMin = 0.01F;  // one error decays to this in over six minutes
  if (snapshot.detail == MetricsDetail::kBroker) return;
  TopicFigures figures{topic.name, static_cast<std::size_t>(topic.partition_count), partition.counters()};
  if (snapshot.detail == MetricsDetail::kSummary) {
    TopicActivity& activity = partition.activity();
    activity.update(figures.counters, snapshot.activity_decay);
    figures.recent_bytes = activity.bytes;
    figures.has_recent_remote_errors = activity.remote_errors >= kRecentErrorsMin;
    if (figures.recent_bytes < 1 && !figures.has_recent_remote_errors) return;
  }
  snapshot.topics.push_back(figures);
}

asio::awaitable<void> add_topics(const Node& node, std::shared_ptr<MetricsSnapshot> snapshot) {
  PartitionRegistry& registry = node.registry;
  const auto image = snapshot->image;
  Turn turn;
  for (const auto& topic : image->by_name) {
    ++snapshot->topic_count;
    if (topic->settings->view && turn.is_over(1)) co_await yield_to(registry.lane().loop());
    if (topic->settings->view) continue;
    bool is_new = true;
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (turn.is_over(1)) co_await yield_to(registry.lane().loop());
      const PartitionHealth health = partition_health(*image, *topic, index);
      snapshot->replication.cluster.add(health);
      if (health.leader == image->node_id) snapshot->replication.led.add(health);
      Partition* const partition = registry.find(topic->id, index);
      if (partition == nullptr) continue;  // on other brokers, or being created
      if (is_new) add_topic(*topic, *partition, *snapshot);
      is_new = false;
      add_partition(*partition, health, *snapshot);
    }
  }
}

/// Adds some partitions to the snapshot's last pair of a group and a topic, from `begin` on. Returns their number.
std::int32_t add_group_partitions(const TopicLag& topic, std::int32_t begin, MetricsSnapshot& snapshot) {
  const std::int32_t count = std::min(topic.partition_count() - begin, static_cast<std::int32_t>(kFiguresAtOnceMax));
  for (std::int32_t index = begin; index < begin + count; ++index) {
    const std::optional<std::int64_t> lag = topic.add_to(snapshot.group_topics.back().lag, index);
    if (snapshot.detail != MetricsDetail::kPartitions || snapshot.group_offsets.size() == kGroupOffsetsShownMax)
      continue;
    if (const CommittedOffset* const committed = topic.committed(index))
      snapshot.group_offsets.push_back({snapshot.group_topics.size() - 1, index, committed->offset, lag});
  }
  return count;
}

/// Groups and their topics are found again by name after each turn: any of them may be gone.
asio::awaitable<void> add_groups(const Node& node, const HighWatermarks& watermarks, const GroupMachine& machine,
                                 std::shared_ptr<MetricsSnapshot> snapshot) {
  const DurableGroups& groups = machine.durable();
  Turn turn;
  for (auto group = groups.groups().begin(); group != groups.groups().end();) {
    const std::string name = group->first;
    const ListedGroup listed = machine.groups().summarize(name);
    snapshot->groups.push_back({name, listed.member_count, listed.type == GroupType::kShare});
    ConsumedTopics topics(machine, name);
    while (const std::optional<std::string> topic_name = topics.next()) {
      const TopicImage* const topic = snapshot->image->find(*topic_name);
      if (topic == nullptr && turn.is_over(1)) co_await yield_to(node.lane.loop());
      if (topic == nullptr) continue;
      const TopicImage& stored = snapshot->image->stored_topic(*topic);
      snapshot->group_topics.push_back({snapshot->groups.size() - 1, topic->name});
      for (std::int32_t begin = 0; begin < stored.partition_count;) {
        const std::int32_t count =
            add_group_partitions(TopicLag(watermarks, machine, name, topic->name, stored), begin, *snapshot);
        begin += count;
        if (turn.is_over(static_cast<std::size_t>(count))) co_await yield_to(node.lane.loop());
      }
    }
    if (turn.is_over(1)) co_await yield_to(node.lane.loop());
    group = groups.groups().upper_bound(name);
  }
}

asio::awaitable<void> add_all_groups(const Node& node, std::shared_ptr<MetricsSnapshot> snapshot) {
  HighWatermarks watermarks(node);
  snapshot->share = share_figures(node);
  if (snapshot->detail != MetricsDetail::kBroker) {
    const std::deque<SharePosition> positions = co_await share_positions(node);
    co_await watermarks.load();
    co_await add_share_lags(node, positions, watermarks, snapshot->share);
  }
  snapshot->schedule = co_await schedule_figures(node);
  snapshot->tiering = co_await tiering_figures(node);
  const auto logs = node.groups.logs();
  Turn turn;
  for (const auto& log : logs) {
    ++(log->is_loaded() ? snapshot->active_group_partitions : snapshot->loading_group_partitions);
    if (!log->is_loaded()) continue;  // offsets of long ago would look like a lag
    const DurableGroups& groups = log->machine().durable();
    for (const ListedGroup& group : log->machine().groups().list())
      ++snapshot->groups_by_state[{group.type, group.state}];
    if (turn.is_over(groups.groups().size())) co_await yield_to(node.lane.loop());
    snapshot->group_count += groups.groups().size();
    snapshot->committed_offsets += groups.offset_count();
    if (snapshot->detail != MetricsDetail::kBroker) co_await add_groups(node, watermarks, log->machine(), snapshot);
  }
}

asio::awaitable<void> add_transaction_figures(const Node& node, std::shared_ptr<MetricsSnapshot> snapshot) {
  TransactionFigures& figures = snapshot->transactions;
  figures = {.counters = node.transactions.counters()};
  for (const auto& each : node.transactions.runtime().logs())
    for (std::size_t i = 0; i < figures.ids.size() && each->is_loaded(); ++i) figures.ids[i] += each->state_counts()[i];
  const std::int64_t late_ms = node.config.integer("transaction.max.timeout.ms") + kLateTransactionMargin.count();
  const auto add = [&](const Partition& partition) {
    const ProducerTable::TransactionCounts counts = partition.producers().transaction_counts();
    figures.producers += partition.producers().size();
    figures.open += counts.open;
    figures.aborted += counts.aborted;
    if (counts.oldest_open_written_at &&
        node.lane.ages().is_older(counts.oldest_open_written_at->milliseconds, late_ms))
      ++figures.late_partitions;
  };
  auto walking = walk_partitions(node.registry, node.metadata.image(), add);
  co_await std::move(walking);
}

MemoryFigures figures_of(const ByteBudget& budget) {
  return {budget.used_bytes(), budget.limit_bytes(), budget.waiting_count()};
}

void add_metadata_log(const Node& node, MetricsSnapshot& snapshot) {
  const Partition& log = node.metadata.log();
  const storage::PartitionView view = log.view();
  snapshot.quorum = {log.leader_epoch().value, log.high_watermark().value, view.end.value};
  snapshot.partition_bytes += view.size_bytes;
  snapshot.queue_units += view.end.value - view.start.value;
  snapshot.growing.metadata_end = view.end.value;
}

asio::awaitable<void> add_queue_figures(const Node& node, std::shared_ptr<MetricsSnapshot> snapshot) {
  const std::vector<HostedStore*> stores(node.stores.all().begin(), node.stores.all().end());
  for (const HostedStore* const store : stores) {
    DataDirectory* const directory = store->failed() ? nullptr : store->parts().directory;
    const storage::QueueFormats* const formats = directory == nullptr ? nullptr : directory->queue_formats();
    if (formats == nullptr) continue;
    snapshot->converting_queues += formats->pending_count();
    const storage::QueueUsage usage = co_await measure_all_queues(*store);
    snapshot->queue_bytes += usage.queue_bytes;
    snapshot->compact_queues += usage.compact_partitions;
  }
}

}  // namespace

asio::awaitable<void> add_store_figures(const Node& node, std::shared_ptr<MetricsSnapshot> snapshot) {
  snapshot->image = node.metadata.image();
  snapshot->offline_replicas = node.registry.offline()->size();
  snapshot->growing.syncs_us = snapshot->footprint.fsyncs_us.value_or(snapshot->log.groups.synced_us);
  add_metadata_log(node, *snapshot);
  co_await add_queue_figures(node, snapshot);
  co_await add_topics(node, snapshot);
  co_await add_all_groups(node, snapshot);
  co_await add_transaction_figures(node, snapshot);
  snapshot->all_topics = node.registry.counters();
  snapshot->fetch_sessions = node.fetch_sessions.size();
  snapshot->mapped_reads = node.mapped_reads.statistics();
  snapshot->remote_reads = remote_read_statistics(node.registry);
  snapshot->waiting_for_room = node.stores.room_waiter_count();
  snapshot->request_memory = figures_of(node.request_bytes);
  snapshot->fetch_memory = figures_of(node.fetch_bytes);
  snapshot->replication.count_brokers(*node.metadata.image());
  snapshot->replication.events = node.topics.events();
  snapshot->node_id = node.facts.node_id;
}

}  // namespace braid::broker
