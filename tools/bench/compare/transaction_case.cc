#include "tools/bench/compare/transaction_case.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "tools/bench/client/transactional_producers.h"
#include "tools/bench/compare/jvm_warm_up.h"
#include "tools/bench/compare/minimum_size.h"

namespace braid::bench {
namespace {

/// Commits transactions, and then verifies that a read_committed consumer gets all their records.
Outcome<Transfer> run_transactions(Trial& trial, const Quota& quota) {
  constexpr std::size_t kProducers = 16;
  TRY(Traffic traffic, trial.begin_traffic());
  TransactionalProducers producers(traffic.topic(), kDurableWorkload.produce.batch, traffic.ledger());
  TRY(Transfer committed, producers.run(trial.broker.admin(), kProducers, quota, trial.deadline));
  TRY_DO(traffic.consume({.committed_only = true}, trial.deadline));
  return committed;
}

}  // namespace

Outcome<> prepare_transactions(Trial& trial) {
  TRY_DO(trial.broker.admin().await_transaction_log(trial.deadline));
  if (trial.broker.column() == kKafkaColumn) {  // without fsyncs, the JVM makes enough calls to compile its coordinator
    const double seconds = std::min(trial.options.jvm_warm_up_seconds / 3, trial.deadline.seconds_left() / 2);
    TRY_DO(trial.use_topic(false));
    const auto turn = [&](double turn_seconds) -> Outcome<std::vector<double>> {
      TRY(const Transfer committed, run_transactions(trial, {.seconds = turn_seconds}));
      return std::vector{static_cast<double>(committed.requests) / committed.seconds};
    };
    TRY(WarmUp warm_up, repeat_until_steady("transactions", seconds, turn));
    trial.warm_ups.push_back(std::move(warm_up));
  }
  const Topic transaction_log{.name = "__transaction_state"};
  TRY_DO(trial.use_topic(true));
  TRY_DO(trial.broker.set_durable({&transaction_log, 1}, true, trial.deadline));
  TRY_DO(run_transactions(trial, {.seconds = trial.options.quota.seconds / 4, .bytes = trial.options.quota.bytes / 4}));
  return {};
}

Outcome<Samples> measure_transactions(Trial& trial) {
  TRY(const auto fsyncs_before, trial.broker.fsync_count(trial.deadline));
  const double cpu_before = trial.broker.process().cpu_seconds();
  // Kafka commits so few durable transactions that a standard round would be too small.
  Quota quota = trial.options.quota;
  if (trial.broker.column() == kKafkaColumn && !trial.options.has_given_seconds) quota.seconds = kFullQuota.seconds;
  TRY(const Transfer committed, run_transactions(trial, quota));
  const double cpu_seconds = trial.broker.process().cpu_seconds() - cpu_before;
  trial.require(committed.seconds, kRoundSecondsMin, "s per round");
  trial.require_pace(committed.requests, kRoundCommitsMin, "commits");
  TRY(const auto fsyncs_after, trial.broker.fsync_count(trial.deadline));
  Samples samples{{"transaction_rate", static_cast<double>(committed.requests) / committed.seconds},
                  {"transaction_cpu", cpu_microseconds_each(cpu_seconds, committed.requests)},
                  {"transaction_p99", committed.latencies.percentile_ms(99)}};
  if (fsyncs_before)
    samples.emplace_back("fsyncs_per_commit", ratio(*fsyncs_after - *fsyncs_before, committed.requests));
  return samples;
}

}  // namespace braid::bench
