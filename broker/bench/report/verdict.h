#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "broker/bench/report/metrics.h"
#include "broker/bench/report/results.h"

namespace braid::bench {

inline constexpr std::string_view kTieRule =
    "A difference is a tie if the ranges overlap or the medians are within 10 % (within 50 % with fewer than three "
    "rounds).";

/// How the commitlog layout compares with one rival.
struct Verdict {
  std::string_view winner;            // a column name, "tie", or empty if a cell was not measured
  std::optional<double> factor = {};  // the larger median divided by the smaller, unless that is 0

  /// For example "commitlog 3.2×".
  std::string text() const;
};

Verdict judge(const Metric& metric, const Cells& cells, std::size_t rival);

/// Says who wins where, for example "commitlog wins by 2.0× to 9.1× at 16 and 128 partitions; tie at 1 partition".
std::string summarise(const Metric& metric, const Series& series, std::size_t rival);

/// Formats a number with thousands separators, or with three significant digits if it is below 100.
std::string number_text(double value);
/// "1 partition", "1,024 partitions".
std::string partitions_text(std::int32_t count);

}  // namespace braid::bench
