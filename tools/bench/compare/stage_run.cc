#include "tools/bench/compare/stage_run.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "tools/bench/compare/jvm_warm_up.h"
#include "tools/bench/compare/scaling_limit.h"
#include "tools/bench/compare/site_case.h"
#include "tools/bench/host/machine_load.h"
#include "tools/bench/report/metrics.h"
#include "tools/bench/report/scaling_output.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

constexpr const char* kTimeLimitReached = "the --time-limit was reached";

}  // namespace

StageRun::StageRun(const CompareOptions& options, const Stage& stage, const Deadline& time_limit, Results& results,
                   std::string probe_directory, Notify notify)
    : options_(options),
      stage_(stage),
      time_limit_(time_limit),
      results_(results),
      probe_directory_(std::move(probe_directory)),
      notify_(std::move(notify)) {}

void StageRun::add_broker(LocalBroker& broker) {
  entrants_.push_back(std::make_unique<Entrant>(Entrant{.trial = {options_, stage_.partitions, broker, time_limit_}}));
  entrants_.back()->trial.bulk_fills_log = bulk_fills_log(options_, stage_);
  const bool has_stopped =
      results_.scaling && std::ranges::count(results_.scaling->limits, broker.column(), &ScalingLimit::column) > 0;
  entrants_.back()->is_absent = has_stopped || !takes_part(options_, broker.column());
  entrants_.back()->trial.notify = [this, name = kColumnTitles[broker.column()]](const std::string& line) {
    notify_(fmt::format("{}, {}: {}", partitions_text(stage_.partitions), name, line));
  };
}

Deadline StageRun::step_deadline(double expected_seconds) const {
  return Deadline(std::min(expected_seconds + options_.timeout_seconds, time_limit_.seconds_left()));
}

Outcome<> StageRun::start_brokers() {
  Outcome<> first;
  for (const auto& entrant : entrants_) {
    LocalBroker& broker = entrant->trial.broker;
    if (entrant->is_absent || (is_site() && broker.column() == kKafkaColumn)) continue;
    // The site starts a broker for each turn, so this only checks the configuration.
    const Outcome<> started = is_site() ? broker.set_up(step_deadline(0)) : start(entrant->trial);
    if (started.has_value()) continue;
    entrant->trial.broker.process().kill();
    entrant->retired = time_limit_.seconds_left() <= 0 ? kTimeLimitReached : started.error().message;
    if (first.has_value()) first = Failure{entrant->retired};
  }
  return first;
}

