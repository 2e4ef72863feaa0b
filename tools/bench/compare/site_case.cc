#include "tools/bench/compare/site_case.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "tools/bench/compare/minimum_size.h"
#include "tools/bench/compare/reused_file.h"
#include "tools/bench/compare/sample_cases.h"
#include "tools/bench/compare/scaling_limit.h"
#include "tools/bench/host/page_cache_limit.h"
#include "tools/bench/report/rounds.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

struct ReadPhaseMetrics {
  std::string_view phase;
  ReadSource source;
  std::string_view rate, p99, p50, writes, disk_reads, amplification;
};

constexpr ReadPhaseMetrics kReadPhaseMetrics[] = {
    {kLaggingPhase, ReadSource::kAny, "lagging_rate", "lagging_p99", "lagging_p50", "lagging_writes",
     "lagging_operations", "lagging_disk_reads"},
    {kColdOnePhase, ReadSource::kDisk, "cold_topic_rate", "cold_topic_p99", "cold_topic_p50", "cold_topic_writes",
     "cold_topic_disk_reads", "cold_topic_read_amplification"},
    {kColdAllPhase, ReadSource::kDisk, "replay_rate", "replay_p99", "replay_p50", "replay_writes", "replay_disk_reads",
     "replay_read_amplification"}};

constexpr double kRelocationWaitSecondsMax = 60;

/// Waits until the hybrid relocates little more than the producers write. False if it does not get there in time.
Outcome<bool> await_relocation(const LocalBroker& broker, const SiteOptions& options, const Deadline& deadline) {
  constexpr double kCatchUpFactorMin = 1.5;
  const double window_seconds = std::min(2.0, options.steady_seconds / 5);
  const double end = seconds_now() + kRelocationWaitSecondsMax;
  TRY(std::uint64_t relocated, broker.relocated_bytes(deadline));
  while (seconds_now() < end) {
    const double begin = seconds_now();
    TRY_DO(deadline.poll("relocation", [&] { return seconds_now() > begin + window_seconds; }));
    TRY(const std::uint64_t latest, broker.relocated_bytes(deadline));
    const double records = ratio(latest - std::exchange(relocated, latest), kSiteRecordBytes);
    if (records < kCatchUpFactorMin * options.records_per_second * (seconds_now() - begin)) return true;
  }
  return false;
}

double site_warm_up_seconds(const CompareOptions& options) {
  const double steady_seconds = options.site.steady_seconds;
  return options.steady_state ? std::min(10.0, steady_seconds) : std::min(3.0, steady_seconds / 10);
}

void add_steady_phase(Trial& trial, const SitePhase& phase, Samples& samples) {
  trial.require(static_cast<double>(phase.writes.count()), kSiteWritesMin, "steady writes");
  samples.emplace_back("site_p99", phase.writes.percentile_ms(99));
  samples.emplace_back("site_p50", phase.writes.percentile_ms(50));
  if (!phase.disk) return;
  samples.emplace_back("site_disk_reads", static_cast<double>(phase.disk->reads) / phase.seconds);
  samples.emplace_back("site_disk_writes", static_cast<double>(phase.disk->writes) / phase.seconds);
  trial.require_own_io(phase.disk_reads_are_own, "site_disk_reads");
  trial.require_own_io(phase.disk_writes_are_own, "site_disk_writes");
}

void add_read_phase(Trial& trial, const SitePhase& phase, const ReadPhaseMetrics& ids, Samples& samples) {
  samples.emplace_back(ids.rate, phase.read_bytes == 0 ? 0 : to_mib(phase.read_bytes) / phase.read_seconds);
  samples.emplace_back(ids.p99, phase.writes.percentile_ms(99));
  samples.emplace_back(ids.p50, phase.writes.percentile_ms(50));
  samples.emplace_back(ids.writes, static_cast<double>(phase.writes.count()));
  const double amplification = phase.read_amplification.value_or(0);
  samples.emplace_back(ids.amplification, amplification);
  if (phase.disk) samples.emplace_back(ids.disk_reads, ratio(phase.disk->reads, phase.read_bytes) * kMiB);
  trial.require_own_io(!phase.disk || phase.disk_reads_are_own, ids.disk_reads);

  const auto mark = [&](std::initializer_list<std::string_view> marked, std::string_view kind, const std::string& why) {
    for (const std::string_view id : marked)
      trial.marks[id] = {.mark = kind, .mark_reason = fmt::format("{} {}", phase.name, why)};
  };
  const auto all = {ids.rate, ids.p99, ids.p50, ids.disk_reads, ids.amplification};
  if (phase.caught_up && phase.read_bytes < kSiteReadMibMin * kMiB)
    mark(all, kTooSmall,
         fmt::format("read {} MiB, and the minimum is {}", number_text(to_mib(phase.read_bytes)), kSiteReadMibMin));
  else if (ids.source == ReadSource::kDisk && phase.read_seconds < trial.options.read_seconds_min())
    mark(all, kTooSmall,
         fmt::format("read everything in {} s; raise --steady-seconds", number_text(phase.read_seconds)));
  else if (decide_round(ids.source, amplification, kRoundAttemptsMax) == RoundDecision::kMark)
    mark(all, kWrongSource, fmt::format("took only {:.2f} bytes per byte from the disk", amplification));
  else if (phase.writes.count() < kSiteWritesMin)
    mark({ids.p99, ids.p50}, kTooSmall,
         fmt::format("had {} writes, and the minimum is {}", phase.writes.count(), kSiteWritesMin));
}

