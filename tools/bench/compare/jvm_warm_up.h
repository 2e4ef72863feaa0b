#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "tools/bench/client/admin.h"
#include "tools/bench/report/results.h"

/// How every benchmark warms up Apache Kafka.
namespace braid::bench {

/// Whether the mean of the last five rates is at most 5 % above that of the five before them.
bool has_stopped_rising(std::span<const double> rates);

/// Repeats `turn`, which gets its duration in seconds and returns one rate for each of its workloads, until none of
/// them rises any more or `seconds_max` have passed.
Outcome<WarmUp> repeat_until_steady(const std::string& load, double seconds_max,
                                    const std::function<Outcome<std::vector<double>>(double)>& turn);

/// Exercises the produce and fetch paths on temporary topics until the JVM has compiled them. Kafka removes the files
/// of those topics shortly after the call.
Outcome<WarmUp> warm_up_jvm(Admin& admin, std::int16_t replication_factor, double seconds_max,
                            const Deadline& deadline);

}  // namespace braid::bench
