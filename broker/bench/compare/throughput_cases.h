#pragma once

#include "broker/bench/compare/trial.h"

namespace braid::bench {

// The cases that run at every partition count. report/metrics.cc says what they measure.

/// Sets the topic's durability, and runs a shorter round of the workload without measuring it.
Outcome<> rehearse(Trial& trial, const Workload& workload);
/// Brings the data set into the page cache.
Outcome<> prepare_warm(Trial& trial);

Outcome<Samples> measure_creation(Trial& trial);
Outcome<Samples> measure_durable_writes(Trial& trial);
Outcome<Samples> measure_bulk_writes(Trial& trial);
Outcome<Samples> measure_tail(Trial& trial);
Outcome<Samples> measure_custom(Trial& trial);
/// Replaces the data set, because only the first read shows whether writing it filled the page cache.
Outcome<Samples> measure_lagging(Trial& trial);
Outcome<Samples> measure_warm(Trial& trial);
Outcome<Samples> measure_cold_one(Trial& trial);
Outcome<Samples> measure_cold_all(Trial& trial);
Outcome<Samples> measure_restart(Trial& trial);

}  // namespace braid::bench
