#include "broker/runtime/service_state.h"

#include <systemd/sd-daemon.h>

#include <system_error>

#include "broker/logging/log.h"

namespace braid::broker {

void report_service_state(ServiceState state) {
  const int result = ::sd_notify(0, state == ServiceState::kReady ? "READY=1" : "STOPPING=1");
  if (result < 0)
    log(LogLevel::kWarning, "broker", "cannot notify systemd: " + std::generic_category().message(-result));
}

}  // namespace braid::broker
