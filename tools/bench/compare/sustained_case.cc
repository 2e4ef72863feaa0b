#include "tools/bench/compare/sustained_case.h"

#include <fmt/core.h>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "tools/bench/compare/minimum_size.h"
#include "tools/bench/compare/site_case.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

/// A rate fails at once when a record has waited this long.
constexpr double kSustainedLagSecondsMax = 2;
/// Acknowledgements may fall behind by this share of the time, because their latency varies.
constexpr double kSustainedLagGrowthMax = 0.03;
/// Relocation leaves a partition alone until it has enough for a copy.
constexpr double kUnrelocatedBytesPerPartition = 64 * kKiB;

struct RateAttempt {
  SiteResult site;
  std::string_view laggard = {};  // what fell behind; empty if the rate passed
};

double site_mib_per_second(double records_per_second) { return records_per_second * to_mib(kSiteRecordBytes); }

Outcome<RateAttempt> attempt_rate(Trial& trial, double records_per_second) {
  LocalBroker& broker = trial.broker;
  const auto relocated_bytes = [&] { return broker.relocated_bytes(trial.deadline); };
  const bool relocates = broker.column() == kHybridColumn;
  TRY(std::vector<Topic> topics, create_site_topics(trial));
  TRY(const std::uint64_t relocated_before, relocates ? relocated_bytes() : Outcome<std::uint64_t>(0U));

  std::vector<double> lags;
  std::vector<double> unrelocated;
  SiteOptions options = site_options_of(trial);
  options.records_per_second = records_per_second;
  options.steady_seconds = trial.options.sustained_seconds;
  options.warm_up_seconds = options.steady_seconds / 20;
  options.rounds = 1;
  options.backlog_bytes = 0;
  options.steady_only = true;
  options.watch = [&](const SiteProgress& progress) -> Outcome<bool> {
    lags.push_back(progress.lag_seconds);
    if (relocates) {
      TRY(const std::uint64_t relocated, relocated_bytes());
      unrelocated.push_back(static_cast<double>(progress.acknowledged_bytes) -
                            static_cast<double>(relocated - relocated_before));
    }
    return progress.lag_seconds <= kSustainedLagSecondsMax;
  };
  RateAttempt attempt;
  TRY(attempt.site, run_site(broker.admin(), std::move(topics), options, trial.deadline, [](const std::string&) {}));
  // Relocation copies from memory for as long as its backlog fits into the tail.
  const double harmless_bytes =
      static_cast<double>(options.memory_bytes) + kUnrelocatedBytesPerPartition * trial.partitions;
  if (lags.back() > kSustainedLagSecondsMax || !keeps_up(lags, 0, kSustainedLagGrowthMax * options.steady_seconds / 3))
    attempt.laggard = "the acknowledgements";
  else if (relocates && !keeps_up(unrelocated, harmless_bytes, 0))
    attempt.laggard = "relocation";
  TRY_DO(broker.delete_topics(trial.deadline));
  TRY_DO(broker.settle(trial.deadline));
  return attempt;
}

}  // namespace

std::optional<double> RateSearch::next() const {
  constexpr double kResolution = 1.1;
  if (passed_ && failed_) {
    if (*failed_ <= *passed_ * kResolution) return std::nullopt;
    return std::sqrt(*passed_ * *failed_);
  }
  if (!passed_ && !failed_) return first_;
  const double rate = passed_ ? 2 * *passed_ : *failed_ / 2;
  if (rate < lowest_ || rate > highest_) return std::nullopt;
  return rate;
}

bool keeps_up(std::span<const double> backlog, double harmless, double growth_max) {
  const std::size_t third = backlog.size() / 3;
  if (third == 0) return false;
  const auto mean = [](std::span<const double> part) {
    return std::accumulate(part.begin(), part.end(), 0.0) / static_cast<double>(part.size());
  };
  const double last = mean(backlog.last(third));
  return last <= harmless || last <= mean(backlog.last(2 * third).first(third)) + growth_max;
}

Outcome<Samples> measure_sustained(Trial& trial) {
  const CompareOptions& options = trial.options;
  const double site_rate = options.site.records_per_second;
  RateSearch search(4 * site_rate, site_rate / 4, kSustainedFactorMax * site_rate);
  std::optional<SiteResult> best;
  while (const std::optional<double> rate = search.next()) {
    trial.deadline = trial.time_limit.within(options.sustained_seconds + options.timeout_seconds);
    TRY(RateAttempt attempt, attempt_rate(trial, *rate));
    const bool has_passed = attempt.laggard.empty();
    trial.notify(fmt::format("{} MiB/s: {}", number_text(site_mib_per_second(*rate)),
                             has_passed ? "sustained" : fmt::format("{} fell behind", attempt.laggard)));
    search.record(*rate, has_passed);
    if (has_passed) best = std::move(attempt.site);
  }
  if (!best) return Failure{"no rate was sustained; lower --site-rate"};
  trial.require(options.sustained_seconds, kSiteSecondsMin, "s at each rate");
  Samples samples{{"sustained_rate", site_mib_per_second(*search.highest_passed())},
                  {"sustained_p99", best->phases.front().writes.percentile_ms(99)}};
  if (best->write_amplification) samples.emplace_back("sustained_write_amplification", *best->write_amplification);
  trial.require_own_io(best->bytes_are_own, "sustained_write_amplification");
  if (search.lowest_failed())
    samples.emplace_back("sustained_failed_rate", site_mib_per_second(*search.lowest_failed()));
  else if (trial.shortfall.empty())
    trial.shortfall = "no rate was too high; raise --site-rate";
  return samples;
}

}  // namespace braid::bench