/// Runs one step of a turn. With --scaling, it looks for the limit behind a failure, and leaves it in
/// Trial::scaling_limit.
template <class Run>
auto run_diagnosed(Trial& trial, LimitDiagnosis::Step step, const Run& run) {
  if (!trial.options.scaling) return run();
  const LimitDiagnosis diagnosis(trial.broker, step);
  const Deadline turn = trial.deadline;
  if (step == LimitDiagnosis::Step::kCreation) trial.deadline = turn.within(2 * trial.options.site_timeout_seconds());
  auto outcome = run();
  trial.deadline = turn;
  if (outcome.has_error() && interrupt_signal() == 0 && trial.time_limit.seconds_left() > 0)
    trial.scaling_limit = diagnosis.limit_behind(outcome.error());
  return outcome;
}

}  // namespace

Outcome<std::vector<Topic>> create_site_topics(Trial& trial) {
  if (trial.options.sample) return create_sample_topics(trial, std::nullopt);
  std::vector<Topic> topics;
  for (const std::int32_t count : site_partition_counts(trial.partitions, trial.options.site.topics)) {
    TRY(topics.emplace_back(),
        trial.broker.create_topic("site", count, std::nullopt, trial.options.topic_configs, trial.deadline));
  }
  return topics;
}

SiteOptions site_options_of(Trial& trial) {
  LocalBroker& broker = trial.broker;
  SiteOptions options = trial.options.site;
  options.warm_up_seconds = site_warm_up_seconds(trial.options);
  options.has_long_reads = trial.options.steady_state;
  options.timeout_seconds = trial.options.site_timeout_seconds();
  options.has_large_backlog_batches = !has_commit_log(broker.column());
  if (broker.column() == kHybridColumn)
    options.await_background_work = [&trial](const Deadline& deadline) {
      return await_relocation(trial.broker, trial.options.site, deadline);
    };
  options.is_compacted = enables_compaction(trial.options.topic_configs);
  options.memory_bytes = broker.column() == kKafkaColumn ? 0 : tail_displacement_bytes(trial.options);
  options.sample = trial.options.sample.get();
  options.data_directory = broker.data_directory();
  options.process = broker.process().id();
  options.has_own_device = !trial.options.disk_model.empty();
  options.await_unmapped = [&broker](const Deadline& deadline) { return broker.wait_until_unmapped(deadline); };
  return options;
}

double site_seconds(const CompareOptions& options) {
  constexpr double kEvictionSeconds = 2;
  SiteOptions site = options.site;
  site.has_long_reads = options.steady_state;
  const double displacement_seconds =
      ratio(tail_displacement_bytes(options), kSiteRecordBytes) / site.records_per_second;
  const double backlog_seconds = ratio(site.backlog_bytes, kSiteRecordBytes) / site.records_per_second;
  const double written_seconds = site.steady_seconds + backlog_seconds;  // a read takes less time than the writes
  const double read_seconds = std::min(site.read_seconds + kEvictionSeconds, written_seconds);
  const double replay_seconds = std::min(site.replay_seconds() + kEvictionSeconds, written_seconds);
  return backlog_seconds + site_warm_up_seconds(options) + std::min(displacement_seconds, site.steady_seconds) +
         read_seconds + site.rounds * (site.steady_seconds + read_seconds + replay_seconds);
}

Outcome<Samples> measure_site(Trial& trial) {
  LocalBroker& broker = trial.broker;
  const SiteOptions options = site_options_of(trial);
  trial.notify(fmt::format("writing and reading for up to {:.0f} s", std::ceil(site_seconds(trial.options))));
  const bool reuses_file = trial.options.steady_state && has_commit_log(broker.column());
  if (reuses_file) {
    TRY_DO(enter_reused_file(trial));
  }
  const auto create = [&] { return create_site_topics(trial); };
  TRY(std::vector<Topic> topics, run_diagnosed(trial, LimitDiagnosis::Step::kCreation, create));
  const auto run = [&] { return run_site(broker.admin(), topics, options, trial.deadline, [](const std::string&) {}); };
  TRY(const auto fsyncs_before, broker.fsync_count(trial.deadline));
  TRY(SiteResult site, run_diagnosed(trial, LimitDiagnosis::Step::kTraffic, run));
  TRY(const auto fsyncs_after, broker.fsync_count(trial.deadline));
  const std::uint64_t cached_bytes = PageCacheLimit(options.process, options.data_directory, site.bytes).stop();
  if (reuses_file) {
    TRY(site.has_reused_file, is_in_reused_file(trial));
  }

  trial.require(options.steady_seconds, kSiteSecondsMin, "s of steady writes");
  Samples samples{{"replay_cached", 100 * ratio(cached_bytes, site.bytes)}};
  if (fsyncs_before) samples.emplace_back("replay_fsyncs", ratio(*fsyncs_after - *fsyncs_before, site.requests));
  if (site.anonymous_bytes_max) samples.emplace_back("site_memory", to_mib(*site.anonymous_bytes_max));
  if (site.write_amplification) samples.emplace_back("site_write_amplification", *site.write_amplification);
  trial.require_own_io(site.bytes_are_own, "site_write_amplification");
  for (const SitePhase& phase : site.phases) {
    if (phase.name == kSteadyPhase) {
      add_steady_phase(trial, phase, samples);
      continue;
    }
    const ReadPhaseMetrics& ids = *std::ranges::find(kReadPhaseMetrics, phase.name, &ReadPhaseMetrics::phase);
    add_read_phase(trial, phase, ids, samples);
    trial.require_own_io(site.bytes_are_own, ids.amplification);
  }
  trial.site = std::move(site);
  return samples;
}

}  // namespace braid::bench
