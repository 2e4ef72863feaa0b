#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "broker/coordinator/groups/group_kind.h"
#include "broker/coordinator/runtime/coordinator_record.h"
#include "broker/coordinator/streams/sticky_assignor.h"
#include "broker/coordinator/streams/streams_member.h"
#include "protocol/base/result.h"

/// The records of streams groups in __consumer_offsets, in Kafka's formats: docs/internals/formats/group_records.md.
namespace braid::broker {

enum class StreamsRecordType : std::int16_t {
  kGroupEpoch = 17,
  kProfile = 19,
  kTargetEpoch = 20,
  kTarget = 21,
  kCurrent = 22,
  kTopology = 23,
};

/// Everything that the records of one group store.
struct StoredStreamsGroup : GroupEpochs {
  std::string id;
  StreamsTopology topology;
  std::int32_t validated_topology_epoch = -1;  // the topology's epoch while all its topics exist and fit
  TaskAssignmentConfig assignment_config;      // of the group epoch
  MemberRoster<StreamsMember>::Members members;

  bool is_ready() const { return topology.epoch >= 0 && validated_topology_epoch == topology.epoch; }
};

/// `type` is kGroupEpoch, kTargetEpoch or kTopology.
CoordinatorRecord streams_record(StreamsRecordType type, const StoredStreamsGroup& group);
/// `type` is kProfile, kTarget or kCurrent.
CoordinatorRecord streams_record(StreamsRecordType type, std::string_view group_id, const StreamsMember& member);
CoordinatorRecord streams_tombstone(StreamsRecordType type, std::string_view group_id, std::string_view member_id = {});

/// Adds a record to `group`. Records of different keys can come in any order. A failure changes nothing.
protocol::Result<void> load_streams_record(const StoredRecord& record, StoredStreamsGroup& group);
/// The records must have passed the kind's validation.
StoredStreamsGroup read_streams_group(std::string_view id, std::span<const StoredRecord> records);

}  // namespace braid::broker
