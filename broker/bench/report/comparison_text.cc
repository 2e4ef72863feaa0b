#include <fmt/core.h>

#include "broker/bench/report/comparison_output.h"
#include "broker/bench/report/verdict.h"
#include "protocol/base/printable.h"

namespace braid::bench {
namespace {

std::string cell_text(const Cell& cell) {
  if (cell.measured()) return number_text(cell.median());
  return cell.error.empty() ? "-" : "no result";
}

std::string table_text(const Metric& metric, const Series& series, std::size_t columns) {
  std::string text = fmt::format("{} ({}, {} is better)\n{:>12}", metric.title, metric.unit,
                                 metric.better == Metric::Better::kHigher ? "higher" : "lower", "partitions");
  for (std::size_t column = 0; column < columns; ++column) text += fmt::format("{:>12}", kColumnNames[column]);
  const auto end_line = [&](std::string_view layouts, std::string_view kafka) {
    text += columns > kKafkaColumn ? fmt::format("   {:<20}{}\n", layouts, kafka) : fmt::format("   {}\n", layouts);
  };
  end_line("better layout", "commitlog or kafka");
  for (const auto& [partitions, cells] : series) {
    text += fmt::format("{:>12}", number_text(partitions));
    for (std::size_t column = 0; column < columns; ++column) text += fmt::format("{:>12}", cell_text(cells[column]));
    end_line(judge(metric, cells, kPartitionColumn).text(), judge(metric, cells, kKafkaColumn).text());
  }
  return text + "\n";
}

}  // namespace

std::string comparison_text(const Results& results) {
  std::string text;
  for (const Metric& metric : all_metrics())
    if (results.series.contains(metric.id))
      text += table_text(metric, results.series.at(metric.id), results.brokers.size());
  for (std::size_t rival = kPartitionColumn; rival < results.brokers.size(); ++rival) {
    std::string lines;
    for (const Metric& metric : all_metrics())
      if (metric.kind == Metric::Kind::kResult && results.series.contains(metric.id))
        lines += fmt::format("  {:<33}{}\n", metric.title, summarise(metric, results.series.at(metric.id), rival));
    if (!lines.empty()) text += fmt::format("Verdict: commitlog against {}\n{}\n", kColumnNames[rival], lines);
  }
  text += fmt::format("Values are medians. {}\n", kTieRule);
  for (const std::string& warning : results.warnings)
    text += fmt::format("Warning: {}\n", protocol::printable(warning));
  for (const std::string& failure : results.failures)
    text += fmt::format("No result: {}\n", protocol::printable(failure));
  return text;
}

}  // namespace braid::bench
