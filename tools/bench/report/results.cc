#include "tools/bench/report/results.h"

#include <algorithm>

namespace braid::bench {

double Cell::median() const {
  std::vector<double> sorted = samples;
  std::ranges::sort(sorted);
  return (sorted[(sorted.size() - 1) / 2] + sorted[sorted.size() / 2]) / 2;
}

double Cell::minimum() const { return std::ranges::min(samples); }
double Cell::maximum() const { return std::ranges::max(samples); }

}  // namespace braid::bench
