#pragma once

#include "tools/bench/compare/options.h"
#include "tools/bench/report/results.h"
#include "tools/bench/workload/benchmark.h"

namespace braid::bench {

/// Runs the comparison, and rewrites report.html and results.json in `options.out` after each case. A failed
/// measurement is part of the results; the call itself fails only on bad input, Ctrl-C, or an unwritable report. In
/// every case it leaves no broker running and no data behind.
Outcome<Results> run_comparison(CompareOptions options, const Notify& notify);

}  // namespace braid::bench
