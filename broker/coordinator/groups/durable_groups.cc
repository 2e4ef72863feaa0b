#include "broker/coordinator/groups/durable_groups.h"

#include <utility>
#include <variant>

#include "broker/coordinator/groups/group_value.h"
#include "protocol/base/arena.h"

namespace braid::broker {
namespace {

using protocol::ByteView;
using protocol::Result;

constexpr std::int64_t kRecordHeadBytes = 8;  // what a batch adds to a small record

/// The place of a name, made if need be.
template <class Map>
typename Map::iterator place_of(Map& map, std::string_view name) {
  const auto at = map.lower_bound(name);
  return at != map.end() && at->first == name ? at : map.try_emplace(at, std::string(name));
}

}  // namespace

Result<void> DurableGroups::replay(ByteView key, const std::optional<ByteView>& value, RecordPlace place) {
  protocol::Arena arena;
  TRY(const GroupRecordKey parsed, parse_key(key, arena));
  LiveRecord record;
  record.place = place;
  record.bytes = kRecordHeadBytes + static_cast<std::int64_t>(key.size() + value.value_or(ByteView{}).size());
  if (const auto* offset = std::get_if<OffsetKey>(&parsed)) {
    if (value) return replay_offset(*offset, *value, record);
    forget_offset(*offset);
  } else if (const auto* group = std::get_if<GroupKey>(&parsed)) {
    if (value) return replay_group(*group, *value, record);
    forget_metadata(*group);
  }
  return protocol::ok();
}

Result<void> DurableGroups::replay_offset(const OffsetKey& key, ByteView value, LiveRecord record) {
  TRY(CommittedOffset committed, parse_offset(value));
  const auto group = place_of(groups_, key.group);
  const auto topic = place_of(group->second.offsets, key.topic);
  const auto [offset, is_new] = topic->second.try_emplace(key.partition);
  if (is_new) ++offset_count_;
  static_cast<CommittedOffset&>(offset->second) = std::move(committed);
  record.group = &group->first;
  record.topic = &topic->first;
  record.partition = key.partition;
  put_last(offset->second.record, record);
  return protocol::ok();
}

Result<void> DurableGroups::replay_group(const GroupKey& key, ByteView value, LiveRecord record) {
  protocol::Arena arena;
  protocol::GroupMetadataValue parsed;
  TRY_DO(parse_group(value, arena, parsed));
  const auto group = place_of(groups_, key.group);
  group->second.metadata = protocol::Bytes(value.begin(), value.end());
  record.group = &group->first;
  put_last(group->second.metadata_record, record);
  return protocol::ok();
}

void DurableGroups::forget_offset(const OffsetKey& key) {
  const auto group = groups_.find(key.group);
  if (group == groups_.end()) return;
  const auto topic = group->second.offsets.find(key.topic);
  if (topic == group->second.offsets.end()) return;
  const auto offset = topic->second.find(key.partition);
  if (offset == topic->second.end()) return;
  forget(offset->second.record);
  --offset_count_;
  topic->second.erase(offset);
  if (topic->second.empty()) group->second.offsets.erase(topic);
  drop_if_empty(group);
}

void DurableGroups::forget_metadata(const GroupKey& key) {
  const auto group = groups_.find(key.group);
  if (group == groups_.end()) return;
  forget(group->second.metadata_record);
  group->second.metadata.reset();
  drop_if_empty(group);
}

void DurableGroups::put_last(LiveRecord& before, const LiveRecord& record) {
  forget(before);
  before = record;
  live_bytes_ += record.bytes;
  by_place_.push_back(before);
}

void DurableGroups::forget(LiveRecord& record) {
  live_bytes_ -= std::exchange(record.bytes, 0);
  record.unlink();
}

void DurableGroups::drop_if_empty(Groups::iterator group) {
  if (!group->second.metadata && group->second.offsets.empty()) groups_.erase(group);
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

std::optional<RecordPlace> DurableGroups::first_live() const {
  return by_place_.empty() ? std::nullopt : std::optional(by_place_.front().place);
}

std::vector<GroupRecord> DurableGroups::oldest(std::int64_t bytes_max) const {
  std::vector<GroupRecord> records;
  std::int64_t bytes = 0;
  for (const LiveRecord& each : by_place_) {
    bytes += each.bytes;
    if (bytes > bytes_max && !records.empty()) break;
    const DurableGroup& group = groups_.find(*each.group)->second;
    if (each.topic == nullptr) {
      records.push_back(record_of_no_group(*each.group));
      records.back().value = group.metadata;
    } else {
      const Partitions& partitions = group.offsets.find(*each.topic)->second;
      records.push_back(
          record_of_offset({*each.group, *each.topic, each.partition}, partitions.find(each.partition)->second));
    }
  }
  return records;
}

}  // namespace braid::broker
