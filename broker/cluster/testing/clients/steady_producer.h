#pragma once

#include <chrono>
#include <string>

#include "broker/cluster/testing/clients/client_context.h"
#include "broker/cluster/testing/machines/simulated_process.h"

namespace braid::broker {

/// An application that writes to every partition of the topic about once per interval, with an idempotent producer. It
/// runs until its process is killed.
[[noreturn]] void run_steady_producer(SimulatedProcess& process, const ClientContext& context, const std::string& topic,
                                      std::chrono::milliseconds interval);

}  // namespace braid::broker
