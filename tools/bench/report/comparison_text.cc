#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <span>
#include <sstream>

#include "protocol/base/printable.h"
#include "tools/bench/report/answer.h"
#include "tools/bench/report/comparison_output.h"
#include "tools/bench/report/recommendation.h"
#include "tools/bench/report/scaling_output.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

/// Breaks a paragraph between words. All lines but the first are indented, and the first with `is_indented`.
std::string paragraph_text(const std::string& paragraph, bool is_indented = false) {
  constexpr std::size_t kLineBytesMax = 112;
  std::string text;
  std::string line = is_indented ? "  " : "";
  std::istringstream words(protocol::printable(paragraph));
  for (std::string word; words >> word; line.append(word).append(" ")) {
    if (line.size() + word.size() <= kLineBytesMax || line.size() <= 2) continue;
    line.back() = '\n';
    text += line;
    line = "  ";
  }
  return text + line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
}

std::string recommendation_text(const Recommendation& recommendation) {
  std::string text;
  for (const auto& [topic, sentence] : recommendation.statements) text += paragraph_text(sentence);
  for (const auto& [setting, reason] : recommendation.settings)
    if (!setting.starts_with("storage.layout="))  // --layout sets it
      text += paragraph_text(fmt::format("Set {} {}.", setting, reason));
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

/// Formats the lines of a table with one column for each broker.
class BrokerTable {
 public:
  BrokerTable(const Results& results, std::size_t label_width)
      : columns_(std::span(kShownColumns).first(results.brokers.size())), label_width_(label_width) {}

  std::string head(std::string_view label) const {
    return line(label, [](std::size_t column) { return fmt::format("{} ", kColumnTitles[column]); }, "winner");
  }

  std::string medians(std::string_view label, const Cells& cells, std::string_view verdict) const {
    const auto median = [&](std::size_t column) -> std::string {
      const Cell& cell = cells[column];
      if (!cell.measured()) return cell.error.empty() ? "- " : "failed ";
      return rounded_text(cell.median()) + (cell.mark.empty() ? " " : "*");
    };
    return line(label, median, verdict);
  }

  std::string line(std::string_view label, const std::function<std::string(std::size_t)>& value,
                   std::string_view verdict) const {
    std::string text = fmt::format("{:<{}}", label, label_width_);
    for (const std::size_t column : columns_)
      text += fmt::format("{:>{}}", value(column), std::max<std::size_t>(kColumnTitles[column].size() + 3, 11));
    text.append(" ").append(verdict);
    return text.substr(0, text.find_last_not_of(' ') + 1) + "\n";
  }

 private:
  const std::span<const std::size_t> columns_;
  const std::size_t label_width_;
};

std::string details_text(const Results& results) {
  const BrokerTable table(results, 56);
  std::string text = table.head(fmt::format("{:<45}{:>11}", "All results", "partitions"));
  for (const Metric& metric : all_metrics()) {
    if (metric.kind != Metric::Kind::kResult || !results.series.contains(metric.id)) continue;
    const std::string title = fmt::format("{} ({})", metric.title, metric.unit);
    for (const auto& [partitions, cells] : results.series.at(metric.id))
      text += table.medians(fmt::format("{:<49}{:>7}", title, number_text(partitions)), cells,
                            rank_layouts(metric, cells).text());
  }
  text += fmt::format("\n{}\n", protocol::printable(results.loopback.text()));
  for (const std::string& mark : results.marks) text += fmt::format("No winner: {}\n", mark);
  return text;
}

std::string answer_text(const Results& results, const Answer& answer) {
  const BrokerTable table(results, 38);
  std::string text = table.head("");
  for (const AnswerRow& row : answer.rows) {
    text += table.medians(fmt::format("{} ({})", row.title, row.metric->unit), *row.cells, row.verdict_text());
    const auto cloud = [&](std::size_t column) {
      return (row.cloud[column] ? rounded_text(*row.cloud[column]) : "-") + " ";
    };
    if (std::ranges::any_of(row.cloud, [](const auto& each) { return each.has_value(); }))
      text += table.line(fmt::format("  cloud volume, calculated ({})", row.cloud_unit), cloud, "");
    text += paragraph_text(fmt::format("{}. {} {}", partitions_text(row.partitions), row.cause, row.hybrid), true);
  }
  for (const std::string& note : answer.notes) text += paragraph_text(note);
  return text;
}

}  // namespace

std::string comparison_text(const Results& results, bool with_details) {
  const Answer answer = answer_of(results);
  std::string text;
  if (results.traffic && with_details) text += traffic_text(*results.traffic);
  if (with_details) text += details_text(results);
  for (const std::string& sentence : scaling_sentences(results)) text += paragraph_text(sentence);
  for (const std::string& failure : results.failures)
    text += fmt::format("No result: {}\n", protocol::printable(failure));
  for (const std::string& warning : results.warnings) text += paragraph_text("Warning: " + warning);
  text += (text.empty() ? "" : "\n") + recommendation_text(recommend(results, answer));
  return answer.rows.empty() ? text : text + "\n" + answer_text(results, answer);
}

}  // namespace braid::bench
