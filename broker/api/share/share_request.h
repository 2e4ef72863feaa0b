#pragma once

#include <optional>
#include <string_view>

#include "broker/api/node.h"
#include "broker/api/request.h"
#include "broker/metadata/features.h"
#include "broker/runtime/api_error.h"

namespace braid::broker {

/// The checks with which every request of a share group begins.
inline ApiError check_share_request(const Node& node, const ClientFacts& client, AclOperation operation,
                                    std::string_view group_id) {
  if (finalized_level(*node.metadata.image(), KafkaFeature::kShare) == 0)
    return {protocol::ErrorCode::kUnsupportedVersion, "Share groups need the feature share.version."};
  if (!client.permissions.authorize(operation, group_resource(group_id)))
    return {protocol::ErrorCode::kGroupAuthorizationFailed};
  return {};
}

/// The message that accompanies an error of the requests for a share group's offsets.
inline std::optional<std::string_view> offsets_error_message(protocol::ErrorCode error) {
  using enum protocol::ErrorCode;
  if (error == kNone) return std::nullopt;
  if (error == kNonEmptyGroup) return "The group has members. Stop them first.";
  if (error == kUnknownTopicOrPartition) return "The topic or partition does not exist.";
  return protocol::name(error);
}

}  // namespace braid::broker
