#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "tools/bench/compare/trial.h"

namespace braid::bench {

/// Whether the mean of the last five rates is at most 5 % above that of the five before them.
bool has_stopped_rising(std::span<const double> rates);

/// Repeats `turn`, which returns one rate for each of its workloads, until none of them rises any more or `seconds_max`
/// have passed. Adds the outcome to the trial's warm-ups.
Outcome<> repeat_until_steady(Trial& trial, const std::string& load, double seconds_max,
                              const std::function<Outcome<std::vector<double>>(const Quota&)>& turn);

/// Exercises the produce and fetch paths on temporary topics until the JVM has compiled them.
Outcome<> warm_up_jvm(Trial& trial);

}  // namespace braid::bench
