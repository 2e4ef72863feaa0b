#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "broker/coordinator/runtime/coordinator_record.h"
#include "protocol/base/arena.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

inline constexpr std::string_view kOffsetsTopic = "__consumer_offsets";

/// A record of __consumer_offsets as Kafka writes it. The value of a classic group is in group_value.h.
using GroupRecord = CoordinatorRecord;

/// A group's committed place in one partition.
struct CommittedOffset {
  std::int64_t offset = 0;
  std::int32_t leader_epoch = -1;
  std::string metadata;
  std::int64_t commit_timestamp = 0;
  std::int64_t expire_timestamp = -1;  // -1: as the broker is configured
  protocol::Uuid topic_id = {};        // unset if it was not stored
  bool is_copy = false;                // the mirror wrote it, and it has not begun to age
  std::int64_t rewound_from = -1;      // in a mirrored topic: the higher offset that the group had here before
};

/// What a key names. Borrowed: of one that was parsed, from its bytes.
struct OffsetKey {
  std::string_view group;
  std::string_view topic;
  std::int32_t partition = 0;
};
struct GroupKey {
  std::string_view group;
};
struct GroupKind;
struct GroupKindKey {
  const GroupKind* kind = nullptr;
  std::string_view group;
};
struct SubscriptionStartKey {
  std::string_view group;
  std::string_view topic;
  std::int32_t block = 0;
};
struct UnknownKey {};  // of a newer broker
using GroupRecordKey = std::variant<OffsetKey, GroupKey, GroupKindKey, SubscriptionStartKey, UnknownKey>;

/// Empty for an UnknownKey.
std::string_view group_of(const GroupRecordKey& key);

GroupRecord record_of_offset(const OffsetKey& key, const CommittedOffset& committed);
GroupRecord record_of_no_offset(const OffsetKey& key);
GroupRecord record_of_no_group(std::string_view group);

/// Errc::malformed: it begins like a key that is known and does not go on like one.
protocol::Result<GroupRecordKey> parse_key(protocol::ByteView key, protocol::Arena& arena,
                                           std::span<const GroupKind* const> kinds = {});
/// Errc::malformed, Errc::unsupported_version.
protocol::Result<CommittedOffset> parse_offset(protocol::ByteView value);

}  // namespace braid::broker
