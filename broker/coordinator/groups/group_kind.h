#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_settings.h"
#include "broker/coordinator/groups/live_group.h"
#include "broker/coordinator/membership/group_environment.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// The latest record of one key. It borrows from the DurableGroups that holds it.
struct StoredRecord {
  protocol::ByteView key;
  protocol::ByteView value;
};

/// What a group is built from when its partition has loaded. The settings and the environment outlive the group.
struct GroupLoad {
  std::string_view id;
  std::span<const StoredRecord> records;  // validated, in the order of their encoded keys
  const GroupSettings& settings;
  const GroupEnvironment& environment;
  GroupTime time;
};

/// A type of group that stores itself in several records of __consumer_offsets, each with a key that begins with the
/// record type and the group id. The coordinator keeps the latest record of each key and rewrites it when it trims the
/// log. The broker's kinds are listed in broker/group_kinds.h.
struct GroupKind {
  GroupType type = GroupType::kConsumer;
  std::span<const std::int16_t> record_types;
  /// Fails with malformed or unsupported_version if load() could not read the record.
  protocol::Result<void> (*validate)(const StoredRecord& record) = nullptr;
  std::unique_ptr<LiveGroup> (*load)(const GroupLoad& from) = nullptr;
};

using GroupKinds = std::span<const GroupKind* const>;

}  // namespace braid::broker
