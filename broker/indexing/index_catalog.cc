#include "broker/indexing/index_catalog.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/partition/epoch_end.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "storage/cleaner/survey/retention_step.h"
#include "storage/consumequeue/tag_hash.h"
#include "storage/relocation/relocating_store.h"

namespace braid::broker {

using storage::IndexedId;
using storage::IndexedPartition;
using storage::Offset;

namespace {

/// The epoch of the last record that is indexed or may be indexed next.
storage::LeaderEpoch indexed_epoch(const Partition& partition, Offset indexed_end) {
  if (!partition.topic().replicated) return partition.leader_epoch();
  return epoch_at(partition.view(), Offset{std::max(indexed_end, partition.high_watermark()).value - 1});
}

std::uint32_t compaction_generation(const Partition& partition) {
  const storage::RelocatingStore* const store = partition.store().parts().relocation;
  const auto* const tracked = store == nullptr ? nullptr : store->table().find(partition.place().stored);
  return tracked == nullptr || tracked->entry == nullptr ? 0 : tracked->entry->generation;
}

}  // namespace

bool is_truncated(const Partition& partition, const IndexedPartition& state) {
  const storage::PartitionView view = partition.view();
  if (partition.topic().replicated) {
    // A follower's leader epoch says nothing about its records. The epoch of the last indexed one identifies them.
    const Offset indexed_end = state.ends().end;
    if (indexed_end <= view.start) return false;
    const bool is_known = std::ranges::binary_search(view.epochs, state.epoch, {}, &storage::EpochStart::epoch);
    return !is_known || indexed_end > view.end || epoch_at(view, Offset{indexed_end.value - 1}) > state.epoch;
  }
  const EpochEnd end = find_epoch_end(view, partition.leader_epoch().value, state.epoch.value);
  return end.end_offset < state.ends().end.value;
}

IndexCatalog::IndexCatalog(PartitionRegistry& registry, storage::QueueTags* tags,
                           const storage::IndexCheckpoint& checkpoint)
    : registry_(registry), tags_(tags), last_queue_id_(checkpoint.last_queue_id) {
  for (const auto& [id, state] : checkpoint.partitions) {
    Entry& entry = entries_[id] = {state};
    // Recovery loses the hashes at the end of a ConsumeQueue, and a rebuild those from its beginning.
    if (state->checksums)
      entry.suspects = {Offset{state->checksums->covered.end.value - 1}, state->checksums->covered.begin};
  }
}

IndexCatalog::Entry* IndexCatalog::find(const Partition& partition) {
  const auto found = entries_.find({partition.topic().id, storage::QueueId{partition.place().index}});
  return found == entries_.end() || is_truncated(partition, *found->second.state) ? nullptr : &found->second;
}

void IndexCatalog::configure(const MetadataImage& image) {
  const auto before = std::exchange(wanted_, {});
  for (const auto& view : image.views) {
    if (!view->settings->view->uses_queues) continue;
    for (const std::string& tag : view->settings->view->tags)
      wanted_[image.stored_topic(*view).id].queue_hashes.insert(storage::tag_hash(tag));
  }
  const auto empty = std::make_shared<const IndexedPartition>();
  file_span_ms_ = INT64_MAX;
  for (const auto& topic : image.by_id) {
    const TopicSettings& settings = *topic->settings;
    const bool has_hashes = tags_ != nullptr && !settings.tag_header.empty();
    if (!settings.indexes_keys && !has_hashes && !wanted_.contains(topic->id)) continue;
    Wanted& wanted = wanted_[topic->id];
    wanted.keys = settings.indexes_keys;
    wanted.tag_header = settings.tag_header;
    wanted.partition_count = topic->partition_count;
    wanted.erasure_ms = storage::erasure_ms(settings.cleaning);
    if (wanted.keys) file_span_ms_ = std::min(file_span_ms_, storage::shared_file_span_ms(settings.cleaning));
    if (wanted.keys) erasure_ms_max_ = std::max(erasure_ms_max_, wanted.erasure_ms);
    const auto old = before.find(topic->id);
    if (old != before.end() && old->second == wanted) continue;
    if (old != before.end() && old->second.keys && wanted.erasure_ms < old->second.erasure_ms)
      losses_.deadline_ms_max = std::min(losses_.deadline_ms_max, deadline_ms(wanted.erasure_ms));
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      Entry& entry = entries_.try_emplace({topic->id, storage::QueueId{index}}, Entry{empty}).first->second;
      entry.outdated = true;
    }
  }
  const auto is_wanted = [&](const auto& topic) { return wanted_.contains(topic.first); };
  if (!before.empty() && std::ranges::all_of(before, is_wanted)) return;  // the first call checks the checkpoint's
  for (auto& [id, entry] : entries_) {
    const auto old = before.find(id.topic);  // missing if the topic was deleted while the broker was down
    if (!wanted_.contains(id.topic)) note_loss(id, entry, old == before.end() ? 0 : old->second.erasure_ms);
  }
  if (std::erase_if(entries_, [&](const auto& entry) { return !wanted_.contains(entry.first.topic); }) > 0)
    changed_ = true;
}

