#include "tools/bench/compare/jvm_warm_up.h"

#include <fmt/core.h>

#include <algorithm>
#include <numeric>

#include "tools/bench/compare/trial.h"

namespace braid::bench {

bool has_stopped_rising(std::span<const double> rates) {
  constexpr std::size_t kWindow = 5;
  constexpr double kRiseMax = 1.05;
  if (rates.size() < 2 * kWindow) return false;
  const auto sum = [](std::span<const double> part) { return std::accumulate(part.begin(), part.end(), 0.0); };
  return sum(rates.last(kWindow)) <= kRiseMax * sum(rates.last(2 * kWindow).first(kWindow));
}

Outcome<WarmUp> repeat_until_steady(const std::string& load, double seconds_max,
                                    const std::function<Outcome<std::vector<double>>(double)>& turn) {
  const double begin = seconds_now();
  WarmUp warm_up{.load = load};
  std::vector<std::vector<double>> rates;  // by workload
  while (!warm_up.steady && seconds_now() < begin + seconds_max) {
    TRY(const std::vector<double> latest, turn(std::min(seconds_max / 4, 1.0)));
    rates.resize(latest.size());
    for (std::size_t i = 0; i < latest.size(); ++i) rates[i].push_back(latest[i]);
    warm_up.rates.push_back(latest.front());
    warm_up.steady =
        std::ranges::all_of(rates, [](const std::vector<double>& each) { return has_stopped_rising(each); });
  }
  warm_up.seconds = seconds_now() - begin;
  return warm_up;
}

Outcome<WarmUp> warm_up_jvm(Admin& admin, std::int16_t replication_factor, double seconds_max,
                            const Deadline& deadline) {
  // The compiler counts calls and not bytes, so the requests are small and many. That also spares the disk.
  constexpr Workload kSmallBatches{
      .mode = Mode::kTail, .produce = {.batch = {.record_bytes = 16, .batch_bytes = 64}, .batches_per_request = 4}};
  constexpr std::int32_t kWarmUpPartitions = 16;
  const auto create = [&](std::string_view name, const Settings& configs) {
    return admin.create_topic(
        {fmt::format("warm-up-{}-{}", name, wall_time_ms()), kWarmUpPartitions, configs, replication_factor}, deadline);
  };
  TRY(const Topic buffered, create("buffered", {}));
  TRY(const Topic durable, create("durable", {{"flush.messages", "1"}}));
  TRY(const Topic stored, create("stored", {}));
  TRY(Traffic backlog, Traffic::begin(admin, stored, deadline));
  TRY_DO(backlog.produce({}, {.seconds = seconds_max / 4, .bytes = 32 * kMiB}, deadline));
  const auto write = [&](const Topic& topic, const Workload& workload, const Quota& quota) -> Outcome<double> {
    TRY(Traffic traffic, Traffic::begin(admin, topic, deadline));
    TRY(const WorkloadResult result, traffic.run(workload, quota, deadline));
    return result.produced->records_per_second();
  };
  const auto turn = [&](double seconds) -> Outcome<std::vector<double>> {
    TRY(const double small_rate, write(buffered, kSmallBatches, {.seconds = seconds}));
    TRY(const double durable_rate, write(durable, kDurableWorkload, {.seconds = seconds / 6}));
    TRY_DO(write(buffered, kTailWorkload, {.seconds = seconds, .bytes = 4 * kMiB}));  // too short to have a rate
    Transfer read;
    while (read.seconds < seconds / 5) {
      TRY(const Transfer pass, backlog.consume({}, deadline));
      add_transfer(read, pass);
    }
    return std::vector{small_rate, durable_rate, read.mib_per_second()};
  };
  TRY(WarmUp warm_up, repeat_until_steady("records", seconds_max, turn));
  for (const Topic* topic : {&buffered, &durable, &stored}) {
    TRY_DO(admin.delete_own_topic(topic->name, deadline));
  }
  return warm_up;
}

}  // namespace braid::bench
