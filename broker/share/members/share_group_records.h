#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "broker/coordinator/consumer/consumer_member.h"
#include "broker/coordinator/groups/group_kind.h"

/// The records of share groups in __consumer_offsets, in Kafka's formats: docs/internals/formats/group_records.md.
namespace braid::broker {

enum class ShareRecordType : std::int16_t {
  kProfile = 10,
  kGroupEpoch = 11,
  kTargetEpoch = 12,
  kTarget = 13,
  kCurrent = 14,
  kStateTopics = 15,
};

/// What a member has declared about itself.
struct ShareProfile {
  std::optional<std::string> rack_id = {};
  std::string client_id = {};
  std::string client_host = {};
  SubscribedTopics topics = {};

  bool operator==(const ShareProfile&) const = default;
};

struct ShareMember : MemberSession {
  ShareProfile profile;
  ConsumedPartitions target;
  ConsumedPartitions assigned;
  std::int32_t epoch = kJoinEpoch;
  std::int32_t previous_epoch = -1;
};

struct StateTopic {
  std::string name = {};
  std::set<std::int32_t> partitions = {};
};
using StateTopics = std::map<protocol::Uuid, StateTopic>;

/// Everything that the records of one group store.
struct StoredShareGroup : GroupEpochs {
  std::string id;
  std::map<std::string, ShareMember, std::less<>> members;

  // The partitions for which __share_group_state has, or may have, state. Only initialized ones are assigned.
  StateTopics initializing;
  StateTopics initialized;
  StateTopics deleting;  // whole topics, without partitions
  /// The topics whose state the mirror created, until a member subscribes to them or a client resets them.
  std::set<protocol::Uuid> copied_topics;
  /// The mirrored topics to which a member subscribed before they had any state, until they are reset.
  std::set<protocol::Uuid> uncopied_topics;
};

/// The record of this type. `member` is needed for the types that describe one.
GroupRecord share_record(ShareRecordType type, const StoredShareGroup& group, const ShareMember* member = nullptr);
GroupRecord share_tombstone(ShareRecordType type, std::string_view group_id, std::string_view member_id = {});

/// Adds a record to `group`. Records of different keys can come in any order.
protocol::Result<void> read_share_record(const StoredRecord& record, StoredShareGroup& group);
/// The records must have passed read_share_record().
StoredShareGroup read_share_group(std::string_view id, std::span<const StoredRecord> records);

}  // namespace braid::broker
