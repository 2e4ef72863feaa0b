#include "broker/schedule/schedules.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "broker/config/resource_plan.h"
#include "broker/logging/log.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/spawn.h"
#include "broker/schedule/partition_warnings.h"
#include "broker/schedule/schedule_partition.h"
#include "broker/schedule/schedule_router.h"
#include "broker/schedule/waiting_query.h"

namespace braid::broker {
namespace {

void warn_of_partition_mismatches(const MetadataImage& image, const TopicImage& topic) {
  for (const PartitionMismatch& mismatch : find_partition_mismatches(image, topic))
    log(LogLevel::kWarning, "schedule", mismatch.message, {{"topic", mismatch.schedule_topic}});
}

}  // namespace

Schedules::Schedules(PartitionRegistry& registry, MetadataLog& metadata, Topics& topics, Peers& peers,
                     LocalProduce produce_locally)
    : registry_(registry),
      metadata_(metadata),
      router_(std::make_unique<ScheduleRouter>(registry, metadata, topics, peers, std::move(produce_locally))),
      context_(new ScheduleContext{registry.lane(), metadata, *router_}),
      clock_timer_(registry.lane().loop()) {
  context_->prefetch_bytes_max = resource_plan().schedule_prefetch_bytes;
  context_->watch_clock = [this] { watch_clock(); };
  context_->removed = [this](const ScheduleKey& key) { partitions_.erase(Key(key.topic, key.partition)); };
}

Schedules::~Schedules() = default;

CoordinatorPartitions& Schedules::progress_logs() { return router_->runtime(); }

boost::asio::awaitable<void> Schedules::serve(ScheduleCall& call) { return router_->serve(call); }

void Schedules::start() {
  router_->runtime().start();
  registry_.add_listener(*this);
  metadata_.listen([this](const MetadataChange& change) { metadata_changed(change); });
  const auto image = metadata_.image();
  for (const auto& topic : image->schedules) {
    warn_of_partition_mismatches(*image, *topic);
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      Partition* const partition = registry_.find(topic->id, index);
      if (partition == nullptr) continue;
      find_or_add(*partition);
      if (partition->is_writable()) leadership_gained(*partition);
    }
  }
  if (image->find(kScheduleStateTopic) == nullptr) return;
  for (HostedStore* const store : registry_.stores().all()) remove_stale_indexes(*store);
}

void Schedules::metadata_changed(const MetadataChange& change) {
  std::vector<std::string> deleted;
  for (const TopicChange& topic : change.topics) {
    if (topic.after == nullptr) {
      if (topic.before->settings->schedule) deleted.push_back(topic.before->name);
    } else if (topic.before == nullptr || topic.before->partition_count != topic.after->partition_count) {
      warn_of_partition_mismatches(change.after, *topic.after);
      if (topic.before != nullptr) warn_of_growth(topic.after->id, topic.after->name);
    }
  }
  if (deleted.empty()) return;
  post_to(registry_.lane().loop(), [this, names = std::move(deleted)] {
    for (const std::string& name : names) context_->unmatched_tombstones.erase(name);
    for (const auto& progress_log : router_->runtime().logs()) progress_log->forget_deleted_topics();
  });
}

void Schedules::warn_of_growth(const protocol::Uuid& topic, const std::string& name) const {
  std::int64_t waiting = 0;
  for (auto next = partitions_.lower_bound(Key(topic, 0)); next != partitions_.end() && next->first.first == topic;
       ++next)
    if (const std::optional<ScheduleStatus> led = status(topic, next->first.second)) waiting += led->waiting;
  if (waiting > 0) log(LogLevel::kWarning, "schedule", schedule_growth_warning(name, waiting), {{"topic", name}});
}

/// A crash can leave the index of a partition that was deleted or moved.
void Schedules::remove_stale_indexes(HostedStore& store) {
  const DataDirectory* const directory = store.parts().directory;
  if (directory == nullptr || store.failed()) return;
  std::set<std::string> paths;
  for (const auto& [key, replica] : partitions_)
    if (&registry_.find(key.first, key.second)->store() == &store)
      paths.insert(timer_index_path({key.first, key.second}));
  Job work = [files = directory->files.get(), used = std::move(paths)] {
    const auto entries = files->list(kTimerIndexFolder);
    if (entries.has_error()) return;
    for (const storage::DirectoryEntry& entry : *entries) {
      const std::string path = std::string(kTimerIndexFolder) + "/" + entry.name;
      if (!used.contains(path)) static_cast<void>(storage::remove_tree(*files, path));  // the next start tries again
    }
  };
  store.disk().submit(DiskQueue::Kind::kOwning, std::move(work), [](const boost::system::error_code&) {});
}

SchedulePartition& Schedules::find_or_add(Partition& partition) {
  std::shared_ptr<SchedulePartition>& found = partitions_[Key(partition.topic().id, partition.place().index)];
  if (found == nullptr) found = std::make_shared<SchedulePartition>(*context_, partition);
  return *found;
}

void Schedules::leadership_gained(Partition& partition) {
  if (!partition.settings().schedule) return;
  has_led_ = true;
  find_or_add(partition).lead();
}

void Schedules::leadership_lost(Partition& partition) {
  if (const auto found = partitions_.find(Key(partition.topic().id, partition.place().index));
      found != partitions_.end())
    found->second->resign();
}

std::optional<ScheduleStatus> Schedules::status(const protocol::Uuid& topic, std::int32_t partition) const {
  const auto found = partitions_.find(Key(topic, partition));
  return found == partitions_.end() ? std::nullopt : found->second->status(registry_.lane().clock().wall_now());
}

boost::asio::awaitable<bool> Schedules::answer(protocol::Uuid topic, std::shared_ptr<WaitingQuery> query) {
  const auto found = partitions_.find(Key(topic, query->counts.partition));
  if (found == partitions_.end()) co_return false;
  const std::shared_ptr<SchedulePartition> replica = found->second;
  co_return co_await replica->answer(std::move(query));
}

// -- steps of the wall clock

std::int64_t Schedules::wall_clock_offset_ms() const {
  return registry_.lane().clock().wall_now().milliseconds - registry_.lane().steady_now().milliseconds;
}

/// Partitions sleep on the monotonic clock, so one timer watches for the wall clock to move against it.
void Schedules::watch_clock() {
  if (watched_offset_ms_) return;
  watched_offset_ms_ = wall_clock_offset_ms();
  clock_timer_.expires_after(kScheduleClockCheckInterval);
  clock_timer_.on_expiry([this] { check_clock(); });
}

void Schedules::check_clock() {
  constexpr std::int64_t kStepMsMin = 10;
  const std::int64_t step_ms = wall_clock_offset_ms() - *std::exchange(watched_offset_ms_, std::nullopt);
  if (step_ms >= kStepMsMin || step_ms <= -kStepMsMin)
    for (const auto& [key, replica] : partitions_) replica->wake();
  if (context_->sleeping_count > 0) watch_clock();
}

}  // namespace braid::broker
