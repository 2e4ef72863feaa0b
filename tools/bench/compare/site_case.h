#pragma once

#include "tools/bench/compare/trial.h"

namespace braid::bench {

/// Runs the site on an empty broker with its default durability, and leaves the details in Trial::site.
Outcome<Samples> measure_site(Trial& trial);
/// An estimate from above of how long the producers write.
double site_seconds(const CompareOptions& options);

}  // namespace braid::bench
