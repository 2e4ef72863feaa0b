#pragma once

#include <array>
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
  std::array<std::string_view, 5> causes = {};  // of a result: ids of its case, the main cause first
};

/// All metrics, in the order of the report.
std::span<const Metric> all_metrics();
/// The id must exist.
const Metric& metric_of(std::string_view id);

}  // namespace braid::bench
