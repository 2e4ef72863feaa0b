#pragma once

#include <span>
#include <string_view>

namespace braid::bench {

/// One quantity that `braid compare` measures. Its id is a stable key in results.json.
struct Metric {  // NOLINT(clang-analyzer-optin.performance.Padding): in the reading order of one small table
  enum class Kind { kResult, kCause };
  enum class Better { kHigher, kLower };

  std::string_view id;
  std::string_view case_name;  // the case that measures it
  Kind kind;
  std::string_view title;
  std::string_view unit;
  Better better;
  std::string_view explanation;
};

/// All metrics, in the order of the report.
std::span<const Metric> all_metrics();

}  // namespace braid::bench
