#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/report/metrics.h"
#include "tools/bench/report/results.h"

namespace braid::bench {

inline constexpr std::string_view kTieRule =
    "A factor is the ratio of two brokers' medians, each rounded to two digits. A broker wins only if it leads by 10 % "
    "in every round. Rounds in which the machine's speed changed are left out if at least two others remain. If fewer "
    "remain, or fewer than three rounds were run, a speed must lead by 50 % and a count by 25 %. On a busy machine, a "
    "count must lead by 100 %. Sizes are compared by their effect on the total disk usage. A result that is marked as "
    "unreliable has no winner.";
inline constexpr std::string_view kTie = "tie";

/// Two columns to compare.
struct Pairing {
  std::size_t ours;
  std::size_t rival;
};
inline constexpr Pairing kDesigns{kSharedLogColumn, kPartitionColumn};  // the same code
inline constexpr Pairing kLayouts{kHybridColumn, kPartitionColumn};
inline constexpr Pairing kImplementations{kPartitionColumn, kKafkaColumn};  // the same layout

/// How the columns of a pairing compare in one row.
struct Verdict {
  std::string_view winner;            // a column name, "tie", or empty if a cell is missing or marked
  std::optional<double> factor = {};  // of the medians, at least 1; none against 0, and for a part of the disk usage
  std::optional<double> shown_factor = {};  // the same of the medians as the tables round them
  std::string_view mark = {};
  std::optional<double> disk_share = {};  // for sizes: the part of the larger disk usage that the smaller one saves

  /// For example "shared log 3.2×" or "hybrid, 40 % less disk".
  std::string text() const;
};

Verdict judge(const Metric& metric, const Cells& cells, Pairing pairing);

/// How the layouts compare in one row. Kafka is not ranked.
struct Ranking {
  std::vector<std::size_t> winners = {};  // the columns that no other one beats; none if a layout has no verdict
  Verdict verdict = {};  // its winner is "tie" if there are several; its factor is against the best of the others

  /// For example "hybrid" or "shared log and hybrid tie".
  std::string winners_text() const;
  /// The same with the factor.
  std::string text() const;
};

/// Ranks the layouts that were run. There are no winners unless at least two were, and all have unmarked results.
Ranking rank_layouts(const Metric& metric, const Cells& cells);

/// Says who wins where, for example "hybrid wins by 2.0× to 9.1× at 16 and 128 partitions; tie at 1 partition".
std::string summarise(const Metric& metric, const Series& series, Pairing pairing);

/// Formats a number with thousands separators, or with three significant digits if it is below 100.
std::string number_text(double value);
/// The same with two significant digits.
std::string rounded_text(double value);
/// "1 partition", "1,024 partitions".
std::string partitions_text(std::int32_t count);
/// "1, 48 and 1,024 partitions". There must be a count.
std::string counts_text(const std::vector<std::int32_t>& counts);
/// "2.0×" or "2.0× to 9.1×"; empty without factors.
std::string factors_text(const std::vector<double>& factors);
/// "40 %" for 0.4.
std::string percent_text(double share);
/// "a, b and c".
std::string list_text(const std::vector<std::string>& parts);

}  // namespace braid::bench
