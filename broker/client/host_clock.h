#pragma once

#include <cstdint>
#include <limits>
#include <string>

namespace braid::client {

/// A time or duration in seconds that is never reached.
inline constexpr double kNever = std::numeric_limits<double>::infinity();

/// Seconds on the monotonic clock.
double seconds_now();
/// Milliseconds since 1970.
std::int64_t wall_time_ms();
/// The current UTC time in ISO 8601 format.
std::string wall_time_text();

}  // namespace braid::client
