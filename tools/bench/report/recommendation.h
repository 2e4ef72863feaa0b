#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/report/answer.h"
#include "tools/bench/report/results.h"

namespace braid::bench {

/// The layout whose largest loss in the answer is the smallest. It rests only on rows that have a verdict.
struct Recommendation {
  struct Statement {
    std::string_view topic;  // choice, loss, limits, disk or load
    std::string text;
  };
  struct Setting {
    std::string setting;
    std::string reason;
  };

  std::optional<std::size_t> column = {};
  std::string_view layout = {};            // its file format, "either", or empty
  std::vector<Statement> statements = {};  // the first is the choice
  std::vector<Setting> settings = {};
  bool is_busy = false;  // other programs disturbed the speeds, so the choice rests on counts
};

Recommendation recommend(const Results& results, const Answer& answer);

}  // namespace braid::bench
