#include "broker/bench/report/verdict.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

namespace braid::bench {
namespace {

constexpr std::string_view kTie = "tie";

std::string factor_text(double factor) {
  return factor < 100 ? fmt::format("{:.1f}×", factor) : number_text(factor) + "×";
}

std::string margin_text(const std::vector<double>& factors) {
  if (factors.empty()) return "";
  const std::string least = factor_text(std::ranges::min(factors));
  const std::string most = factor_text(std::ranges::max(factors));
  return least == most ? " by " + least : fmt::format(" by {} to {}", least, most);
}

std::string counts_text(const std::vector<std::int32_t>& counts) {
  std::string text;
  for (std::size_t i = 0; i + 1 < counts.size(); ++i)
    text.append(number_text(counts[i])).append(i + 2 < counts.size() ? ", " : " and ");
  return text + partitions_text(counts.back());
}

}  // namespace

std::string Verdict::text() const {
  if (winner.empty()) return "-";
  return winner == kTie || !factor ? std::string(winner) : fmt::format("{} {}", winner, factor_text(*factor));
}

Verdict judge(const Metric& metric, const Cells& cells, std::size_t rival) {
  const Cell& ours = cells[kCommitLogColumn];
  const Cell& theirs = cells[rival];
  if (!ours.measured() || !theirs.measured()) return {};
  const bool ours_is_higher = ours.median() > theirs.median();
  const Cell& high = ours_is_higher ? ours : theirs;
  const Cell& low = ours_is_higher ? theirs : ours;
  Verdict verdict{.winner = kTie};
  if (low.median() > 0) verdict.factor = high.median() / low.median();

  const double margin = std::min(ours.samples.size(), theirs.samples.size()) >= 3 ? 1.1 : 1.5;  // see kTieRule
  if (high.minimum() > low.maximum() && high.median() > low.median() * margin)
    verdict.winner =
        kColumnNames[ours_is_higher == (metric.better == Metric::Better::kHigher) ? kCommitLogColumn : rival];
  return verdict;
}

std::string summarise(const Metric& metric, const Series& series, std::size_t rival) {
  std::string text;
  for (const std::string_view winner :
       {kColumnNames[rival], kColumnNames[kCommitLogColumn], kTie, std::string_view()}) {
    std::vector<std::int32_t> counts;
    std::vector<double> factors;
    for (const auto& [partitions, cells] : series) {
      const Verdict verdict = judge(metric, cells, rival);
      if (verdict.winner != winner) continue;
      counts.push_back(partitions);
      if (verdict.factor) factors.push_back(*verdict.factor);
    }
    if (counts.empty()) continue;
    text.append(text.empty() ? "" : "; ").append(winner.empty() ? "not measured" : winner);
    if (!winner.empty() && winner != kTie) text.append(" wins").append(margin_text(factors));
    text.append(" at ").append(counts_text(counts));
  }
  return text;
}

std::string number_text(double value) {
  if (value < 100) return fmt::format("{:.3g}", value);
  std::string text = fmt::format("{:.0f}", value);
  for (std::size_t end = text.size(); end > 3; end -= 3) text.insert(end - 3, 1, ',');
  return text;
}

std::string partitions_text(std::int32_t count) {
  return number_text(count) + (count == 1 ? " partition" : " partitions");
}

}  // namespace braid::bench
