#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/report/results.h"

namespace braid::bench {

/// What follows from the results. It rests only on comparisons that have a verdict, so never on a marked cell.
struct Recommendation {
  struct Statement {
    std::string_view topic;  // choice, crossover, commitlog, partition, cost, disk, load, implementation or limits
    std::string text;
  };
  struct Setting {
    std::string setting;
    std::string reason;
  };

  std::string_view layout = {};            // "commitlog", "partition", "either", or empty if no speed has a verdict
  std::vector<Statement> statements = {};  // the first is always the choice
  std::vector<Setting> settings = {};
};

Recommendation recommend(const Results& results);

}  // namespace braid::bench
