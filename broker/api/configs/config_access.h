#pragma once

#include <optional>
#include <string_view>

#include "broker/metadata/config_change.h"
#include "broker/metadata/image.h"
#include "broker/security/acl/permissions.h"

namespace braid::broker {

/// Authorizes an operation on a configuration. Topics and groups have their own ACLs, and every other type uses the
/// cluster's. Returns the error, or none if the operation is allowed.
std::optional<ConfigObjection> config_denial(const Permissions& permissions, AclOperation operation,
                                             ConfigResource type, std::string_view name);

/// Authorizes a change. Changing which records a tag view exposes also requires Read on its source.
std::optional<ConfigObjection> config_change_denial(const Permissions& permissions, const MetadataImage& image,
                                                    const ConfigWish& change);

inline constexpr std::string_view kViewSourceDenied = "Defining a view requires Read permission on its source topic.";

}  // namespace braid::broker
