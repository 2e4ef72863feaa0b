#include "broker/coordinator/groups/durable_groups.h"

#include <limits>
#include <utility>
#include <variant>

#include "broker/coordinator/groups/group_value.h"
#include "protocol/base/arena.h"

namespace braid::broker {
namespace {

using protocol::ByteView;
using protocol::Result;

/// The place of a name, made if need be.
template <class Map>
typename Map::iterator place_of(Map& map, std::string_view name) {
  const auto at = map.lower_bound(name);
  return at != map.end() && at->first == name ? at : map.try_emplace(at, std::string(name));
}

/// The pending offsets of all producers for one partition.
template <class Map>
auto pending_range(Map& pending, std::string_view topic, std::int32_t partition) {
  using Limits = std::numeric_limits<std::int64_t>;
  return std::pair(pending.lower_bound({std::string(topic), partition, Limits::min()}),
                   pending.upper_bound({std::string(topic), partition, Limits::max()}));
}

std::string_view key_text(ByteView key) { return {reinterpret_cast<const char*>(key.data()), key.size()}; }

DurableGroups::Entry& labelled(DurableGroups::Entry& entry, DurableGroups::Kind kind, const std::string& group,
                               const std::string* name = nullptr) {
  entry.kind = kind;
  entry.group = &group;
  entry.name = name;
  return entry;
}

}  // namespace

bool DurableGroups::DurableGroup::has_pending(std::string_view topic, std::int32_t partition) const {
  if (pending.empty()) return false;
  const auto [begin, end] = pending_range(pending, topic, partition);
  return begin != end;
}

std::vector<StoredRecord> DurableGroups::DurableGroup::stored_records() const {
  std::vector<StoredRecord> stored;
  for (const auto& [encoded_key, record] : records)
    if (record.kind == kind()) stored.push_back({std::as_bytes(std::span(encoded_key)), record.value});
  return stored;
}

Result<void> DurableGroups::replay(ByteView key, const std::optional<ByteView>& value, RecordPlace place,
                                   std::int64_t producer_id) {
  protocol::Arena arena;
  TRY(const GroupRecordKey parsed, parse_key(key, arena, kinds_));
  if (std::holds_alternative<UnknownKey>(parsed)) return protocol::ok();
  if (value) {
    TRY(Entry* const entry, store(parsed, key, *value, producer_id));
    live_.put_last(*entry, place, key.size() + value->size());
  } else {
    forget(parsed, key);
  }
  return protocol::ok();
}

Result<DurableGroups::Entry*> DurableGroups::store(const GroupRecordKey& key, ByteView encoded_key, ByteView value,
                                                   std::int64_t producer_id) {
  if (const auto* const offset = std::get_if<OffsetKey>(&key)) {
    TRY(CommittedOffset committed, parse_offset(value));
    if (producer_id == protocol::kNoProducerId) return &store_offset(*offset, std::move(committed));
    return &store_pending(*offset, std::move(committed), producer_id);
  }
  if (const auto* const subscription = std::get_if<SubscriptionStartKey>(&key)) {
    TRY(SubscriptionStart start, parse_subscription_start(value));
    return &store_start(*subscription, std::move(start));
  }
  if (const auto* const other = std::get_if<GroupKindKey>(&key)) {
    TRY_DO(other->kind->validate({encoded_key, value}));
    const auto group = place_of(groups_, other->group);
    const auto stored = place_of(group->second.records, key_text(encoded_key));
    stored->second.kind = other->kind;
    stored->second.value.assign(value.begin(), value.end());
    return &labelled(stored->second.record, Kind::kGroupKind, group->first, &stored->first);
  }
  protocol::Arena arena;
  protocol::GroupMetadataValue validated;
  TRY_DO(parse_group(value, arena, validated));
  const auto group = place_of(groups_, group_of(key));
  group->second.metadata = protocol::Bytes(value.begin(), value.end());
  return &labelled(group->second.metadata_record, Kind::kClassicGroup, group->first);
}

DurableGroups::Entry& DurableGroups::store_offset(const OffsetKey& key, CommittedOffset committed) {
  const auto group = place_of(groups_, key.group);
  const auto topic = place_of(group->second.offsets, key.topic);
  if (topic->second.empty()) groups_by_topic_.emplace(topic->first, group->first);
  const auto [offset, is_new] = topic->second.try_emplace(key.partition);
  if (is_new) ++offset_count_;
  static_cast<CommittedOffset&>(offset->second) = std::move(committed);
  offset->second.record.partition = key.partition;
  return labelled(offset->second.record, Kind::kOffset, group->first, &topic->first);
}

DurableGroups::Entry& DurableGroups::store_pending(const OffsetKey& key, CommittedOffset committed,
                                                   std::int64_t producer_id) {
  const auto group = place_of(groups_, key.group);
  groups_by_producer_[producer_id].insert(group->first);
  LiveOffset& offset = group->second.pending[{std::string(key.topic), key.partition, producer_id}];
  static_cast<CommittedOffset&>(offset) = std::move(committed);
  return labelled(offset.record, Kind::kPendingOffset, group->first);
}

DurableGroups::Entry& DurableGroups::store_start(const SubscriptionStartKey& key, SubscriptionStart start) {
  const auto group = place_of(groups_, key.group);
  const auto topic = place_of(group->second.subscription_starts, key.topic);
  LiveStart& stored = topic->second[key.block];
  static_cast<SubscriptionStart&>(stored) = std::move(start);
  stored.record.partition = key.block;
  return labelled(stored.record, Kind::kSubscriptionStart, group->first, &topic->first);
}

void DurableGroups::forget_start(DurableGroup& group, const SubscriptionStartKey& key) {
  const auto topic = group.subscription_starts.find(key.topic);
  if (topic == group.subscription_starts.end()) return;
  const auto block = topic->second.find(key.block);
  if (block == topic->second.end()) return;
  live_.remove(block->second.record);
  topic->second.erase(block);
  if (topic->second.empty()) group.subscription_starts.erase(topic);
}

void DurableGroups::end_transaction(std::int64_t producer_id, bool commits) {
  const auto transaction = groups_by_producer_.extract(producer_id);
  if (!transaction) return;
  for (const std::string& group_id : transaction.mapped()) {
    const auto group = groups_.find(group_id);
    if (group == groups_.end()) continue;
    auto& pending = group->second.pending;
    for (auto next = pending.begin(); next != pending.end();) {
      const auto each = next++;
      const auto& [topic, partition, producer] = each->first;
      if (producer != producer_id) continue;
      const CommittedOffset& offset = each->second;
      Entry& record = each->second.record;
      const auto* const known = static_cast<const LiveOffset*>(find_offset(group_id, topic, partition));
      if (commits && (known == nullptr || known->record.place.offset < record.place.offset))
        live_.transfer(record, store_offset({group_id, topic, partition}, offset));
      live_.remove(record);
      pending.erase(each);
    }
    drop_if_empty(group);
  }
}

void DurableGroups::forget(const GroupRecordKey& key, ByteView encoded_key) {
  const auto group = groups_.find(group_of(key));
  if (group == groups_.end()) return;
  auto& records = group->second.records;
  if (const auto* const offset = std::get_if<OffsetKey>(&key)) {
    forget_offset(group->second, *offset);
  } else if (const auto* const start = std::get_if<SubscriptionStartKey>(&key)) {
    forget_start(group->second, *start);
  } else if (std::holds_alternative<GroupKey>(key)) {
    live_.remove(group->second.metadata_record);
    group->second.metadata.reset();
  } else if (const auto stored = records.find(key_text(encoded_key)); stored != records.end()) {
    live_.remove(stored->second.record);
    records.erase(stored);
  }
  drop_if_empty(group);
}

void DurableGroups::forget_offset(DurableGroup& group, const OffsetKey& key) {
  for (auto [next, end] = pending_range(group.pending, key.topic, key.partition); next != end;) {
    live_.remove(next->second.record);
    next = group.pending.erase(next);
  }
  const auto topic = group.offsets.find(key.topic);
  if (topic == group.offsets.end()) return;
  const auto offset = topic->second.find(key.partition);
  if (offset == topic->second.end()) return;
  live_.remove(offset->second.record);
  --offset_count_;
  topic->second.erase(offset);
  if (!topic->second.empty()) return;
  groups_by_topic_.erase({key.topic, key.group});
  group.offsets.erase(topic);
}

void DurableGroups::drop_if_empty(Groups::iterator group) {
  const DurableGroup& state = group->second;
  if (!state.metadata && state.records.empty() && state.offsets.empty() && state.pending.empty() &&
      state.subscription_starts.empty())
    groups_.erase(group);
}

const DurableGroups::DurableGroup* DurableGroups::find(std::string_view group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

const CommittedOffset* DurableGroups::find_offset(std::string_view group, std::string_view topic,
                                                  std::int32_t partition) const {
  const DurableGroup* const found = find(group);
  if (found == nullptr) return nullptr;
  const auto partitions = found->offsets.find(topic);
  if (partitions == found->offsets.end()) return nullptr;
  const auto committed = partitions->second.find(partition);
  return committed == partitions->second.end() ? nullptr : &committed->second;
}

bool DurableGroups::has_pending(std::string_view group, std::string_view topic, std::int32_t partition) const {
  const DurableGroup* const found = find(group);
  return found != nullptr && found->has_pending(topic, partition);
}

std::vector<OffsetKey> DurableGroups::offsets_of_topic(std::string_view topic) const {
  std::vector<OffsetKey> keys;
  std::set<std::string_view> in_transaction;
  for (const auto& [producer_id, group_ids] : groups_by_producer_)
    in_transaction.insert(group_ids.begin(), group_ids.end());
  for (const std::string_view group_id : in_transaction) {
    const DurableGroup* const group = find(group_id);
    if (group == nullptr) continue;
    auto next = group->pending.lower_bound({std::string(topic), std::numeric_limits<std::int32_t>::min()});
    for (; next != group->pending.end() && next->first.topic == topic; ++next)
      keys.push_back({group_id, topic, next->first.partition});
  }
  for (auto next = groups_by_topic_.lower_bound({topic, {}}); next != groups_by_topic_.end() && next->first == topic;
       ++next) {
    for (const auto& [partition, committed] : find(next->second)->offsets.find(topic)->second)
      keys.push_back({next->second, topic, partition});
  }
  return keys;
}

std::vector<GroupRecord> DurableGroups::oldest(std::int64_t bytes_max) const {
  std::vector<GroupRecord> records;
  std::int64_t bytes = 0;
  for (const LiveRecord& each : live_) {
    bytes += each.bytes;
    if (bytes > bytes_max && !records.empty()) break;
    std::optional<GroupRecord> copy = copy_of(static_cast<const Entry&>(each));
    if (!copy) break;
    records.push_back(*std::move(copy));
  }
  return records;
}

std::optional<GroupRecord> DurableGroups::copy_of(const Entry& entry) const {
  const DurableGroup& group = groups_.at(*entry.group);
  switch (entry.kind) {
    case Kind::kClassicGroup:
      return GroupRecord{record_of_no_group(*entry.group).key, group.metadata};
    case Kind::kGroupKind: {
      const ByteView key = std::as_bytes(std::span(*entry.name));
      return GroupRecord{{key.begin(), key.end()}, group.records.at(*entry.name).value};
    }
    case Kind::kOffset:
      if (group.has_pending(*entry.name, entry.partition)) break;
      return record_of_offset({*entry.group, *entry.name, entry.partition},
                              group.offsets.at(*entry.name).at(entry.partition));
    case Kind::kSubscriptionStart:
      return record_of_subscription_start({*entry.group, *entry.name, entry.partition},
                                          group.subscription_starts.at(*entry.name).at(entry.partition));
    case Kind::kPendingOffset:
      break;
  }
  return std::nullopt;
}

}  // namespace braid::broker
