#pragma once

#include "tools/bench/compare/trial.h"

namespace braid::bench {

// The cases that write to one shared topic. report/metrics.cc says what they measure.

/// Sets the topic's durability, and runs a shorter round of the workload without measuring it.
Outcome<> rehearse(Trial& trial, const Workload& workload);

Outcome<> prepare_default_writes(Trial& trial);
Outcome<> prepare_bulk_writes(Trial& trial);

Outcome<Samples> measure_creation(Trial& trial);
Outcome<Samples> measure_durable_writes(Trial& trial);
Outcome<Samples> measure_default_writes(Trial& trial);
Outcome<Samples> measure_bulk_writes(Trial& trial);
Outcome<Samples> measure_tail(Trial& trial);
Outcome<Samples> measure_custom(Trial& trial);
Outcome<Samples> measure_restart(Trial& trial);

}  // namespace braid::bench
