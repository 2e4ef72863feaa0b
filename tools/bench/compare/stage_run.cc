#include "tools/bench/compare/stage_run.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "tools/bench/compare/jvm_warm_up.h"
#include "tools/bench/host/machine_load.h"
#include "tools/bench/report/metrics.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

constexpr const char* kTimeLimitReached = "the --time-limit was reached";

}  // namespace

StageRun::StageRun(const CompareOptions& options, const Stage& stage, const Deadline& time_limit, Results& results,
                   Notify notify)
    : options_(options), stage_(stage), time_limit_(time_limit), results_(results), notify_(std::move(notify)) {}

void StageRun::add_broker(LocalBroker& broker) {
  entrants_.push_back(std::make_unique<Entrant>(Entrant{.trial = {options_, stage_.partitions, broker}}));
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
  const bool warms_up = is_kafka && stage_.needs_warm_jvm();
  trial.deadline = step_deadline(warms_up ? options_.jvm_warm_up_seconds : 0);
  TRY_DO(trial.deadline.check("the broker to start"));
  if (!trial.broker.process().running()) {
    if (is_kafka)
      notify_(warms_up ? "starting Kafka, and warming it up until its rate stops rising" : "starting Kafka");
    TRY_DO(trial.broker.set_up(trial.deadline));
    TRY_DO(trial.broker.start(trial.deadline));
    if (warms_up) {
      TRY_DO(warm_up_jvm(trial));
      collect_warm_ups(trial);
    }
  }
  return trial.broker.settle(trial.deadline);
}

void StageRun::collect_warm_ups(Trial& trial) {
  for (WarmUp& warm_up : std::exchange(trial.warm_ups, {})) {
    if (!warm_up.rates.empty())
      notify_(fmt::format("Kafka's warm-up: from {} to {} {}/s in {} s", number_text(warm_up.rates.front()),
                          number_text(warm_up.rates.back()), warm_up.load, number_text(warm_up.seconds)));
    results_.warm_ups.push_back(std::move(warm_up));
  }
}

void StageRun::run_case(const Case& experiment) {
  for (const auto& entrant : entrants_) {
    entrant->error = entrant->retired.empty() ? "" : "skipped: " + entrant->retired;
    entrant->seconds = entrant->foreign_cpu_seconds = 0;
    entrant->trial.shortfall.clear();
    if (experiment.prepare == nullptr) continue;
    attempt(*entrant, [&]() -> Outcome<> {
      TRY_DO(experiment.prepare(entrant->trial));
      collect_warm_ups(entrant->trial);
      return entrant->trial.broker.settle(entrant->trial.deadline);
    });
  }
  for (int round = 0; round < rounds_of(options_, experiment, stage_); ++round) {
    for (std::size_t turn = 0; turn < entrants_.size(); ++turn) {
      // The order is A B, B A, A B, so that a drift in the machine's speed affects all brokers alike.
      Entrant& entrant = *entrants_[round % 2 == 0 ? turn : entrants_.size() - 1 - turn];
      if (round > 0 && (entrant.seconds > options_.cell_seconds || time_limit_.seconds_left() <= 0)) continue;
      const ForeignLoad load = ForeignLoad::read();
      const double begin = seconds_now();
      attempt(entrant, [&] { return run_round(experiment, entrant.trial); });
      entrant.seconds += seconds_now() - begin;
      entrant.foreign_cpu_seconds += ForeignLoad::read().cpu_seconds_since(load);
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
  entrant.trial.deadline = step_deadline(options_.volume_quota().seconds);
  const Outcome<> outcome = step();
  if (outcome.has_value()) return;
  const bool out_of_time = time_limit_.seconds_left() <= 0;
  entrant.error = out_of_time ? kTimeLimitReached : outcome.error().message;

  if (!out_of_time && broker.settle(Deadline(kProbeSeconds)).has_value() && !entrant.trial.creation_failed) return;
  if (const Outcome<> running = broker.require_running(); running.has_error()) entrant.error = running.error().message;
  entrant.retired = out_of_time ? kTimeLimitReached : "the broker failed an earlier case";
  broker.process().kill();
}

/// The error and the mark that all cells of a broker's case share.
Cell StageRun::status_of(const Case& experiment, const Entrant& entrant) const {
  constexpr double kAccountingErrorSeconds = 0.05;  // the kernel reports CPU time in ticks of 10 ms
  if (!entrant.error.empty()) return {.error = entrant.error};
  if (!entrant.trial.shortfall.empty()) return {.mark = kTooSmall, .mark_reason = entrant.trial.shortfall};
  if (!experiment.is_timed) return {};
  if (entrant.foreign_cpu_seconds > foreign_cores_max() * entrant.seconds + kAccountingErrorSeconds)
    return {.mark = kBusyMachine,
            .mark_reason = fmt::format("other programs used {:.2f} cores, and the maximum is {:.2f}",
                                       entrant.foreign_cpu_seconds / entrant.seconds, foreign_cores_max())};
  if (entrant.trial.broker.column() == kKafkaColumn && stage_.kind == Stage::Kind::kLifecycle)
    return {.mark = kColdJvm, .mark_reason = "Kafka is not warmed up for the lifecycle cases"};
  return {};
}

void StageRun::report(const Case& experiment) {
  if (!experiment.minimum.empty()) results_.minimum_sizes[experiment.name] = experiment.minimum;
  const Metric& headline = *std::ranges::find(all_metrics(), experiment.name, &Metric::case_name);
  const std::string where = fmt::format("{}, {}", partitions_text(stage_.partitions), experiment.name);
  std::string line = fmt::format("{} ({})", where, headline.unit);
  for (std::size_t column = 0; column < entrants_.size(); ++column) {
    const Cell status = status_of(experiment, *entrants_[column]);
    for (const Metric& metric : all_metrics()) {
      if (metric.case_name != experiment.name) continue;
      Cell& cell = results_.series[metric.id][stage_.partitions][column];
      cell = {std::move(cell.samples), status.error, status.mark, status.mark_reason};
    }
    const Cell& cell = results_.series[headline.id][stage_.partitions][column];
    line += fmt::format("{} {} {}", column == 0 ? ':' : ',', kColumnNames[column],
                        cell.measured() ? number_text(cell.median()) : fmt::format("[{}]", cell.error));
    if (!cell.error.empty())
      results_.failures.push_back(fmt::format("{}, {}: {}", kColumnNames[column], where, cell.error));
    if (cell.mark.empty()) continue;
    line += fmt::format(" [{}]", cell.mark);
    results_.marks.push_back(fmt::format("{}, {}: {}: {}", kColumnNames[column], where, cell.mark, cell.mark_reason));
  }
  notify_(line);
}

}  // namespace braid::bench
