#include "tools/bench/report/verdict.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

namespace braid::bench {
namespace {

std::string factor_text(double factor) {
  return factor < 100 ? fmt::format("{:.1f}×", factor) : number_text(factor) + "×";
}

double two_digits(double value) {
  if (value <= 0 || !std::isfinite(value)) return value;
  const double step = std::pow(10.0, std::floor(std::log10(value)) - 1);
  return std::round(value / step) * step;
}

/// At least 1. None against 0.
std::optional<double> factor_between(double one, double other) {
  const double factor = std::min(one, other) > 0 ? std::max(one, other) / std::min(one, other) : 0;
  return factor > 0 && std::isfinite(factor) ? std::optional(factor) : std::nullopt;
}

/// The title of a column, given its id. Any other text is returned unchanged.
std::string_view outcome_title(std::string_view outcome) {
  for (std::size_t column = 0; column < kColumnNames.size(); ++column)
    if (kColumnNames[column] == outcome) return kColumnTitles[column];
  return outcome;
}

/// The ratios between the two cells in each round, sorted. `offset` is added to both values.
std::vector<double> round_ratios(const Cell& ours, const Cell& theirs, double offset, bool with_marked) {
  std::vector<double> ratios;
  for (std::size_t round = 0; round < std::min(ours.samples.size(), theirs.samples.size()); ++round) {
    if (!with_marked && (ours.marked_rounds.contains(round) || theirs.marked_rounds.contains(round))) continue;
    const double dividend = ours.samples[round] + offset;
    const double divisor = theirs.samples[round] + offset;
    if (divisor > 0)
      ratios.push_back(dividend / divisor);
    else
      ratios.push_back(dividend > 0 ? std::numeric_limits<double>::infinity() : 1);
  }
  std::ranges::sort(ratios);
  return ratios;
}

}  // namespace

std::string Verdict::text() const {
  if (winner.empty()) return mark.empty() ? "-" : std::string(mark);
  if (winner == kTie || !shown_factor) return std::string(outcome_title(winner));
  if (disk_share) return fmt::format("{}, {} less disk", outcome_title(winner), percent_text(*disk_share));
  return fmt::format("{} {}", outcome_title(winner), factor_text(*shown_factor));
}

Verdict judge(const Metric& metric, const Cells& cells, Pairing pairing) {
  const Cell& ours = cells[pairing.ours];
  const Cell& theirs = cells[pairing.rival];
  if (!ours.measured() || !theirs.measured()) return {};
  if (!ours.mark.empty() || !theirs.mark.empty())
    return {.winner = {}, .mark = ours.mark.empty() ? theirs.mark : ours.mark};
  const Scale scale = scale_of(metric);
  const bool is_size = scale != Scale::kTimed && scale != Scale::kCount;
  const double offset = scale == Scale::kPercentOfData ? 100 : 0;
  const std::vector<double> all = round_ratios(ours, theirs, offset, true);
  const std::vector<double> unmarked = round_ratios(ours, theirs, offset, false);
  const std::vector<double>& ratios = unmarked.size() >= 2 ? unmarked : all;

  Verdict verdict{.winner = kTie};
  if (scale != Scale::kPartOfDisk) {
    verdict.factor = factor_between(ours.median() + offset, theirs.median() + offset);
    verdict.shown_factor = factor_between(two_digits(ours.median()) + offset, two_digits(theirs.median()) + offset);
  }
  if (verdict.factor && is_size) verdict.disk_share = 1 - 1 / *verdict.factor;

  const bool knows_noise = is_size || (all.size() >= 3 && unmarked.size() >= 2);
  const double unknown_noise_margin = scale == Scale::kCount ? 1.25 : 1.5;
  double margin = knows_noise ? 1.1 : unknown_noise_margin;  // see kTieRule
  if (scale == Scale::kCount && (ours.was_busy || theirs.was_busy)) margin = 2;
  // The medians include the rounds that were left out, and the winner must agree with them too.
  const double our_median = ours.median() + offset;
  const double their_median = theirs.median() + offset;
  const bool ours_is_higher = ratios.front() > margin && our_median > their_median;
  if (ours_is_higher || (ratios.back() < 1 / margin && our_median < their_median))
    verdict.winner =
        kColumnNames[ours_is_higher == (metric.better == Metric::Better::kHigher) ? pairing.ours : pairing.rival];
  return verdict;
}

std::string Ranking::winners_text() const {
  if (winners.size() == kDesignOptions.size()) return "all three tie";
  std::vector<std::string> titles;
  titles.reserve(winners.size());
  for (const std::size_t column : winners) titles.emplace_back(kColumnTitles[column]);
  return list_text(titles) + (winners.size() > 1 ? " tie" : "");
}

std::string Ranking::text() const {
  if (winners.size() < 2) return verdict.text();
  if (verdict.disk_share) return fmt::format("{}, {} less disk", winners_text(), percent_text(*verdict.disk_share));
  return verdict.shown_factor ? fmt::format("{}, {}", winners_text(), factor_text(*verdict.shown_factor))
                              : winners_text();
}

Ranking rank_layouts(const Metric& metric, const Cells& cells) {
  std::vector<std::size_t> layouts;
  for (const std::size_t column : kShownColumns)
    if (column != kKafkaColumn && cells[column].was_attempted()) layouts.push_back(column);
  for (const std::size_t column : layouts)
    if (!cells[column].measured() || !cells[column].mark.empty())
      return {.verdict = {.winner = {}, .mark = cells[column].mark}};
  if (layouts.size() < 2) return {};

  Ranking ranking;
  std::vector<std::size_t> losers;
  for (const std::size_t column : layouts) {
    const auto wins = [&](std::size_t rival) {
      return judge(metric, cells, {column, rival}).winner == kColumnNames[rival];
    };
    (std::ranges::any_of(layouts, wins) ? losers : ranking.winners).push_back(column);
  }
  // A winner of a pairing has the better median, so the best median is always among the winners.
  const auto quality = [&](std::size_t column) {
    return metric.better == Metric::Better::kHigher ? cells[column].median() : -cells[column].median();
  };
  const std::size_t best = std::ranges::max(ranking.winners, {}, quality);
  if (!losers.empty()) {
    const std::size_t best_loser = std::ranges::max(losers, {}, quality);
    // One lucky round must not put a layout among the winners whose median is worse than a loser's.
    std::erase_if(ranking.winners, [&](std::size_t column) { return quality(column) < quality(best_loser); });
    ranking.verdict = judge(metric, cells, {best, best_loser});
  }
  ranking.verdict.winner = ranking.winners.size() > 1 ? kTie : kColumnNames[best];
  return ranking;
}

std::string summarise(const Metric& metric, const Series& series, Pairing pairing) {
  constexpr std::string_view kNotMeasured = "not measured";
  std::string text;
  for (const std::string_view outcome : {kColumnNames[pairing.rival], kColumnNames[pairing.ours], kTie, kTooSmall,
                                         kBusyMachine, kColdJvm, kWrongSource, kOtherIo, kNotMeasured}) {
    std::vector<std::int32_t> counts;
    std::vector<double> factors;
    std::vector<std::string> shares;
    for (const auto& [partitions, cells] : series) {
      const Verdict verdict = judge(metric, cells, pairing);
      const std::string_view no_winner = verdict.mark.empty() ? kNotMeasured : verdict.mark;
      if ((verdict.winner.empty() ? no_winner : verdict.winner) != outcome) continue;
      counts.push_back(partitions);
      if (verdict.shown_factor) factors.push_back(*verdict.shown_factor);
      if (verdict.disk_share) shares.push_back(percent_text(*verdict.disk_share));
    }
    if (counts.empty()) continue;
    text.append(text.empty() ? "" : "; ").append(outcome_title(outcome));
    const bool is_win = std::ranges::count(kColumnNames, outcome) > 0;
    if (is_win && !shares.empty())
      text += fmt::format(" needs {} less disk", list_text(shares));
    else if (is_win)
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

std::string percent_text(double share) { return fmt::format("{:.0f} %", 100 * share); }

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

std::string rounded_text(double value) { return number_text(two_digits(value)); }

std::string partitions_text(std::int32_t count) {
  return number_text(count) + (count == 1 ? " partition" : " partitions");
}

}  // namespace braid::bench
