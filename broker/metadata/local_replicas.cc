#include "broker/metadata/local_replicas.h"

#include <algorithm>
#include <filesystem>
#include <vector>

#include "broker/logging/warn_once.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/metadata_log.h"
#include "broker/partition/mirror_state.h"
#include "broker/partition/store_set.h"
#include "broker/partition/stored_partitions.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::LogPosition;

bool is_assigned_here(const MetadataImage& image, const TopicImage* topic, std::int32_t index) {
  return topic != nullptr && image.hosts(*topic, index, image.node_id);
}

}  // namespace

asio::awaitable<Result<void>> LocalReplicas::open() {
  if (placement_ != nullptr) {
    const Result<void> placed = co_await placement_->open();
    co_return placed;
  }
  std::vector<Partition*> found;
  HostedStore& store = registry_.stores().metadata_store();
  const auto image = state_.image();
  for (const auto& topic : image->by_id) {
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (!is_assigned_here(*image, topic.get(), index)) continue;
      if (const auto stored = find_stored(store, topic->id, index)) {
        found.push_back(&registry_.open(store, *stored, topic->name, topic->settings));
      } else {
        pending_.emplace_back(topic->id, index);
      }
    }
  }
  note_epochs(found);
  const auto removed = co_await remove_unopened(registry_, store);
  if (removed.has_error()) co_return removed.error();
  const auto created = co_await reconciled();
  if (created.has_error()) co_return created.error();
  co_return protocol::ok();
}

void LocalReplicas::note_epochs(std::span<Partition* const> partitions) {
  Epochs epochs;
  for (const Partition* const partition : partitions)
    if (partition->leader_epoch().value > 0)
      epochs.emplace(Key{partition->topic().id, partition->place().index}, partition->leader_epoch().value);
  if (epochs.empty()) return;
  const auto earlier = epochs_.load();
  epochs.insert(earlier->begin(), earlier->end());
  epochs_.publish(std::make_shared<const Epochs>(std::move(epochs)));
}

void LocalReplicas::opened(std::span<Partition* const> partitions) {
  note_epochs(partitions);
  std::set<protocol::Uuid> topics;
  for (Partition* const partition : partitions) {
    topics.insert(partition->topic().id);
    registry_.announce(*partition);
  }
  if (!topics.empty()) created_late_(topics);
}

void LocalReplicas::update(const MetadataChange& change) {
  for (const auto& [before, after] : change.topics) {
    const protocol::Uuid& id = (after != nullptr ? after : before)->id;
    const std::int32_t count_before = before != nullptr ? before->partition_count : 0;
    const std::int32_t count_after = after != nullptr ? after->partition_count : 0;
    if (after != nullptr) registry_.set_settings(id, after->settings);
    for (auto index = std::min(count_before, count_after); index < std::max(count_before, count_after); ++index)
      enqueue(change.after, {id, index});
    if (before == nullptr || after == nullptr) continue;
    for (const std::int32_t index : after->partitions.changed_since(before->partitions))
      enqueue(change.after, {id, index});
  }
  if (retrying_) return;
  std::set<protocol::Uuid> announced_by_caller;
  if (reconcile_pending(announced_by_caller).has_value()) return;
  retrying_ = true;
  spawn(lane_.loop(), retry());
}

void LocalReplicas::enqueue(const MetadataImage& image, const Key& key) {
  if (placement_ != nullptr) return placement_->update(key);
  const bool assigned = is_assigned_here(image, image.find(key.first), key.second);
  const bool exists = registry_.find(key.first, key.second) != nullptr;
  if (assigned && !exists) pending_.push_back(key);
  if (!assigned && exists) pending_.push_front(key);
}

asio::awaitable<Result<LogPosition>> LocalReplicas::reconciled() {
  if (placement_ != nullptr) {
    const Result<void> placed = co_await placement_->reconciled();
    if (placed.has_error()) co_return placed.error();
  }
  while (!pending_.empty()) {
    std::set<protocol::Uuid> topics;
    const auto done = reconcile_pending(topics);
    if (!topics.empty()) created_late_(topics);
    if (done.has_value()) break;
    if (done.error() != make_error_code(storage::StorageErrc::not_yet)) co_return done.error();
    co_await lane_.moved();
  }
  co_return end_position_;
}

Result<void> LocalReplicas::reconcile_pending(std::set<protocol::Uuid>& topics) {
  const auto image = state_.image();
  while (!pending_.empty()) {
    TRY(const LogPosition position, reconcile(*image, pending_.front()));
    end_position_ = std::max(end_position_, position);
    topics.insert(pending_.front().first);
    pending_.pop_front();
  }
  return protocol::ok();
}

/// The metadata may have changed again since the key was queued.
Result<LogPosition> LocalReplicas::reconcile(const MetadataImage& image, const Key& key) {
  const auto& [id, index] = key;
  const TopicImage* const topic = image.find(id);
  Partition* const partition = registry_.find(id, index);
  if (is_assigned_here(image, topic, index) == (partition != nullptr)) return end_position_;
  if (partition != nullptr) return registry_.remove(*partition);
  const storage::Offset start = first_offset(*topic, index);
  return registry_.create(registry_.stores().metadata_store(),
                          {.topic = id, .name = topic->name, .queue = storage::QueueId{index}, .start = start},
                          topic->settings);
}

asio::awaitable<void> LocalReplicas::retry() {
  co_await lane_.moved();
  while (!pending_.empty() && !lane_.failed()) {
    const auto done = co_await reconciled();
    if (done.has_value()) continue;
    warn_once("metadata", "cannot create or remove a partition; retrying", {{"cause", done.error().message()}});
    co_await delay(kReplicaRetryInterval);
  }
  retrying_ = false;
}

storage::Offset first_offset(const TopicImage& topic, std::int32_t index) {
  return storage::Offset{topic.settings->mirror != nullptr ? topic.settings->mirror->partition(index).start : 0};
}

ReplicaPlacement* placement_of(MetadataLog& metadata) { return metadata.applied().replicas().placement(); }

bool is_cordoned(const MetadataImage& image, std::string_view directory) {
  const auto cordoned = image.broker->list("cordoned.log.dirs");
  const auto normal = [](std::string_view text) { return (std::filesystem::path(text) / "").lexically_normal(); };
  return std::ranges::any_of(cordoned,
                             [&](std::string_view each) { return each == "*" || normal(each) == normal(directory); });
}

}  // namespace braid::broker
