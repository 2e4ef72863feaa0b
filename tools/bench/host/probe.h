#pragma once

#include <string>

#include "tools/bench/host/client_names.h"

namespace braid::bench {

/// The speed of the machine without a broker, in MiB/s. Each figure is the median of a few short measurements.
struct Probe {
  double disk = 0;      // small overwrites, each followed by an fsync
  double memory = 0;    // faulting in and zeroing pages
  double loopback = 0;  // one TCP connection
};

/// Takes some tens of milliseconds, and writes about 1 MiB to a temporary file in `directory`.
Outcome<Probe> probe_machine(const std::string& directory);

}  // namespace braid::bench
