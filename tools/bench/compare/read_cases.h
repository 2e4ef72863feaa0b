#pragma once

#include "tools/bench/compare/trial.h"

namespace braid::bench {

// The cases that read one shared log. report/metrics.cc says what they measure.

/// Writes the log, unless an earlier case has.
Outcome<> use_shared_log(Trial& trial);
/// Brings the log into the page cache.
Outcome<> prepare_warm(Trial& trial);

Outcome<Samples> measure_warm(Trial& trial);
Outcome<Samples> measure_cold_one(Trial& trial);
Outcome<Samples> measure_cold_all(Trial& trial);

}  // namespace braid::bench
