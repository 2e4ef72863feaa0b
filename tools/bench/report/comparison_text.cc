#include <fmt/core.h>

#include <algorithm>
#include <sstream>

#include "protocol/base/printable.h"
#include "tools/bench/report/comparison_output.h"
#include "tools/bench/report/recommendation.h"
#include "tools/bench/report/site_output.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

/// Indents a paragraph, and breaks it between words.
std::string paragraph_text(const std::string& paragraph) {
  constexpr std::size_t kLineBytesMax = 116;
  std::string text;
  std::string line = " ";
  std::istringstream words(protocol::printable(paragraph));
  for (std::string word; words >> word; line.append(" ").append(word)) {
    if (line.size() + word.size() < kLineBytesMax) continue;
    text.append(line).append("\n");
    line = "   ";
  }
  return text + line + "\n";
}

std::string recommendation_text(const Results& results) {
  const Recommendation recommendation = recommend(results);
  std::string text = "Recommendation\n";
  for (const auto& [topic, sentence] : recommendation.statements)
    text += topic == "choice" ? paragraph_text(sentence) + "\n" : paragraph_text("- " + sentence);
  for (const auto& [setting, reason] : recommendation.settings)
    text += paragraph_text(fmt::format("- Set {} {}.", setting, reason));
  return text;
}

std::string traffic_text(const TrafficSummary& traffic) {
  constexpr std::size_t kTopicsMax = 20;
  std::string text = fmt::format("Sampled traffic: {} batches of {} topics\n{:>12}{:>12}{:>14}{:>16}   topic\n",
                                 traffic.sampled_batches, traffic.topics.size(), "partitions", "% of bytes",
                                 "bytes/batch", "records/batch");
  for (std::size_t i = 0; i < std::min(traffic.topics.size(), kTopicsMax); ++i) {
    const TopicSummary& topic = traffic.topics[i];
    text += fmt::format("{:>12}{:>12.1f}{:>14}{:>16}   {}\n", topic.partitions, 100 * topic.traffic_share,
                        number_text(topic.batch_bytes), number_text(topic.records_per_batch),
                        protocol::printable(topic.name));
  }
  if (!traffic.views.empty())
    text += fmt::format("Views that were left out, because they store nothing: {}\n", traffic.views.size());
  return text + "\n";
}

std::string cells_text(const Cells& cells, std::size_t columns) {
  std::string text;
  for (std::size_t column = 0; column < columns; ++column) {
    const Cell& cell = cells[column];
    const std::string missing = cell.error.empty() ? "-" : "no result";
    text += fmt::format("{:>12}", cell.measured() ? number_text(cell.median()) : missing);
  }
  return text;
}

/// A result, with its causes below each row.
std::string table_text(const Results& results, const Metric& metric) {
  const std::size_t columns = columns_of(results, metric);
  const auto line = [&](const std::string& label, const std::string& values, std::string_view layouts,
                        std::string_view implementations) {
    const std::string text =
        fmt::format("{:<56}{}   {:<27}{}", label, values, layouts, columns > kKafkaColumn ? implementations : "");
    return text.substr(0, text.find_last_not_of(' ') + 1) + "\n";
  };
  std::string names;
  for (std::size_t column = 0; column < columns; ++column) names += fmt::format("{:>12}", kColumnNames[column]);
  std::string text = fmt::format("{} ({}, {} is better)\n", metric.title, metric.unit,
                                 metric.better == Metric::Better::kHigher ? "higher" : "lower");
  text += line("", names, "layout", "implementation");
  for (const auto& [partitions, cells] : results.series.at(metric.id)) {
    text += line("  " + partitions_text(partitions), cells_text(cells, columns), judge(metric, cells, kLayouts).text(),
                 judge(metric, cells, kImplementations).text());
    for (const std::string_view id : metric.causes) {
      if (!results.series.contains(id) || !results.series.at(id).contains(partitions)) continue;
      const Metric& cause = metric_of(id);
      const Cells& values = results.series.at(id).at(partitions);
      const auto verdict = [&](Pairing pairing) {
        return scale_of(cause) == Scale::kCount ? judge(cause, values, pairing).text() : "";
      };
      text += line(fmt::format("    {} ({})", cause.title, cause.unit), cells_text(values, columns), verdict(kLayouts),
                   verdict(kImplementations));
    }
  }
  return text + "\n";
}

std::string summaries_text(const Results& results, Pairing pairing, std::string_view meaning) {
  std::string lines;
  std::set<const Metric*> shown_counts;  // results may share their main count
  for (const Metric& metric : all_metrics()) {
    if (metric.kind != Metric::Kind::kResult || !results.series.contains(metric.id)) continue;
    const std::string summary = summarise(metric, results.series.at(metric.id), pairing);
    lines += fmt::format("  {:<38}{}\n", metric.title, summary);
    const Metric* const count = main_count_of(metric);
    if (count == nullptr || !results.series.contains(count->id) || summary.find(kBusyMachine) == std::string::npos)
      continue;
    const Series& counted = results.series.at(count->id);
    if (counted.begin()->second[pairing.rival].measured() &&
        shown_counts.insert(count).second)  // Kafka's fsyncs are not counted
      lines += fmt::format("    {:<36}{}\n", count->title, summarise(*count, counted, pairing));
  }
  return fmt::format("Verdict: {} against {} ({})\n{}\n", kColumnNames[pairing.ours], kColumnNames[pairing.rival],
                     meaning, lines);
}

}  // namespace

std::string comparison_text(const Results& results) {
  std::string text;
  if (results.traffic) text += traffic_text(*results.traffic);
  text += summaries_text(results, kLayouts, "what the layout gives");
  if (results.brokers.size() > kKafkaColumn)
    text += summaries_text(results, kImplementations, "what the implementation gives");
  for (const Metric& metric : all_metrics())
    if (metric.kind == Metric::Kind::kResult && results.series.contains(metric.id)) text += table_text(results, metric);
  for (const SiteTurn& turn : results.sites)
    text += fmt::format("Site: {}, {}, round {}\n{}\n", kColumnNames[turn.column], partitions_text(turn.partitions),
                        turn.round + 1, site_text(turn.result));
  text += fmt::format("Values are medians. {}\n{}\n", kTieRule, protocol::printable(results.loopback.text()));
  for (const ProbedRound& round : results.rounds)
    if (!round.change.empty())
      text += fmt::format("Marked round: {}, {}, round {}: {}\n", partitions_text(round.partitions), round.case_name,
                          round.index + 1, round.change);
  for (const std::string& mark : results.marks) text += fmt::format("No winner: {}\n", mark);
  for (const std::string& failure : results.failures)
    text += fmt::format("No result: {}\n", protocol::printable(failure));
  for (const std::string& warning : results.warnings) text += paragraph_text("Warning: " + warning);
  return text + "\n" + recommendation_text(results);
}

}  // namespace braid::bench
