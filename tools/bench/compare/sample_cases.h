#pragma once

#include "tools/bench/compare/trial.h"

namespace braid::bench {

// The cases of --like, which replay CompareOptions::sample. report/metrics.cc says what they measure.

/// Creates one topic for each of the sample. Without `durable`, they have the broker's default durability.
Outcome<std::vector<Topic>> create_sample_topics(Trial& trial, std::optional<bool> durable);
/// Creates the topics if necessary, sets their durability, and runs a shorter round without measuring it.
Outcome<> rehearse_sample(Trial& trial, bool durable);
Outcome<> prepare_sample_read(Trial& trial);

Outcome<Samples> measure_sample_durable(Trial& trial);
Outcome<Samples> measure_sample_async(Trial& trial);
Outcome<Samples> measure_sample_read(Trial& trial);
/// These two need an empty broker. The second leaves it stopped.
Outcome<Samples> measure_sample_retention(Trial& trial);
Outcome<Samples> measure_sample_disk(Trial& trial);

}  // namespace braid::bench
