#include "broker/share/state/share_state_table.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "protocol/base/arena.h"
#include "protocol/base/errc.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"
#include "protocol/messages/share_00_share_snapshot.h"
#include "protocol/messages/share_01_share_update.h"

namespace braid::broker {
namespace {
namespace state_table {

using protocol::ErrorCode;
using Entry = ShareStateTable::Entry;
using Circumstances = ShareStateTable::Circumstances;
using MaybeRecord = std::optional<CoordinatorRecord>;

constexpr std::int16_t kSnapshotType = 0;
constexpr std::int16_t kUpdateType = 1;
constexpr std::int16_t kVersion = 0;
/// The leader epoch of a state that no leader has read since it was initialized. Any other epoch promises that the
/// state's offsets were in the log by the end of that epoch.
constexpr std::int32_t kNeverRead = -1;

/// Both types have the same key layout.
protocol::Bytes encode_key(std::int16_t type, const ShareKey& key) {
  return encode_prefixed(type, protocol::ShareSnapshotKey{key.group, key.topic, key.partition}, kVersion);
}

/// `previous` is null for a new share partition.
CoordinatorRecord snapshot(const ShareKey& key, const ShareState& state, const Entry* previous,
                           protocol::WallTime now) {
  const auto batches = to_wire_batches<protocol::ShareSnapshotValue::StateBatch>(state.batches);
  const bool restarts = previous == nullptr || previous->snapshot_epoch == std::numeric_limits<std::int32_t>::max();
  const protocol::ShareSnapshotValue value{restarts ? 0 : previous->snapshot_epoch + 1,
                                           state.state_epoch,
                                           state.leader_epoch,
                                           state.start_offset,
                                           state.complete_count,
                                           previous == nullptr ? now.milliseconds : previous->create_timestamp,
                                           now.milliseconds,
                                           batches};
  return {encode_key(kSnapshotType, key), encode_prefixed(kVersion, value, kVersion)};
}

MaybeRecord refuse(StateCall& call, ErrorCode error) {
  call.error = error;
  return std::nullopt;
}

MaybeRecord initialize(StateCall& call, const Entry* entry, const Circumstances& given) {
  const bool has_start = call.state.start_offset >= 0;
  if (entry != nullptr && entry->state.start_offset >= 0) {
    if (!has_start) return std::nullopt;  // a repeated or late request must not undo deliveries
    // A single broker's own call is never late, so its lower epoch comes from a group that was restored from a backup.
    if ((given.fences_leaders || !call.is_local) && call.state.state_epoch < entry->state.state_epoch)
      return refuse(call, ErrorCode::kFencedStateEpoch);
  }
  const ShareState state{call.state.state_epoch, kNeverRead, std::max(call.state.start_offset, kNoStartOffset),
                         has_start ? 0 : -1};
  return snapshot(call.key, state, entry, given.now);
}

/// Storing the reader's epoch fences the writes of earlier leaders.
MaybeRecord read(StateCall& call, const Entry& entry, const Circumstances& given) {
  const std::int32_t leader_epoch = call.state.leader_epoch;
  call.state = entry.state;
  if (leader_epoch < 0 || leader_epoch == entry.state.leader_epoch) return std::nullopt;
  call.state.leader_epoch = leader_epoch;
  return snapshot(call.key, call.state, &entry, given.now);
}

MaybeRecord summarize(StateCall& call, const Entry* entry) {
  const std::int32_t asked_epoch = std::max(call.state.leader_epoch, 0);
  call.state = {};
  if (entry == nullptr) return std::nullopt;
  const ShareState& stored = entry->state;
  call.state = {stored.state_epoch, stored.leader_epoch < 0 ? asked_epoch : stored.leader_epoch, stored.start_offset,
                stored.complete_count};
  return std::nullopt;
}

MaybeRecord write(StateCall& call, const Entry& entry, const Circumstances& given) {
  const ShareState& change = call.state;
  if (change.state_epoch != entry.state.state_epoch) return refuse(call, ErrorCode::kFencedStateEpoch);
  // The writer has the state of a deleted group of the same name, whose epochs may be the same.
  if (entry.state.leader_epoch == kNeverRead && change.leader_epoch >= 0)
    return refuse(call, ErrorCode::kFencedStateEpoch);
  if (!are_well_formed(change.batches)) return refuse(call, ErrorCode::kInvalidRequest);
  ShareState merged = entry.state;
  merged.merge(change);
  // A snapshot that is no longer than the update costs nothing, and lets the log start move without a rewrite.
  if (entry.update_count >= given.updates_per_snapshot || merged.batches.size() <= change.batches.size())
    return snapshot(call.key, merged, &entry, given.now);
  const auto batches = to_wire_batches<protocol::ShareUpdateValue::StateBatch>(change.batches);
  const protocol::ShareUpdateValue value{entry.snapshot_epoch, merged.leader_epoch, merged.start_offset,
                                         merged.complete_count, batches};
  return CoordinatorRecord{encode_key(kUpdateType, call.key), encode_prefixed(kVersion, value, kVersion)};
}

template <class Value>
protocol::Result<ShareState> decode_value(protocol::ByteView bytes, protocol::Arena& arena, Value& value) {
  protocol::Reader in(bytes);
  const std::int16_t version = in.i16();
  TRY_DO(protocol::decode(in, version, arena, value));
  ShareState state{0, value.leader_epoch, value.start_offset, value.delivery_complete_count,
                   from_wire_batches(value.state_batches)};
  if (!are_well_formed(state.batches)) return make_error_code(protocol::Errc::malformed);
  return state;
}

}  // namespace state_table
}  // namespace

std::optional<CoordinatorRecord> ShareStateTable::decide(StateCall& call, const Circumstances& given) const {
  using namespace state_table;
  const auto found = entries_.find(call.key);
  const Entry* const entry = found == entries_.end() ? nullptr : &found->second;
  call.error = ErrorCode::kNone;
  if (entry == nullptr && !given.partition_exists) return refuse(call, ErrorCode::kUnknownTopicOrPartition);
  switch (call.operation) {
    case StateOperation::kInitialize:
      return initialize(call, entry, given);
    case StateOperation::kDelete:
      return entry == nullptr ? std::nullopt : MaybeRecord(tombstone(call.key));
    case StateOperation::kSummarize:
      return summarize(call, entry);
    case StateOperation::kRead:
    case StateOperation::kWrite:
      break;
  }
  if (entry == nullptr) return refuse(call, ErrorCode::kInvalidRequest);
  const std::int32_t leader_epoch = call.state.leader_epoch;
  if (given.fences_leaders && leader_epoch >= 0 && leader_epoch < entry->state.leader_epoch)
    return refuse(call, ErrorCode::kFencedLeaderEpoch);
  return call.operation == StateOperation::kRead ? state_table::read(call, *entry, given)
                                                 : state_table::write(call, *entry, given);
}

protocol::Result<void> ShareStateTable::replay(protocol::ByteView key, const std::optional<protocol::ByteView>& value,
                                               RecordPlace place) {
  using namespace state_table;
  protocol::Reader in(key);
  protocol::Arena arena;
  const std::int16_t type = in.i16();
  if (type != kSnapshotType && type != kUpdateType) return protocol::ok();
  protocol::ShareSnapshotKey decoded;
  TRY_DO(protocol::decode(in, kVersion, arena, decoded));
  ShareKey share_key{std::string(decoded.group_id), decoded.topic_id, decoded.partition};

  if (value && type == kSnapshotType) {
    protocol::ShareSnapshotValue stored;
    TRY(ShareState state, decode_value(*value, arena, stored));
    auto& [own_key, entry] = *entries_.try_emplace(std::move(share_key)).first;
    if (std::exchange(entry.key, &own_key) == nullptr) by_topic_.insert(&own_key);
    entry.state = std::move(state);
    entry.state.state_epoch = stored.state_epoch;
    entry.snapshot_epoch = stored.snapshot_epoch;
    entry.create_timestamp = stored.create_timestamp;
    entry.update_count = 0;
    live_.put_last(entry, place, key.size() + value->size());
    return protocol::ok();
  }
  const auto found = entries_.find(share_key);
  if (found == entries_.end()) return protocol::ok();  // its snapshot was trimmed, so a later one follows
  if (value) {
    protocol::ShareUpdateValue stored;
    TRY(const ShareState change, decode_value(*value, arena, stored));
    found->second.state.merge(change);
    ++found->second.update_count;
  } else if (type == kSnapshotType) {
    live_.remove(found->second);
    by_topic_.erase(&found->first);
    entries_.erase(found);
  }
  return protocol::ok();
}

std::vector<CoordinatorRecord> ShareStateTable::oldest(std::int64_t bytes_max, protocol::WallTime now) const {
  std::vector<CoordinatorRecord> records;
  std::int64_t bytes = 0;
  for (const LiveRecord& each : live_) {
    const auto& entry = static_cast<const Entry&>(each);
    CoordinatorRecord record = state_table::snapshot(*entry.key, entry.state, &entry, now);
    bytes += static_cast<std::int64_t>(record.size_bytes());
    if (bytes > bytes_max && !records.empty()) break;
    records.push_back(std::move(record));
  }
  return records;
}

void ShareStateTable::append_tombstones(const protocol::Uuid& topic, std::vector<CoordinatorRecord>& records) const {
  const ShareKey lowest{{}, topic, std::numeric_limits<std::int32_t>::min()};
  for (auto next = by_topic_.lower_bound(&lowest); next != by_topic_.end() && (*next)->topic == topic; ++next)
    records.push_back(tombstone(**next));
}

CoordinatorRecord ShareStateTable::tombstone(const ShareKey& key) {
  return {state_table::encode_key(state_table::kSnapshotType, key), std::nullopt};
}

}  // namespace braid::broker
