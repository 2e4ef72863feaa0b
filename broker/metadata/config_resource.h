#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/config/resource_key.h"
#include "broker/runtime/api_error.h"

namespace braid::broker {

/// Why nothing can be said of a resource of this type and name, whether or not it is there; none: something can.
/// A broker is named by its id, all of them together by an empty name.
std::optional<ApiError> resource_objection(ConfigResource type, std::string_view name, std::int32_t node_id);

}  // namespace braid::broker
