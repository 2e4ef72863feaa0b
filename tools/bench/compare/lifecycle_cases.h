#pragma once

#include "tools/bench/compare/trial.h"

namespace braid::bench {

// The cases about disk space and cleaning. report/metrics.cc says what they measure.

/// Needs an empty broker.
Outcome<Samples> measure_retention(Trial& trial);
/// Writes the data set and waits until it is stored in segments.
Outcome<> prepare_relocated(Trial& trial);
Outcome<Samples> measure_relocated(Trial& trial);
/// Leaves the broker stopped, because segment indexes are complete and trimmed only after a clean shutdown.
Outcome<Samples> measure_indexes(Trial& trial);

}  // namespace braid::bench
