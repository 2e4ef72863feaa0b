#pragma once

#include "broker/client/address.h"
#include "broker/client/deadline.h"
#include "broker/client/host_clock.h"
#include "broker/client/outcome.h"

namespace braid::bench {

// The names of broker/client that all parts of the benchmarks use.
using client::Address;
using client::connect_to;
using client::Deadline;
using client::Failure;
using client::interrupt_signal;
using client::kNever;
using client::kWaitSliceSeconds;
using client::Outcome;
using client::seconds_now;
using client::system_failure;
using client::wait_for_events;
using client::wall_time_ms;
using client::wall_time_text;

}  // namespace braid::bench
