#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/report/results.h"

namespace braid::bench {

/// What follows from the results. It rests only on comparisons that have a verdict, so never on a marked cell.
struct Recommendation {
  struct Statement {
    // choice, loss, crossover, commitlog, partition, cost, disk, load, implementation, defaults or limits
    std::string_view topic;
    std::string text;
  };
  struct Setting {
    std::string setting;
    std::string reason;
  };

  std::string_view layout = {};            // "commitlog", "partition", "either", or empty
  std::vector<Statement> statements = {};  // the first is the choice: one sentence with at most three numbers
  std::vector<Setting> settings = {};
  bool is_busy = false;  // other programs disturbed the speeds, so `layout` rests on counts
};

Recommendation recommend(const Results& results);

}  // namespace braid::bench
