#pragma once

#include <optional>
#include <string_view>

#include "broker/coordinator/groups/group_record.h"
#include "protocol/base/arena.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/messages/cg_02_group_metadata.h"

namespace braid::broker {

// What a group's record says: Kafka's own struct, which the few that include this know.

GroupRecord record_of_group(std::string_view group, const protocol::GroupMetadataValue& value);
/// The same group with an instance under its new id; none: it has no such instance, or knows the id.
std::optional<GroupRecord> record_with_new_id(std::string_view group, protocol::ByteView value,
                                              std::string_view instance_id, std::string_view new_id);
/// What `out` points at lives as long as `value` and `arena`. Errc::malformed, Errc::unsupported_version.
protocol::Result<void> parse_group(protocol::ByteView value, protocol::Arena& arena, protocol::GroupMetadataValue& out);

}  // namespace braid::broker
