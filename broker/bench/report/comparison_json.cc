#include <boost/json.hpp>
#include <utility>

#include "broker/bench/report/comparison_output.h"
#include "broker/bench/report/verdict.h"
#include "protocol/base/printable.h"

namespace braid::bench {
namespace {

namespace json = boost::json;
using protocol::printable;  // text from other programs need not be UTF-8

json::array lines_json(const std::vector<std::string>& lines) {
  json::array array;
  for (const std::string& line : lines) array.emplace_back(printable(line));
  return array;
}

json::object cell_json(const Cell& cell) {
  json::object object;
  object["samples"] = json::array(cell.samples.begin(), cell.samples.end());
  if (!cell.error.empty()) object["error"] = printable(cell.error);
  if (!cell.measured()) return object;
  object["median"] = cell.median();
  object["min"] = cell.minimum();
  object["max"] = cell.maximum();
  return object;
}

json::object verdict_json(const Verdict& verdict) {
  json::object object{{"winner", nullptr}, {"factor", nullptr}, {"text", verdict.text()}};
  if (!verdict.winner.empty()) object["winner"] = verdict.winner;
  if (verdict.factor) object["factor"] = *verdict.factor;
  return object;
}

json::object metric_json(const Metric& metric, const Series& series, std::size_t columns) {
  json::array rows;
  for (const auto& [partitions, cells] : series) {
    json::object values;
    json::object verdicts;
    for (std::size_t column = 0; column < columns; ++column) {
      values[kColumnNames[column]] = cell_json(cells[column]);
      if (column != kCommitLogColumn) verdicts[kColumnNames[column]] = verdict_json(judge(metric, cells, column));
    }
    rows.push_back(
        json::object{{"partitions", partitions}, {"cells", std::move(values)}, {"versus", std::move(verdicts)}});
  }
  json::object summaries;
  for (std::size_t rival = kPartitionColumn; rival < columns; ++rival)
    summaries[kColumnNames[rival]] = summarise(metric, series, rival);
  return {{"id", metric.id},
          {"case", metric.case_name},
          {"kind", metric.kind == Metric::Kind::kResult ? "result" : "cause"},
          {"title", metric.title},
          {"unit", metric.unit},
          {"better", metric.better == Metric::Better::kHigher ? "higher" : "lower"},
          {"explanation", metric.explanation},
          {"versus", std::move(summaries)},
          {"rows", std::move(rows)}};
}

json::array brokers_json(const std::vector<BrokerDescription>& brokers) {
  json::array array;
  for (std::size_t column = 0; column < brokers.size(); ++column) {
    json::object settings;
    for (const auto& [key, value] : brokers[column].settings) settings[printable(key)] = printable(value);
    array.push_back(json::object{{"id", kColumnNames[column]},
                                 {"version", printable(brokers[column].version)},
                                 {"settings", std::move(settings)}});
  }
  return array;
}

}  // namespace

std::string comparison_json(const Results& results) {
  json::array metrics;
  for (const Metric& metric : all_metrics())
    if (results.series.contains(metric.id))
      metrics.push_back(metric_json(metric, results.series.at(metric.id), results.brokers.size()));
  const Machine& machine = results.machine;
  const json::object document{{"format_version", 1},
                              {"started_at", results.started_at},
                              {"seconds", results.seconds},
                              {"complete", results.complete},
                              {"command", printable(results.command)},
                              {"machine", json::object{{"cpu", machine.cpu},
                                                       {"cores", machine.cores},
                                                       {"memory_bytes", machine.memory_bytes},
                                                       {"kernel", machine.kernel},
                                                       {"file_system", machine.file_system}}},
                              {"brokers", brokers_json(results.brokers)},
                              {"tie_rule", kTieRule},
                              {"warnings", lines_json(results.warnings)},
                              {"failures", lines_json(results.failures)},
                              {"metrics", std::move(metrics)}};
  return json::serialize(document) + "\n";
}

}  // namespace braid::bench
