#pragma once

namespace braid::broker {

inline constexpr int kExitOk = 0;
inline constexpr int kExitFailure = 1;
inline constexpr int kExitUsage = 2;  // bad command line or configuration
inline constexpr int kExitUnhealthy = 10;
inline constexpr int kExitUnknown = 11;  // a check found no problem, but could not read everything

}  // namespace braid::broker
