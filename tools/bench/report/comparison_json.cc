#include <boost/json.hpp>
#include <utility>

#include "protocol/base/printable.h"
#include "tools/bench/report/answer.h"
#include "tools/bench/report/comparison_output.h"
#include "tools/bench/report/recommendation.h"
#include "tools/bench/report/scaling_output.h"
#include "tools/bench/report/site_output.h"
#include "tools/bench/report/verdict.h"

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
  if (!cell.mark.empty()) {
    object["mark"] = cell.mark;
    object["mark_reason"] = cell.mark_reason;
  }
  if (cell.repeats > 0) object["repeats"] = cell.repeats;
  if (!cell.marked_rounds.empty()) {
    json::array& rounds = object["marked_rounds"].emplace_array();
    for (const std::size_t index : cell.marked_rounds) rounds.emplace_back(index + 1);
  }
  object["median"] = cell.median();
  object["min"] = cell.minimum();
  object["max"] = cell.maximum();
  return object;
}

json::object verdict_json(const Verdict& verdict) {
  json::object object{{"winner", nullptr}, {"factor", nullptr}, {"text", verdict.text()}};
  if (!verdict.winner.empty()) object["winner"] = verdict.winner;
  if (verdict.factor) object["factor"] = *verdict.factor;
  if (verdict.disk_share) object["disk_share"] = *verdict.disk_share;
  if (!verdict.mark.empty()) object["mark"] = verdict.mark;
  return object;
}

json::array rows_json(const Metric& metric, const Series& series, std::size_t columns) {
  json::array rows;
  for (const auto& [partitions, cells] : series) {
    json::object values;
    json::object verdicts;
    for (std::size_t column = 0; column < columns; ++column) {
      values[kColumnNames[column]] = cell_json(cells[column]);
      if (column == kHybridColumn) continue;
      verdicts[kColumnNames[column]] = verdict_json(judge(metric, cells, {kHybridColumn, column}));
    }
    json::object row{{"partitions", partitions}, {"cells", std::move(values)}, {"versus", std::move(verdicts)}};
    row["designs"] = verdict_json(judge(metric, cells, kDesigns));
    if (columns > kKafkaColumn) row["implementation"] = verdict_json(judge(metric, cells, kImplementations));
    rows.push_back(std::move(row));
  }
  return rows;
}

json::object metric_json(const Metric& metric, const Results& results) {
  const Series& series = results.series.at(metric.id);
  const std::size_t columns = results.brokers.size();
  json::array causes;
  for (const std::string_view id : metric.causes)
    if (results.series.contains(id)) causes.emplace_back(id);
  json::object summaries;
  for (std::size_t rival = kPartitionColumn; rival < columns; ++rival)
    summaries[kColumnNames[rival]] = summarise(metric, series, {kHybridColumn, rival});
  json::object object{{"id", metric.id},
                      {"case", metric.case_name},
                      {"kind", metric.kind == Metric::Kind::kResult ? "result" : "cause"},
                      {"title", metric.title},
                      {"unit", metric.unit},
                      {"better", metric.better == Metric::Better::kHigher ? "higher" : "lower"},
                      {"explanation", metric.explanation},
                      {"is_count", scale_of(metric) == Scale::kCount},
                      {"versus", std::move(summaries)},
                      {"designs", summarise(metric, series, kDesigns)},
                      {"causes", std::move(causes)},
                      {"rows", rows_json(metric, series, columns)}};
  if (columns > kKafkaColumn) object["implementation"] = summarise(metric, series, kImplementations);
  if (const auto size = results.minimum_sizes.find(metric.case_name); size != results.minimum_sizes.end())
    object["minimum_size"] = size->second;
  return object;
}

json::object answer_row_json(const AnswerRow& row) {
  json::object cloud;
  for (std::size_t column = 0; column < row.cloud.size(); ++column)
    if (row.cloud[column]) cloud[kColumnNames[column]] = *row.cloud[column];
  json::object verdict = verdict_json(row.ranking.verdict);
  json::array& winners = verdict["winners"].emplace_array();
  for (const std::size_t column : row.ranking.winners) winners.emplace_back(kColumnNames[column]);
  verdict["text"] = row.verdict_text();
  return {{"id", row.id},
          {"title", row.title},
          {"metric", row.metric->id},
          {"partitions", row.partitions},
          {"basis", row.basis == nullptr ? json::value() : json::value(row.basis->id)},
          {"verdict", std::move(verdict)},
          {"cause", row.cause},
          {"hybrid", row.hybrid},
          {"cloud", std::move(cloud)},
          {"cloud_unit", row.cloud_unit}};
}

json::object answer_json(const Answer& answer) {
  json::array rows;
  for (const AnswerRow& row : answer.rows) rows.push_back(answer_row_json(row));
  return {{"rows", std::move(rows)}, {"notes", lines_json(answer.notes)}};
}

json::object recommendation_json(const Recommendation& recommendation) {
  json::array statements;
  for (const auto& [topic, text] : recommendation.statements)
    statements.push_back(json::object{{"topic", topic}, {"text", printable(text)}});
  json::array settings;
  for (const auto& [setting, reason] : recommendation.settings)
    settings.push_back(json::object{{"setting", setting}, {"reason", printable(reason)}});
  json::object object{{"layout", nullptr},
                      {"design", nullptr},
                      {"busy", recommendation.is_busy},
                      {"statements", std::move(statements)},
                      {"settings", std::move(settings)}};
  if (recommendation.column) object["design"] = kDesignOptions[*recommendation.column];
  if (!recommendation.layout.empty()) object["layout"] = recommendation.layout;
  return object;
}

