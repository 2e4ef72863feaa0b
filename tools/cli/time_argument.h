#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace braid::broker {

/// Parses milliseconds since 1970, or an ISO 8601 date with an optional time and zone, such as 2025-03-01 or
/// 2025-03-01T12:30:00.250+01:00. The default zone is UTC. None if the text is malformed.
std::optional<std::int64_t> parse_time_argument(std::string_view text);

}  // namespace braid::broker
