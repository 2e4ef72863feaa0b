#include "broker/coordinator/groups/group_record.h"

#include <algorithm>
#include <vector>

#include "broker/coordinator/groups/group_kind.h"
#include "broker/coordinator/groups/group_value.h"
#include "broker/coordinator/groups/subscription_start.h"
#include "protocol/base/errc.h"
#include "protocol/messages/cg_01_offset_commit.h"
#include "protocol/messages/copied_offset.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {
namespace {

using protocol::Bytes;
using protocol::ByteView;
using protocol::Errc;
using protocol::Reader;
using protocol::Result;

// The number before a key's body is the kind of record; 0 and 1 are offsets, written by old and newer brokers.
constexpr std::int16_t kLegacyOffsetKey = 0;
constexpr std::int16_t kOffsetKey = 1;
constexpr std::int16_t kGroupKey = 2;
constexpr std::int16_t kBodyVersion = 0;  // of the keys' bodies

// What tools read that know Kafka before 4: values without tags. An expiry of its own is in version 1 only.
constexpr std::int16_t kOffsetValueVersion = 3;
constexpr std::int16_t kExpiringOffsetValueVersion = 1;
constexpr std::int16_t kOffsetWithTopicIdValueVersion = 4;
constexpr std::int16_t kGroupValueVersion = 3;

Bytes key_bytes(const OffsetKey& key) {
  return encode_prefixed(kOffsetKey, protocol::OffsetCommitKey{key.group, key.topic, key.partition}, kBodyVersion);
}

Bytes key_bytes(std::string_view group) {
  return encode_prefixed(kGroupKey, protocol::GroupMetadataKey{group}, kBodyVersion);
}

}  // namespace

GroupRecord record_of_offset(const OffsetKey& key, const CommittedOffset& committed) {
  if (committed.is_copy || committed.rewound_from >= 0) {
    const protocol::CopiedOffsetData copy{committed.offset,           committed.leader_epoch, committed.metadata,
                                          committed.commit_timestamp, committed.topic_id,     committed.is_copy,
                                          committed.rewound_from};
    return {key_bytes(key), encode_prefixed(kOffsetWithTopicIdValueVersion, copy, 0)};
  }
  protocol::OffsetCommitValue value;
  value.offset = committed.offset;
  value.metadata = committed.metadata;
  value.commit_timestamp = committed.commit_timestamp;
  std::int16_t version = kExpiringOffsetValueVersion;
  if (committed.expire_timestamp >= 0) {
    value.expire_timestamp = committed.expire_timestamp;
  } else {
    version = committed.topic_id.unset() ? kOffsetValueVersion : kOffsetWithTopicIdValueVersion;
    value.leader_epoch = committed.leader_epoch;
    value.topic_id = committed.topic_id;
  }
  return {key_bytes(key), encode_prefixed(version, value, version)};
}

GroupRecord record_of_no_offset(const OffsetKey& key) { return {key_bytes(key), std::nullopt}; }

GroupRecord record_of_group(std::string_view group, const protocol::GroupMetadataValue& value) {
  return {key_bytes(group), encode_prefixed(kGroupValueVersion, value, kGroupValueVersion)};
}

std::optional<GroupRecord> record_with_new_id(std::string_view group, ByteView value, std::string_view instance_id,
                                              std::string_view new_id) {
  protocol::Arena arena;
  protocol::GroupMetadataValue said;
  if (parse_group(value, arena, said).has_error()) return std::nullopt;
  std::vector<protocol::GroupMetadataValueMemberMetadata> members(said.members.begin(), said.members.end());
  const auto member = std::ranges::find(members, std::optional<std::string_view>(instance_id),
                                        &protocol::GroupMetadataValueMemberMetadata::group_instance_id);
  if (member == members.end() || member->member_id == new_id) return std::nullopt;
  if (said.leader == member->member_id) said.leader = new_id;
  member->member_id = new_id;
  said.members = members;
  return record_of_group(group, said);
}

GroupRecord record_of_no_group(std::string_view group) { return {key_bytes(group), std::nullopt}; }

Result<GroupRecordKey> parse_key(ByteView key, protocol::Arena& arena, GroupKinds kinds) {
  Reader in(key);
  const std::int16_t number = in.i16();
  if (!in.ok()) return make_error_code(Errc::malformed);
  if (number == kLegacyOffsetKey || number == kOffsetKey || number == kSubscriptionStartKeyType) {
    protocol::OffsetCommitKey offset;
    TRY_DO(protocol::decode(in, kBodyVersion, arena, offset));
    if (number == kSubscriptionStartKeyType)
      return GroupRecordKey(SubscriptionStartKey{offset.group, offset.topic, offset.partition});
    return GroupRecordKey(OffsetKey{offset.group, offset.topic, offset.partition});
  }
  const auto kind = std::ranges::find_if(
      kinds, [&](const GroupKind* each) { return std::ranges::count(each->record_types, number) > 0; });
  if (number != kGroupKey && kind == kinds.end()) return GroupRecordKey(UnknownKey{});
  protocol::GroupMetadataKey group;  // the keys of all kinds begin like this one
  TRY_DO(protocol::decode(in, kBodyVersion, arena, group));
  return number == kGroupKey ? GroupRecordKey(GroupKey{group.group}) : GroupRecordKey(GroupKindKey{*kind, group.group});
}

std::string_view group_of(const GroupRecordKey& key) {
  if (const auto* const offset = std::get_if<OffsetKey>(&key)) return offset->group;
  if (const auto* const classic = std::get_if<GroupKey>(&key)) return classic->group;
  if (const auto* const other = std::get_if<GroupKindKey>(&key)) return other->group;
  if (const auto* const start = std::get_if<SubscriptionStartKey>(&key)) return start->group;
  return {};
}

Result<CommittedOffset> parse_offset(ByteView value) {
  Reader in(value);
  protocol::Arena arena;
  protocol::OffsetCommitValue offset;
  const std::int16_t version = in.i16();
  if (version == kOffsetWithTopicIdValueVersion) {
    protocol::CopiedOffsetData tagged;
    TRY_DO(protocol::decode(in, 0, arena, tagged));
    return CommittedOffset{
        tagged.offset,   tagged.leader_epoch, std::string(tagged.metadata), tagged.commit_timestamp, -1,
        tagged.topic_id, tagged.is_copy,      tagged.rewound_from};
  }
  TRY_DO(protocol::decode(in, version, arena, offset));
  return CommittedOffset{offset.offset,           offset.leader_epoch,     std::string(offset.metadata),
                         offset.commit_timestamp, offset.expire_timestamp, offset.topic_id};
}

Result<void> parse_group(ByteView value, protocol::Arena& arena, protocol::GroupMetadataValue& out) {
  Reader in(value);
  const std::int16_t version = in.i16();
  return protocol::decode(in, version, arena, out);
}

}  // namespace braid::broker