json::object settings_json(const std::map<std::string, std::string>& settings) {
  json::object object;
  for (const auto& [key, value] : settings) object[printable(key)] = printable(value);
  return object;
}

json::value traffic_json(const std::optional<TrafficSummary>& traffic) {
  if (!traffic) return nullptr;
  json::array topics;
  for (const TopicSummary& topic : traffic->topics) {
    json::array codecs;
    for (const std::string_view codec : topic.codecs) codecs.emplace_back(codec);
    topics.push_back(json::object{{"name", printable(topic.name)},
                                  {"partitions", topic.partitions},
                                  {"traffic_share", topic.traffic_share},
                                  {"busiest_partition_share", topic.busiest_partition_share},
                                  {"stored_bytes", topic.stored_bytes},
                                  {"batch_bytes", topic.batch_bytes},
                                  {"records_per_batch", topic.records_per_batch},
                                  {"compression_ratio", topic.compression_ratio},
                                  {"codecs", std::move(codecs)},
                                  {"configs", settings_json(topic.configs)}});
  }
  return json::object{{"sampled_batches", traffic->sampled_batches}, {"sampled_bytes", traffic->sampled_bytes},
                      {"stored_bytes", traffic->stored_bytes},       {"bytes_per_second", traffic->bytes_per_second},
                      {"views", lines_json(traffic->views)},         {"topics", std::move(topics)}};
}

json::value disk_json(const storage::DiskModel* model) {
  if (model == nullptr) return nullptr;
  return json::object{{"name", model->name},
                      {"fsync_latency_ms", model->fsync_latency_ms},
                      {"iops", model->operations_per_second},
                      {"operation_bytes_max", model->operation_bytes_max}};
}

json::array warm_ups_json(const std::vector<WarmUp>& warm_ups) {
  json::array array;
  for (const WarmUp& each : warm_ups)
    array.push_back(json::object{{"load", each.load},
                                 {"seconds", each.seconds},
                                 {"steady", each.steady},
                                 {"rates", json::array(each.rates.begin(), each.rates.end())}});
  return array;
}

json::object probe_json(const Probe& probe) {
  return {{"disk", probe.disk}, {"memory", probe.memory}, {"loopback", probe.loopback}};
}

json::object conditions_json(const Results& results) {
  json::array rounds;
  for (const ProbedRound& round : results.rounds)
    rounds.push_back(json::object{{"case", round.case_name},
                                  {"partitions", round.partitions},
                                  {"round", round.index + 1},
                                  {"before", probe_json(round.before)},
                                  {"after", probe_json(round.after)},
                                  {"change", round.change}});
  return {{"congestion_control", printable(results.loopback.congestion_control)},
          {"network_namespace", results.loopback.has_own_namespace},
          {"loopback", printable(results.loopback.text())},
          {"foreign_cores", results.foreign_cores},
          {"written_bytes", results.written_bytes},
          {"rounds", std::move(rounds)}};
}

json::array sites_json(const std::vector<SiteTurn>& turns) {
  json::array array;
  for (const SiteTurn& turn : turns) {
    json::object object = site_json(turn.result);
    object["broker"] = kColumnNames[turn.column];
    object["partitions"] = turn.partitions;
    object["round"] = turn.round + 1;
    array.push_back(std::move(object));
  }
  return array;
}

json::array brokers_json(const std::vector<BrokerDescription>& brokers) {
  json::array array;
  for (const std::size_t column : {kHybridColumn, kPartitionColumn, kKafkaColumn, kSharedLogColumn}) {
    if (column >= brokers.size()) continue;
    array.push_back(json::object{{"id", kColumnNames[column]},
                                 {"name", kColumnTitles[column]},
                                 {"version", printable(brokers[column].version)},
                                 {"settings", settings_json(brokers[column].settings)}});
  }
  return array;
}

}  // namespace

std::string comparison_json(const Results& results) {
  json::array metrics;
  for (const Metric& metric : all_metrics())
    if (results.series.contains(metric.id)) metrics.push_back(metric_json(metric, results));
  const Answer answer = answer_of(results);
  const Machine& machine = results.machine;
  const json::object document{
      {"format_version", 1},
      {"answer", answer_json(answer)},
      {"recommendation", recommendation_json(recommend(results, answer))},
      {"started_at", results.started_at},
      {"seconds", results.seconds},
      {"complete", results.complete},
      {"command", printable(results.command)},
      {"machine", json::object{{"cpu", machine.cpu},
                               {"cores", machine.cores},
                               {"memory_bytes", machine.memory_bytes},
                               {"kernel", machine.kernel},
                               {"file_system", machine.file_system}}},
      {"conditions", conditions_json(results)},
      {"brokers", brokers_json(results.brokers)},
      {"tie_rule", kTieRule},
      {"warnings", lines_json(results.warnings)},
      {"failures", lines_json(results.failures)},
      {"marks", lines_json(results.marks)},
      {"jvm_warm_ups", warm_ups_json(results.warm_ups)},
      {"simulated_disk", disk_json(results.simulated_disk)},
      {"disk_model", results.disk_model.empty() ? json::value() : json::value(printable(results.disk_model))},
      {"read_seconds_min", results.read_seconds_min},
      {"sites", sites_json(results.sites)},
      {"scaling", scaling_json(results)},
      {"traffic", traffic_json(results.traffic)},
      {"metrics", std::move(metrics)}};
  return json::serialize(document) + "\n";
}

}  // namespace braid::bench