const Partition* IndexCatalog::refresh(const IndexedId& id, Entry& entry) {
  const Partition* const partition = registry_.find(id.topic, id.queue.value);
  const Wanted& wanted = wanted_.at(id.topic);
  if (partition == nullptr) {
    entry.replaced_keys = {};
    if (entry.state->ends().end.value > 0) {  // the replica has moved to another broker
      note_loss(id, entry, wanted.erasure_ms);
      update(entry, {});
      entry.outdated = true;
    }
    return nullptr;
  }
  const IndexedPartition& old = *entry.state;
  const Offset start = partition->view().start;
  const Offset hashes_start = tags_ == nullptr ? start : queue_tags_of(*partition)->offsets(id.topic, id.queue).begin;
  const bool truncated = is_truncated(*partition, old) || start < old.start;
  const bool moved = start != old.start || (old.checksums && old.checksums->covered.begin < hashes_start);
  const storage::LeaderEpoch epoch = indexed_epoch(*partition, truncated ? start : old.ends().end);
  const std::uint32_t generation = compaction_generation(*partition);
  if (std::exchange(entry.generation, generation) != generation && partition->view().compacted_end > start)
    note_loss(id, entry, wanted.erasure_ms, partition->view().compacted_end);
  if (start > old.start) note_loss(id, entry, wanted.erasure_ms, start);
  if (truncated || !wanted.keys) note_loss(id, entry, wanted.erasure_ms);
  entry.replaced_keys.begin = std::max(entry.replaced_keys.begin, start);
  const bool has_hashes =
      tags_ != nullptr && !wanted.tag_header.empty() && queue_tags_of(*partition)->stores_hashes(id.topic, id.queue);
  if (has_hashes != old.checksums.has_value()) entry.outdated = true;
  if (!entry.outdated && !entry.queues_corrupt && !truncated && !moved && old.epoch == epoch) return partition;

  IndexedPartition state = truncated ? IndexedPartition{} : old;
  if (entry.queues_corrupt) state.queues.clear();
  entry.outdated = entry.queues_corrupt = false;
  apply(wanted, state);
  if (!has_hashes) state.checksums.reset();
  state.epoch = epoch;
  state.expire(start);
  if (state.checksums) state.checksums->expire(hashes_start);
  update(entry, std::move(state));
  return partition;
}

void IndexCatalog::apply(const Wanted& wanted, IndexedPartition& state) {
  state.keys_end = wanted.keys ? std::optional(state.keys_end.value_or(Offset{})) : std::nullopt;
  const bool retagged = std::exchange(state.tag_header, wanted.tag_header) != wanted.tag_header;
  if (retagged || tags_ == nullptr) state.checksums.reset();
  if (!state.checksums && tags_ != nullptr && !wanted.tag_header.empty()) state.checksums.emplace();
  std::erase_if(state.queues,
                [&](const storage::TagQueue& queue) { return retagged || !wanted.queue_hashes.contains(queue.hash); });
  for (const std::int64_t hash : wanted.queue_hashes) {
    if (std::ranges::find(state.queues, hash, &storage::TagQueue::hash) == state.queues.end())
      state.queues.push_back({hash, ++last_queue_id_, Offset{}});
  }
}

std::int64_t IndexCatalog::deadline_ms(std::int64_t erasure_ms) const {
  return storage::later_by(registry_.lane().clock().wall_now().milliseconds, erasure_ms);
}

void IndexCatalog::note_loss(const IndexedId& id, Entry& entry, std::int64_t erasure_ms, Offset end) {
  if (end.value == INT64_MAX) entry.replaced_keys = {};
  if (!entry.state->keys_end) return;
  storage::KeyLosses::Loss& loss = losses_.partitions[id];
  loss = {std::max(loss.end, end), std::min(loss.deadline_ms, deadline_ms(erasure_ms)), entry.generation};
  changed_ = true;
}

void IndexCatalog::update(Entry& entry, IndexedPartition state) {
  entry.state = std::make_shared<const IndexedPartition>(std::move(state));
  changed_ = true;
}

void IndexCatalog::forget_keys() {
  for (auto& [id, entry] : entries_) {
    IndexedPartition state = *entry.state;
    if (state.keys_end) state.keys_end = state.start;
    entry.replaced_keys = {};
    update(entry, std::move(state));
  }
}

storage::IndexCheckpoint IndexCatalog::take_checkpoint() {
  storage::IndexCheckpoint checkpoint{last_queue_id_};
  for (const auto& [id, entry] : entries_) checkpoint.partitions.emplace(id, entry.state);
  changed_ = false;
  return checkpoint;
}

std::size_t IndexCatalog::backlog() const {
  std::size_t offsets = 0;
  for (const auto& [id, entry] : entries_) {
    if (const Partition* const partition = registry_.find(id.topic, id.queue.value))
      offsets += storage::OffsetSpan{entry.state->ends().begin, partition->high_watermark()}.size();
  }
  return offsets;
}

}  // namespace braid::broker
