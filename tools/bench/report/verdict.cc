#include "tools/bench/report/verdict.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

namespace braid::bench {
namespace {

std::string factor_text(double factor) {
  return factor < 100 ? fmt::format("{:.1f}×", factor) : number_text(factor) + "×";
}

/// These cases count bytes that do not depend on timing, so their single round has no noise.
bool is_exact(const Metric& metric) { return metric.case_name == "index" || metric.case_name == "like-disk"; }

}  // namespace

std::string Verdict::text() const {
  if (winner.empty()) return mark.empty() ? "-" : std::string(mark);
  return winner == kTie || !factor ? std::string(winner) : fmt::format("{} {}", winner, factor_text(*factor));
}

Verdict judge(const Metric& metric, const Cells& cells, Pairing pairing) {
  const Cell& ours = cells[pairing.ours];
  const Cell& theirs = cells[pairing.rival];
  if (!ours.measured() || !theirs.measured()) return {};
  if (!ours.mark.empty() || !theirs.mark.empty())
    return {.winner = {}, .mark = ours.mark.empty() ? theirs.mark : ours.mark};
  const bool ours_is_higher = ours.median() > theirs.median();
  const Cell& high = ours_is_higher ? ours : theirs;
  const Cell& low = ours_is_higher ? theirs : ours;
  Verdict verdict{.winner = kTie};
  if (low.median() > 0) verdict.factor = high.median() / low.median();

  const bool knows_noise = is_exact(metric) || std::min(ours.samples.size(), theirs.samples.size()) >= 3;
  const double margin = knows_noise ? 1.1 : 1.5;  // see kTieRule
  if (high.minimum() > low.maximum() && high.median() > low.median() * margin)
    verdict.winner =
        kColumnNames[ours_is_higher == (metric.better == Metric::Better::kHigher) ? pairing.ours : pairing.rival];
  return verdict;
}

std::string summarise(const Metric& metric, const Series& series, Pairing pairing) {
  constexpr std::string_view kNotMeasured = "not measured";
  std::string text;
  for (const std::string_view outcome : {kColumnNames[pairing.rival], kColumnNames[pairing.ours], kTie, kTooSmall,
                                         kBusyMachine, kColdJvm, kNotMeasured}) {
    std::vector<std::int32_t> counts;
    std::vector<double> factors;
    for (const auto& [partitions, cells] : series) {
      const Verdict verdict = judge(metric, cells, pairing);
      const std::string_view no_winner = verdict.mark.empty() ? kNotMeasured : verdict.mark;
      if ((verdict.winner.empty() ? no_winner : verdict.winner) != outcome) continue;
      counts.push_back(partitions);
      if (verdict.factor) factors.push_back(*verdict.factor);
    }
    if (counts.empty()) continue;
    text.append(text.empty() ? "" : "; ").append(outcome);
    if (std::ranges::count(kColumnNames, outcome) > 0)
      text.append(factors.empty() ? " wins" : " wins by ").append(factors_text(factors));
    text.append(" at ").append(counts_text(counts));
  }
  return text;
}

std::string factors_text(const std::vector<double>& factors) {
  if (factors.empty()) return "";
  const std::string least = factor_text(std::ranges::min(factors));
  const std::string most = factor_text(std::ranges::max(factors));
  return least == most ? least : fmt::format("{} to {}", least, most);
}

std::string list_text(const std::vector<std::string>& parts) {
  std::string text;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i > 0) text += i + 1 < parts.size() ? ", " : " and ";
    text += parts[i];
  }
  return text;
}

std::string counts_text(const std::vector<std::int32_t>& counts) {
  std::vector<std::string> parts;
  parts.reserve(counts.size());
  for (const std::int32_t count : counts) parts.push_back(number_text(count));
  parts.back() = partitions_text(counts.back());
  return list_text(parts);
}

std::string number_text(double value) {
  if (value > 0 && value < 0.001) return fmt::format("{:.4f}", value);  // without an exponent
  if (value < 100) return fmt::format("{:.3g}", value);
  std::string text = fmt::format("{:.0f}", value);
  for (std::size_t end = text.size(); end > 3; end -= 3) text.insert(end - 3, 1, ',');
  return text;
}

std::string partitions_text(std::int32_t count) {
  return number_text(count) + (count == 1 ? " partition" : " partitions");
}

}  // namespace braid::bench
