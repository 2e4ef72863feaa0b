#pragma once

#include <chrono>

namespace braid::broker {

/// After a request has been parked for this long, the broker checks whether its client has hung up. The delay lets
/// acks=0 writes behind a short request take effect although their client has already left.
inline constexpr std::chrono::seconds kParkedHangupCheckAfter{3};

/// Attempts to find a free port that all addresses of a host name have in common.
inline constexpr int kFreePortAttemptsMax = 10;

}  // namespace braid::broker
