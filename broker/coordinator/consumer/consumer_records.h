#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/coordinator/consumer/consumer_member.h"
#include "broker/coordinator/runtime/coordinator_record.h"
#include "protocol/base/result.h"

/// The records of consumer groups in __consumer_offsets, in Kafka's formats: docs/internals/formats/group_records.md.
namespace braid::broker {

enum class ConsumerRecordType : std::int16_t {
  kGroupEpoch = 3,
  kProfile = 5,
  kTargetEpoch = 6,
  kTarget = 7,
  kCurrent = 8,
  kPattern = 16,
};

struct ConsumerRecordKey {
  ConsumerRecordType type = ConsumerRecordType::kGroupEpoch;
  std::string_view group;
  std::string_view name = {};  // a member id or a regular expression, in the types that have one
};

/// Everything that the records of one group store.
struct StoredConsumerGroup : GroupEpochs {
  struct Pattern {
    SubscribedTopics topics;
    std::int64_t version = -1;  // of the GroupEnvironment; -1 after a load
  };

  std::string id;
  std::map<std::string, ConsumerMember, std::less<>> members;
  std::map<std::string, Pattern, std::less<>> patterns;
};

CoordinatorRecord group_epoch_record(const StoredConsumerGroup& group);
CoordinatorRecord target_epoch_record(const StoredConsumerGroup& group);
CoordinatorRecord profile_record(std::string_view group, const ConsumerMember& member);
CoordinatorRecord target_record(std::string_view group, const ConsumerMember& member);
CoordinatorRecord current_record(std::string_view group, const ConsumerMember& member);
CoordinatorRecord pattern_record(std::string_view group, std::string_view pattern,
                                 const StoredConsumerGroup::Pattern& resolved, protocol::WallTime now);
CoordinatorRecord consumer_tombstone(const ConsumerRecordKey& key);

/// Returns nothing for the key of another kind of record. The result borrows from `key`.
protocol::Result<std::optional<ConsumerRecordKey>> parse_consumer_key(protocol::ByteView key);
/// Adds a record to `group`. Records of different keys can come in any order. A failure changes nothing.
protocol::Result<void> load_consumer_record(const ConsumerRecordKey& key, protocol::ByteView value,
                                            StoredConsumerGroup& group);

}  // namespace braid::broker
