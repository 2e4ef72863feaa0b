#include "broker/coordinator/groups/live_consumer_group.h"

#include <algorithm>
#include <array>
#include <memory>

#include "broker/coordinator/groups/embedded_protocol.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

constexpr std::array<std::int16_t, 6> kConsumerRecordTypes = {3, 5, 6, 7, 8, 16};  // ConsumerRecordType

protocol::Result<void> read_consumer_record(const StoredRecord& record, StoredConsumerGroup& group) {
  TRY(const std::optional<ConsumerRecordKey> key, parse_consumer_key(record.key));
  protocol::check(key.has_value(), "the kind lists only its own record types");
  return load_consumer_record(*key, record.value, group);
}

protocol::Result<void> validate_consumer_record(const StoredRecord& record) {
  StoredConsumerGroup validated;
  return read_consumer_record(record, validated);
}

std::unique_ptr<LiveGroup> load_consumer_group(const GroupLoad& from) {
  return std::make_unique<LiveConsumerGroup>(read_consumer_group(from.id, from.records), from.settings.consumer,
                                             from.environment, from.time.now);
}

bool has_held_since(const CurrentAssignment& current, const OffsetToCommit& offset, std::int32_t epoch) {
  const ConsumedPartition partition{offset.topic_id, offset.partition};
  const AssignmentEpochs& held = current.assigned.contains(partition) ? current.assigned : current.revoking;
  const auto found = held.find(partition);
  return found != held.end() && found->second <= epoch;
}

}  // namespace

const GroupKind kConsumerGroupKind{GroupType::kConsumer, kConsumerRecordTypes, validate_consumer_record,
                                   load_consumer_group};

StoredConsumerGroup read_consumer_group(std::string_view id, std::span<const StoredRecord> records) {
  StoredConsumerGroup stored;
  stored.id = id;
  for (const StoredRecord& record : records)
    protocol::check(read_consumer_record(record, stored).has_value(), "a record that was replayed can be read");
  return stored;
}

GroupState state_of(const ConsumerGroup& group) {
  const StoredConsumerGroup& stored = group.stored();
  if (stored.members.empty()) return GroupState::kEmpty;
  if (stored.epoch != stored.target_epoch) return GroupState::kAssigning;
  const auto is_reconciled = [&](const auto& member) { return group.is_reconciled(member.second); };
  return std::ranges::all_of(stored.members, is_reconciled) ? GroupState::kStable : GroupState::kReconciling;
}

ListedGroup LiveConsumerGroup::summary() const {
  return {stored().id, std::string(kConsumerProtocolType), state_of(*this), kType, size()};
}

/// An older epoch is valid for the partitions that the member has held ever since (KIP-1251).
ErrorCode LiveConsumerGroup::check_commit(const CommitQuestion& request) {
  const std::int32_t epoch = request.claim.generation;
  if ((epoch < 0 && size() == 0) || request.is_anonymous_transaction()) return ErrorCode::kNone;
  const ConsumerMember* const member = find(request.claim.member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  const bool is_classic = member->profile.classic.has_value();
  if (!is_classic && !request.transactional && !request.knows_member_epochs) return ErrorCode::kUnsupportedVersion;
  const auto is_held = [&](const OffsetToCommit& offset) { return has_held_since(member->current, offset, epoch); };
  if (epoch == member->current.epoch ||
      (epoch < member->current.epoch && std::ranges::all_of(request.offsets, is_held)))
    return ErrorCode::kNone;
  return is_classic || !request.knows_member_epochs ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

/// A member that identifies itself must have its current epoch.
ErrorCode LiveConsumerGroup::check_fetch(std::optional<std::string_view> member_id, std::int32_t epoch) {
  if (!member_id && epoch < 0) return ErrorCode::kNone;
  const ConsumerMember* const member = find(member_id.value_or(""));
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (member->current.epoch == epoch) return ErrorCode::kNone;
  return member->profile.classic ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

}  // namespace braid::broker