Outcome<> StageRun::start(Trial& trial) {
  const bool is_kafka = trial.broker.column() == kKafkaColumn;
  const bool warms_up = is_kafka && (stage_.needs_warm_jvm() || is_site());
  trial.deadline = step_deadline(warms_up ? options_.jvm_warm_up_seconds : 0);
  TRY_DO(trial.deadline.check("the broker to start"));
  if (!trial.broker.process().running()) {
    if (is_kafka)
      notify_(warms_up ? "starting Kafka, and warming it up until its rate stops rising" : "starting Kafka");
    TRY_DO(trial.broker.set_up(trial.deadline));
    TRY_DO(trial.broker.start(trial.deadline));
    if (warms_up) {
      TRY(WarmUp warm_up, warm_up_jvm(trial.broker.admin(), 1, options_.jvm_warm_up_seconds, trial.deadline));
      trial.warm_ups.push_back(std::move(warm_up));
      TRY_DO(trial.broker.wait_for_deletions(trial.deadline));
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
    entrant->repeats = 0;
    entrant->wrong_source.clear();
    entrant->trial.shortfall.clear();
    entrant->trial.pace_shortfall.clear();
    if (experiment.prepare == nullptr || entrant->is_absent) continue;
    attempt(*entrant, [&] -> Outcome<> {
      TRY_DO(experiment.prepare(entrant->trial));
      collect_warm_ups(entrant->trial);
      return entrant->trial.broker.settle(entrant->trial.deadline);
    });
  }
  std::set<std::size_t> marked_rounds;
  std::optional<Probe> before = probe(experiment);
  for (int round = 0; round < rounds_of(options_, experiment, stage_) && run_round(experiment, round); ++round) {
    const std::optional<Probe> after = probe(experiment);
    if (before && after) {
      const auto index = static_cast<std::size_t>(round);
      results_.rounds.push_back(
          {experiment.name, stage_.partitions, index, *before, *after, machine_change(*before, *after)});
      if (!results_.rounds.back().change.empty()) marked_rounds.insert(index);
    }
    before = after;
  }
  if (interrupt_signal() == 0) report(experiment, marked_rounds);
}

std::optional<Probe> StageRun::probe(const Case& experiment) {
  if (!experiment.is_timed || interrupt_signal() != 0 || time_limit_.seconds_left() <= 0) return std::nullopt;
  const Outcome<Probe> probed = probe_machine(probe_directory_);
  if (probed.has_value()) return *probed;
  results_.probe_failure = probed.error().message;
  return std::nullopt;
}

bool StageRun::run_round(const Case& experiment, int round) {
  bool has_run = false;
  for (std::size_t turn = 0; turn < entrants_.size(); ++turn) {
    // The order is A B C, C B A, so that a drift of the machine affects all brokers alike.
    Entrant& entrant = *entrants_[round % 2 == 0 ? turn : entrants_.size() - 1 - turn];
    if (entrant.is_absent || !entrant.error.empty()) continue;
    const bool has_had_enough = !is_site() && entrant.seconds > options_.cell_seconds;
    if (round > 0 && (has_had_enough || time_limit_.seconds_left() <= 0)) continue;
    const ForeignLoad load = ForeignLoad::read();
    const double begin = seconds_now();
    if (is_site())
      take_site_turn(experiment, entrant, round);
    else
      attempt(entrant, [&] { return take_turn(experiment, entrant); });
    entrant.seconds += seconds_now() - begin;
    entrant.foreign_cpu_seconds += ForeignLoad::read().cpu_seconds_since(load);
    has_run = true;
  }
  return has_run;
}

Outcome<> StageRun::take_turn(const Case& experiment, Entrant& entrant) {
  Trial& trial = entrant.trial;
  // Once the cell is marked, further repeats would not give it a verdict.
  for (int number = entrant.wrong_source.empty() ? 1 : kRoundAttemptsMax;; ++number) {
    TRY(const Samples samples, experiment.measure(trial));
    const RoundDecision decision = decide_round(experiment.source, trial.disk_bytes_per_byte, number);
    if (decision == RoundDecision::kRepeat) {
      ++entrant.repeats;
      trial.deadline = step_deadline(options_.volume_quota().seconds);
      continue;
    }
    if (decision == RoundDecision::kMark)
      entrant.wrong_source = fmt::format(
          "after {} attempts, a read that should come from the {} still took {:.2f} bytes per byte from the disk",
          kRoundAttemptsMax, experiment.source == ReadSource::kDisk ? "disk" : "page cache", trial.disk_bytes_per_byte);
    for (const auto& [id, value] : samples)
      results_.series[id][stage_.partitions][trial.broker.column()].samples.push_back(value);
    if (experiment.stops_broker) return {};
    return trial.broker.settle(trial.deadline);
  }
}

void StageRun::take_site_turn(const Case& experiment, Entrant& entrant, int round) {
  Trial& trial = entrant.trial;
  attempt(entrant, [&] -> Outcome<> {
    if (options_.scaling && trial.broker.column() == kKafkaColumn)
      trial.scaling_limit = foreseen_kafka_limit(stage_.partitions);
    if (trial.scaling_limit) return {};
    TRY_DO(start(trial));
    // Each round gets the timeout, because a broker that is seconds behind prolongs every phase and every eviction.
    trial.deadline = step_deadline(site_seconds(options_) + (options_.site.rounds - 1) * options_.timeout_seconds);
    if (Outcome<> taken = take_turn(experiment, entrant); taken.has_error() && !trial.scaling_limit) return taken;
    if (trial.site)
      results_.sites.push_back({trial.broker.column(), stage_.partitions, round, *std::exchange(trial.site, {})});
    return {};
  });
  if (trial.scaling_limit && results_.scaling) {
    trial.scaling_limit->column = trial.broker.column();
    trial.scaling_limit->partitions = stage_.partitions;
    notify_(limit_sentence(results_.scaling->limits.emplace_back(*trial.scaling_limit)));
    entrant.is_absent = true;
  }
  if (const Outcome<> removed = trial.broker.discard(); removed.has_error() && entrant.error.empty())
    entrant.error = removed.error().message;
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

/// A cell without its samples.
Cell StageRun::status_of(const Metric& metric, const Entrant& entrant) const {
  constexpr double kAccountingErrorSeconds = 0.05;  // the kernel reports CPU time in ticks of 10 ms
  constexpr double kDiskModelCores = 0.5;           // for the program that serves a modelled device
  if (!entrant.error.empty()) return {.error = entrant.error};
  if (!entrant.trial.shortfall.empty()) return {.mark = kTooSmall, .mark_reason = entrant.trial.shortfall};
  if (!entrant.wrong_source.empty()) return {.mark = kWrongSource, .mark_reason = entrant.wrong_source};
  if (entrant.trial.marks.contains(metric.id)) return entrant.trial.marks.at(metric.id);
  const double cores_max = foreign_cores_max() + (options_.disk_model.empty() ? 0 : kDiskModelCores);
  const bool was_busy = entrant.foreign_cpu_seconds > cores_max * entrant.seconds + kAccountingErrorSeconds;
  if (!was_busy && !entrant.trial.pace_shortfall.empty())
    return {.mark = kTooSmall, .mark_reason = entrant.trial.pace_shortfall};
  if (!depends_on_load(metric)) return {.was_busy = was_busy};
  if (was_busy)
    return {.mark = kBusyMachine,
            .mark_reason = fmt::format("other programs used {:.2f} cores, and the maximum is {:.2f}",
                                       entrant.foreign_cpu_seconds / entrant.seconds, cores_max)};
  if (entrant.trial.broker.column() == kKafkaColumn && stage_.kind == Stage::Kind::kLifecycle &&
      scale_of(metric) == Scale::kTimed)
    return {.mark = kColdJvm, .mark_reason = "Kafka is not warmed up for the lifecycle cases"};
  return {};
}

void StageRun::report(const Case& experiment, const std::set<std::size_t>& marked_rounds) {
  if (!experiment.minimum.empty()) results_.minimum_sizes[experiment.name] = experiment.minimum;
  const Metric& headline = *std::ranges::find(all_metrics(), experiment.name, &Metric::case_name);
  const std::string where = fmt::format("{}, {}", partitions_text(stage_.partitions), experiment.name);
  std::string line = fmt::format("{} ({})", where, headline.unit);
  char separator = ':';
  std::set<std::string_view> all_marks;
  for (const std::size_t column : kShownColumns) {
    if (column >= entrants_.size() || entrants_[column]->is_absent) continue;
    std::map<std::string_view, std::string> marks;  // with the first reason of each
    for (const Metric& metric : all_metrics()) {
      if (metric.case_name != experiment.name) continue;
      if (options_.site.backlog_bytes > 0 && metric.id.starts_with(kLaggingPhase)) continue;
      Cell& cell = results_.series[metric.id][stage_.partitions][column];
      Cell status = status_of(metric, *entrants_[column]);
      status.samples = std::move(cell.samples);
      status.repeats = entrants_[column]->repeats;
      if (depends_on_load(metric)) status.marked_rounds = marked_rounds;
      cell = std::move(status);
      if (!cell.mark.empty()) marks.emplace(cell.mark, cell.mark_reason);
    }
    const Cell& cell = results_.series[headline.id][stage_.partitions][column];
    line += fmt::format("{} {} {}", std::exchange(separator, ','), kColumnTitles[column],
                        cell.measured() ? number_text(cell.median()) : fmt::format("[{}]", cell.error));
    if (!cell.error.empty())
      results_.failures.push_back(fmt::format("{}, {}: {}", kColumnTitles[column], where, cell.error));
    for (const auto& [mark, reason] : marks) {
      all_marks.insert(mark);
      results_.marks.push_back(fmt::format("{}, {}: {}: {}", kColumnTitles[column], where, mark, reason));
    }
  }
  for (const std::string_view mark : all_marks) line += fmt::format(" [{}]", mark);
  notify_(line);
}

}  // namespace braid::bench
