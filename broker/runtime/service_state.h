#pragma once

#include <cstdint>

namespace braid::broker {

enum class ServiceState : std::uint8_t { kReady, kStopping };

/// Reports the state to systemd for a unit of Type=notify, and logs a warning if that fails. Does nothing when the
/// process was not started by systemd. Any thread.
void report_service_state(ServiceState state);

}  // namespace braid::broker
