#include "tools/bench/compare/site_case.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/bench/compare/minimum_size.h"
#include "tools/bench/compare/sample_cases.h"
#include "tools/bench/host/page_cache_limit.h"
#include "tools/bench/report/rounds.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

struct ReadPhaseMetrics {
  ReadSource source;
  std::string_view rate, p99, p50, writes, disk_reads, amplification;
};

/// For the phases after the steady one.
constexpr ReadPhaseMetrics kReadPhaseMetrics[] = {
    {ReadSource::kAny, "lagging_rate", "lagging_p99", "lagging_p50", "lagging_writes", "lagging_operations",
     "lagging_disk_reads"},
    {ReadSource::kDisk, "cold_topic_rate", "cold_topic_p99", "cold_topic_p50", "cold_topic_writes",
     "cold_topic_disk_reads", "cold_topic_read_amplification"},
    {ReadSource::kDisk, "replay_rate", "replay_p99", "replay_p50", "replay_writes", "replay_disk_reads",
     "replay_read_amplification"}};

Outcome<std::vector<Topic>> create_site_topics(Trial& trial) {
  if (trial.options.sample) return create_sample_topics(trial, std::nullopt);
  std::vector<Topic> topics;
  for (const std::int32_t count : site_partition_counts(trial.partitions, trial.options.site.topics)) {
    TRY(topics.emplace_back(),
        trial.broker.create_topic("site", count, std::nullopt, trial.options.topic_configs, trial.deadline));
  }
  return topics;
}

void add_read_phase(Trial& trial, const SitePhase& phase, const ReadPhaseMetrics& ids, Samples& samples) {
  samples.emplace_back(ids.rate, phase.read_bytes == 0 ? 0 : to_mib(phase.read_bytes) / phase.read_seconds);
  samples.emplace_back(ids.p99, phase.writes.percentile_ms(99));
  samples.emplace_back(ids.p50, phase.writes.percentile_ms(50));
  samples.emplace_back(ids.writes, static_cast<double>(phase.writes.count()));
  const double amplification = phase.read_amplification.value_or(0);
  samples.emplace_back(ids.amplification, amplification);
  if (phase.disk) samples.emplace_back(ids.disk_reads, ratio(phase.disk->reads, phase.read_bytes) * kMiB);

  const auto mark = [&](std::initializer_list<std::string_view> marked, std::string_view kind, const std::string& why) {
    for (const std::string_view id : marked)
      trial.marks[id] = {.mark = kind, .mark_reason = fmt::format("{} {}", phase.name, why)};
  };
  const auto all = {ids.rate, ids.p99, ids.p50, ids.disk_reads, ids.amplification};
  if (phase.caught_up && phase.read_bytes < kSiteReadMibMin * kMiB)
    mark(all, kTooSmall,
         fmt::format("read {} MiB, and the minimum is {}", number_text(to_mib(phase.read_bytes)), kSiteReadMibMin));
  else if (decide_round(ids.source, amplification, kRoundAttemptsMax) == RoundDecision::kMark)
    mark(all, kWrongSource, fmt::format("took only {:.2f} bytes per byte from the disk", amplification));
  else if (phase.writes.count() < kSiteWritesMin)
    mark({ids.p99, ids.p50}, kTooSmall,
         fmt::format("had {} writes, and the minimum is {}", phase.writes.count(), kSiteWritesMin));
}

}  // namespace

double site_seconds(const CompareOptions& options) {
  const SiteOptions& site = options.site;
  const double displacement_seconds =
      ratio(tail_displacement_bytes(options), kSiteRecordBytes) / site.records_per_second;
  return 1.5 * site.steady_seconds + 2 * std::min(displacement_seconds, site.steady_seconds) +
         3 * std::min(site.read_seconds, site.steady_seconds);
}

Outcome<Samples> measure_site(Trial& trial) {
  LocalBroker& broker = trial.broker;
  SiteOptions options = trial.options.site;
  options.warm_up_seconds = std::min(3.0, options.steady_seconds / 10);
  options.timeout_seconds = trial.options.timeout_seconds;
  options.is_compacted = enables_compaction(trial.options.topic_configs);
  options.memory_bytes = broker.column() == kKafkaColumn ? 0 : tail_displacement_bytes(trial.options);
  options.sample = trial.options.sample.get();
  options.data_directory = broker.data_directory();
  options.process = broker.process().id();
  options.await_unmapped = [&](const Deadline& deadline) { return broker.wait_until_unmapped(deadline); };
  trial.notify("creating the topics");
  TRY(std::vector<Topic> topics, create_site_topics(trial));
  TRY(const auto fsyncs_before, broker.fsync_count(trial.deadline));
  TRY(SiteResult site, run_site(broker.admin(), std::move(topics), options, trial.deadline, trial.notify));
  TRY(const auto fsyncs_after, broker.fsync_count(trial.deadline));
  const std::uint64_t cached_bytes = PageCacheLimit(options.process, options.data_directory, site.bytes).stop();

  const SitePhase& steady = site.phases.front();
  trial.require(options.steady_seconds, kSiteSecondsMin, "s of steady writes");
  trial.require(static_cast<double>(steady.writes.count()), kSiteWritesMin, "steady writes");
  Samples samples{{"site_p99", steady.writes.percentile_ms(99)},
                  {"site_p50", steady.writes.percentile_ms(50)},
                  {"replay_cached", 100 * ratio(cached_bytes, site.bytes)}};
  if (fsyncs_before) samples.emplace_back("replay_fsyncs", ratio(*fsyncs_after - *fsyncs_before, site.requests));
  if (site.write_amplification) samples.emplace_back("site_write_amplification", *site.write_amplification);
  if (steady.disk) {
    samples.emplace_back("site_disk_reads", static_cast<double>(steady.disk->reads) / steady.seconds);
    samples.emplace_back("site_disk_writes", static_cast<double>(steady.disk->writes) / steady.seconds);
  }
  for (std::size_t i = 1; i < site.phases.size(); ++i)
    add_read_phase(trial, site.phases[i], kReadPhaseMetrics[i - 1], samples);
  trial.site = std::move(site);
  return samples;
}

}  // namespace braid::bench
