#include "tools/bench/compare/jvm_warm_up.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

namespace braid::bench {

bool has_stopped_rising(std::span<const double> rates) {
  constexpr std::size_t kWindow = 5;
  constexpr double kRiseMax = 1.05;
  if (rates.size() < 2 * kWindow) return false;
  const auto sum = [](std::span<const double> part) { return std::accumulate(part.begin(), part.end(), 0.0); };
  return sum(rates.last(kWindow)) <= kRiseMax * sum(rates.last(2 * kWindow).first(kWindow));
}

Outcome<> repeat_until_steady(Trial& trial, const std::string& load, double seconds_max,
                              const std::function<Outcome<std::vector<double>>(const Quota&)>& turn) {
  const Quota quota{.seconds = std::min(seconds_max / 4, 1.0), .bytes = std::min(trial.options.quota.bytes, 64 * kMiB)};
  const double begin = seconds_now();
  WarmUp warm_up{.load = load};
  std::vector<std::vector<double>> rates;  // by workload
  while (!warm_up.steady && seconds_now() < begin + seconds_max) {
    TRY(const std::vector<double> latest, turn(quota));
    rates.resize(latest.size());
    for (std::size_t i = 0; i < latest.size(); ++i) rates[i].push_back(latest[i]);
    warm_up.rates.push_back(latest.front());
    warm_up.steady =
        std::ranges::all_of(rates, [](const std::vector<double>& each) { return has_stopped_rising(each); });
  }
  warm_up.seconds = seconds_now() - begin;
  trial.warm_ups.push_back(std::move(warm_up));
  return {};
}

Outcome<> warm_up_jvm(Trial& trial) {
  // The compiler counts calls, so the first workload's requests are small and many.
  constexpr Workload kSmallBatches{
      .mode = Mode::kTail,
      .produce = {.batch = {.record_bytes = 128, .batch_bytes = 512}, .batches_per_request = 4, .acks = 1}};
  constexpr std::int32_t kWarmUpPartitions = 16;
  TRY(const Topic buffered, trial.broker.create_topic("warm-up", kWarmUpPartitions, false, {}, trial.deadline));
  TRY(const Topic durable, trial.broker.create_topic("warm-up", kWarmUpPartitions, true, {}, trial.deadline));
  const auto turn = [&](const Quota& quota) -> Outcome<std::vector<double>> {
    std::vector<double> rates;
    for (const Workload& workload : {kSmallBatches, kDurableWorkload, kTailWorkload}) {
      // An fsync would otherwise wait for the pages that the other workloads have dirtied.
      if (workload.durable) {
        TRY_DO(sync_file_system(trial.broker.data_directory()));
      }
      TRY(Traffic traffic, Traffic::begin(trial.broker.admin(), workload.durable ? durable : buffered, trial.deadline));
      TRY(const WorkloadResult result, traffic.run(workload, quota, trial.deadline));
      rates.push_back(result.produced->records_per_second());
    }
    return rates;
  };
  TRY_DO(repeat_until_steady(trial, "records", trial.options.jvm_warm_up_seconds, turn));
  return trial.broker.delete_topics(trial.deadline);
}

}  // namespace braid::bench
