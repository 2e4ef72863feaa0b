#include "broker/bench/compare/stage_run.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/bench/report/metrics.h"
#include "broker/bench/report/verdict.h"

namespace braid::bench {
namespace {

constexpr const char* kTimeLimitReached = "the --time-limit was reached";

}  // namespace

StageRun::StageRun(const CompareOptions& options, const Stage& stage, const Deadline& time_limit, Results& results,
                   Notify notify)
    : options_(options), stage_(stage), time_limit_(time_limit), results_(results), notify_(std::move(notify)) {}

void StageRun::add_broker(Launch launch, const BrokerPorts& ports, const std::string& directory) {
  entrants_.push_back(std::make_unique<Entrant>(options_, stage_.partitions, std::move(launch), ports, directory));
}

Deadline StageRun::step_deadline(double expected_seconds) const {
  return Deadline(std::min(expected_seconds + options_.timeout_seconds, time_limit_.seconds_left()));
}

Outcome<> StageRun::start_brokers() {
  Outcome<> first;
  for (const auto& entrant : entrants_) {
    const Outcome<> started = start(entrant->trial);
    if (started.has_value()) continue;
    entrant->trial.broker.process().kill();
    entrant->retired = time_limit_.seconds_left() <= 0 ? kTimeLimitReached : started.error().message;
    if (first.has_value()) first = Failure{entrant->retired};
  }
  return first;
}

Outcome<> StageRun::start(Trial& trial) {
  const bool is_kafka = trial.broker.column() == kKafkaColumn;
  trial.deadline = step_deadline(is_kafka ? options_.jvm_warm_up_seconds : 0);
  TRY_DO(trial.deadline.check("the broker to start"));
  if (is_kafka) notify_(partitions_text(stage_.partitions) + ": starting Kafka and warming up its JVM");
  TRY_DO(trial.broker.set_up(trial.deadline));
  TRY_DO(trial.broker.start(trial.deadline));
  if (is_kafka) {
    TRY_DO(trial.warm_up_jvm());
  }
  return trial.broker.settle(trial.deadline);
}

void StageRun::run_case(const Case& experiment) {
  for (const auto& entrant : entrants_) {
    entrant->error = entrant->retired.empty() ? "" : "skipped: " + entrant->retired;
    entrant->seconds = 0;
    if (experiment.prepare == nullptr) continue;
    attempt(*entrant, [&]() -> Outcome<> {
      TRY_DO(experiment.prepare(entrant->trial));
      return entrant->trial.broker.settle(entrant->trial.deadline);
    });
  }
  for (int round = 0; round < (experiment.repeats ? options_.rounds : 1); ++round) {
    for (std::size_t turn = 0; turn < entrants_.size(); ++turn) {
      // The order is A B, B A, A B, so that a drift in the machine's speed affects all brokers alike.
      Entrant& entrant = *entrants_[round % 2 == 0 ? turn : entrants_.size() - 1 - turn];
      if (round > 0 && (entrant.seconds > options_.cell_seconds || time_limit_.seconds_left() <= 0)) continue;
      const double begin = seconds_now();
      attempt(entrant, [&] { return run_round(experiment, entrant.trial); });
      entrant.seconds += seconds_now() - begin;
    }
  }
  if (interrupt_signal() == 0) report(experiment);
}

Outcome<> StageRun::run_round(const Case& experiment, Trial& trial) {
  TRY(const Samples samples, experiment.measure(trial));
  for (const auto& [id, value] : samples)
    results_.series[id][stage_.partitions][trial.broker.column()].samples.push_back(value);
  if (experiment.stops_broker) return {};
  return trial.broker.settle(trial.deadline);
}

void StageRun::attempt(Entrant& entrant, const std::function<Outcome<>()>& step) {
  constexpr double kProbeSeconds = 5;
  if (!entrant.error.empty() || interrupt_signal() != 0) return;
  LocalBroker& broker = entrant.trial.broker;
  entrant.trial.deadline = step_deadline(options_.quota.seconds);
  const Outcome<> outcome = step();
  if (outcome.has_value()) return;
  const bool out_of_time = time_limit_.seconds_left() <= 0;
  entrant.error = out_of_time ? kTimeLimitReached : outcome.error().message;

  // Without its topic, every later throughput case would repeat the creation that just failed.
  const bool lacks_topic = stage_.kind == Stage::Kind::kThroughput && !entrant.trial.topic;
  if (!out_of_time && broker.settle(Deadline(kProbeSeconds)).has_value() && !lacks_topic) return;
  if (const Outcome<> running = broker.require_running(); running.has_error()) entrant.error = running.error().message;
  entrant.retired = out_of_time ? kTimeLimitReached : "the broker failed an earlier case";
  broker.process().kill();
}

void StageRun::report(const Case& experiment) {
  for (const Metric& metric : all_metrics())
    for (std::size_t column = 0; metric.case_name == experiment.name && column < entrants_.size(); ++column)
      results_.series[metric.id][stage_.partitions][column].error = entrants_[column]->error;

  const Metric& headline = *std::ranges::find(all_metrics(), experiment.name, &Metric::case_name);
  const std::string where = fmt::format("{}, {}", partitions_text(stage_.partitions), experiment.name);
  std::string line = fmt::format("{} ({})", where, headline.unit);
  for (std::size_t column = 0; column < entrants_.size(); ++column) {
    const Cell& cell = results_.series[headline.id][stage_.partitions][column];
    line += fmt::format("{} {} {}", column == 0 ? ':' : ',', kColumnNames[column],
                        cell.measured() ? number_text(cell.median()) : fmt::format("[{}]", cell.error));
    if (!cell.error.empty())
      results_.failures.push_back(fmt::format("{}, {}: {}", kColumnNames[column], where, cell.error));
  }
  notify_(line);
}

}  // namespace braid::bench
