#include "broker/indexing/index_catalog.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/indexing/limits.h"
#include "broker/partition/epoch_end.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/stored_partitions.h"
#include "protocol/base/check.h"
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

/// How much earlier than in the last idle pause a compaction may have happened that is noticed now.
std::int64_t recheck_delay_ms(std::size_t entry_count) {
  return static_cast<std::int64_t>(entry_count / kIndexRechecksPerPause) * kIndexIdlePause.count();
}

bool may_need_index(const TopicImage& topic) {
  return topic.settings->indexes_keys || !topic.settings->tag_header.empty() || topic.settings->view;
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
    Entry& entry = entries_.try_emplace(id, marked_, id, state).first->second;
    entry.mark();
    // Recovery loses the hashes at the end of a ConsumeQueue, and a rebuild those from its beginning.
    if (state->checksums)
      entry.suspects = {Offset{state->checksums->covered.end.value - 1}, state->checksums->covered.begin};
  }
}

IndexCatalog::Entry* IndexCatalog::find(const Partition& partition) {
  const auto found = entries_.find({partition.topic().id, storage::QueueId{partition.place().index}});
  return found == entries_.end() || is_truncated(partition, *found->second.state) ? nullptr : &found->second;
}

std::size_t IndexCatalog::configure(std::shared_ptr<const MetadataImage> image) {
  if (image == image_) return 0;
  const auto earlier = std::exchange(image_, std::move(image));
  std::set<storage::TopicId> topics;
  const auto add = [&](const TopicImage* before, const TopicImage* after) {
    protocol::check(before != nullptr || after != nullptr, "a changed topic exists in one of the images");
    const TopicImage& topic = after != nullptr ? *after : *before;
    // A changed default alters every topic. A view that needs an index of this one is a change of its own.
    if (before != nullptr && !may_need_index(*before) && !may_need_index(topic) && !wanted_.contains(topic.id)) return;
    topics.insert({topic.id, image_->stored_topic(topic).id});
  };
  if (earlier != nullptr) {
    image_->by_id.for_each_change(earlier->by_id, add);
  } else {
    for (const auto& topic : image_->by_id) add(nullptr, topic.get());
    for (const auto& entry : entries_) topics.insert(entry.first.topic);  // it may have been deleted meanwhile
  }
  for (const storage::TopicId& topic : topics) configure_topic(topic);
  return topics.size();
}

std::optional<IndexCatalog::Wanted> IndexCatalog::wanted_by(const TopicImage* topic) const {
  if (topic == nullptr) return std::nullopt;
  const TopicSettings& settings = *topic->settings;
  std::set<std::int64_t> queue_hashes;
  for (const auto& dependent : image_->dependents_of(topic->name)) {
    const auto& view = dependent->settings->view;
    if (!view || !view->uses_queues) continue;
    for (const std::string& tag : view->tags) queue_hashes.insert(storage::tag_hash(tag));
  }
  const bool has_hashes = tags_ != nullptr && !settings.tag_header.empty();
  if (!settings.indexes_keys && !has_hashes && queue_hashes.empty()) return std::nullopt;
  return Wanted{.partition_count = topic->partition_count,
                .keys = settings.indexes_keys,
                .erasure_ms = storage::erasure_ms(settings.cleaning),
                .file_span_ms = settings.indexes_keys ? storage::shared_file_span_ms(settings.cleaning) : INT64_MAX,
                .tag_header = settings.tag_header,
                .queue_hashes = std::move(queue_hashes)};
}

void IndexCatalog::configure_topic(const storage::TopicId& topic) {
  const std::optional<Wanted> wanted = wanted_by(image_->find(topic));
  const auto known = wanted_.find(topic);
  if (known != wanted_.end() && known->second == wanted) return;
  Wanted before;
  if (known != wanted_.end()) {
    before = std::move(wanted_.extract(known).mapped());
    file_spans_ms_.erase(file_spans_ms_.find(before.file_span_ms));
  }
  if (!wanted) return remove_entries(topic, before.erasure_ms);

  wanted_.emplace(topic, *wanted);
  file_spans_ms_.insert(wanted->file_span_ms);
  if (wanted->keys) erasure_ms_max_ = std::max(erasure_ms_max_, wanted->erasure_ms);
  if (before.keys && wanted->erasure_ms < before.erasure_ms)
    losses_.deadline_ms_max = std::min(losses_.deadline_ms_max, deadline_ms(wanted->erasure_ms));
  const auto empty = std::make_shared<const IndexedPartition>();
  for (std::int32_t index = 0; index < wanted->partition_count; ++index) {
    const IndexedId id{topic, storage::QueueId{index}};
    Entry& entry = entries_.try_emplace(id, marked_, id, empty).first->second;
    entry.outdated = true;
    entry.mark();
  }
}

void IndexCatalog::remove_entries(const storage::TopicId& topic, std::int64_t erasure_ms) {
  for (auto next = entries_.lower_bound({topic, storage::QueueId{0}});
       next != entries_.end() && next->first.topic == topic; next = entries_.erase(next)) {
    note_loss(next->first, next->second, erasure_ms);
    marked_.erase(next->first);
    changes_[next->first] = nullptr;
    changed_ = true;
  }
}

void IndexCatalog::mark_replicas(const TopicChange& topic) {
  if (topic.before == nullptr || topic.after == nullptr) return;
  const storage::TopicId& id = topic.after->id;
  if (topic.before != topic.after) {
    for (const std::int32_t index : topic.after->partitions.changed_since(topic.before->partitions))
      if (const auto found = entries_.find({id, storage::QueueId{index}}); found != entries_.end())
        found->second.mark();
    return;
  }
  for (auto next = entries_.lower_bound({id, storage::QueueId{0}}); next != entries_.end() && next->first.topic == id;
       ++next)
    if (!next->second.is_linked()) next->second.mark();
}

void IndexCatalog::mark_next_entries() {
  auto next = entries_.upper_bound(last_rechecked_);
  for (std::size_t left = std::min(entries_.size(), kIndexRechecksPerPause); left > 0; --left, ++next) {
    if (next == entries_.end()) next = entries_.begin();
    last_rechecked_ = next->first;
    next->second.mark();
  }
}

void IndexCatalog::unmark_if_done(Entry& entry, const Partition* partition) {
  const IndexedPartition& state = *entry.state;
  if (partition != nullptr && (state.ends().begin < partition->high_watermark() || !entry.replaced_keys.empty() ||
                               (state.checksums && !entry.suspects.empty())))
    return;
  entry.is_marked = false;
  marked_.erase(entry.id);
}

const Partition* IndexCatalog::refresh(const IndexedId& id, Entry& entry) {
  Partition* const partition = registry_.find(id.topic, id.queue.value);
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
  if (!entry.is_linked()) partition->follow(entry);
  const IndexedPartition& old = *entry.state;
  const Offset start = partition->view().start;
  const Offset hashes_start = tags_ == nullptr ? start : queue_tags_of(*partition)->offsets(id.topic, id.queue).begin;
  const bool truncated = is_truncated(*partition, old) || start < old.start;
  const bool moved = start != old.start || (old.checksums && old.checksums->covered.begin < hashes_start);
  const storage::LeaderEpoch epoch = indexed_epoch(*partition, truncated ? start : old.ends().end);
  const std::uint32_t generation = compaction_generation(*partition);
  if (std::exchange(entry.generation, generation) != generation && partition->view().compacted_end > start)
    note_loss(id, entry, std::max<std::int64_t>(wanted.erasure_ms - recheck_delay_ms(entries_.size()), 0),
              partition->view().compacted_end);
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
  changes_[entry.id] = entry.state;
  changed_ = true;
  entry.mark();
}

void IndexCatalog::forget_keys() {
  for (auto& [id, entry] : entries_) {
    IndexedPartition state = *entry.state;
    if (state.keys_end) state.keys_end = state.start;
    entry.replaced_keys = {};
    update(entry, std::move(state));
  }
}

void IndexCatalog::checkpoint_stored() {
  changes_.clear();
  changed_ = false;
}

std::size_t IndexCatalog::backlog() const {
  std::size_t offsets = 0;
  for (const IndexedId& id : marked_) {
    if (const Partition* const partition = registry_.find(id.topic, id.queue.value))
      offsets += storage::OffsetSpan{entries_.at(id).state->ends().begin, partition->high_watermark()}.size();
  }
  return offsets;
}

}  // namespace braid::broker
