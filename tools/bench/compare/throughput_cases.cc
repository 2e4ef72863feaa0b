#include "tools/bench/compare/throughput_cases.h"

#include <fmt/core.h>

#include "tools/bench/compare/minimum_size.h"
#include "tools/bench/host/machine.h"

namespace braid::bench {
namespace {

struct MeasuredWrite {
  Transfer transfer;
  ProcessStatistics before;
  ProcessStatistics after;

  double cpu_seconds() const { return after.cpu_seconds - before.cpu_seconds; }
  double amplification() const { return ratio(after.written_bytes - before.written_bytes, transfer.bytes); }
};

/// The statistics include deferred work.
Outcome<MeasuredWrite> measure_append(Trial& trial, Traffic& traffic, const ProduceShape& shape, const Quota& quota) {
  MeasuredWrite write;
  write.before = trial.broker.process().statistics();
  TRY(write.transfer, traffic.produce(shape, quota, trial.deadline));
  TRY_DO(trial.broker.settle(trial.deadline));
  write.after = trial.broker.process().statistics();
  return write;
}

/// Writes for one round, and verifies the records after the measurement.
Outcome<MeasuredWrite> measure_write(Trial& trial, const Topic& topic, const ProduceShape& shape, const Quota& quota) {
  TRY(Traffic traffic, Traffic::begin(trial.broker.admin(), topic, trial.deadline));
  TRY(MeasuredWrite write, measure_append(trial, traffic, shape, quota));
  TRY_DO(traffic.consume({}, trial.deadline));
  return write;
}

Outcome<MeasuredWrite> measure_bulk_round(Trial& trial) {
  const Quota quota = trial.options.volume_quota();
  if (!trial.bulk_fills_log) return measure_write(trial, *trial.topic, kBulkWorkload.produce, quota);
  // The read cases verify these records.
  Outcome<MeasuredWrite> write = measure_append(trial, *trial.data_set, kBulkWorkload.produce, quota);
  if (write.has_error()) trial.data_set.reset();
  return write;
}

Quota rehearsal_quota(const CompareOptions& options) {
  return {.seconds = options.quota.seconds / 4, .bytes = options.quota.bytes / 4};
}

struct MeasuredRound {
  WorkloadResult result;
  double cpu_seconds = 0;
};

Outcome<MeasuredRound> run_round(Trial& trial, const Workload& workload, const Quota& quota) {
  TRY(Traffic traffic, trial.begin_traffic());
  prefault_free_memory(trial.options.quota.bytes);
  const double before = trial.broker.process().cpu_seconds();
  TRY(WorkloadResult result, traffic.run(workload, quota, trial.deadline));
  return MeasuredRound{std::move(result), trial.broker.process().cpu_seconds() - before};
}

void require_bulk_volume(Trial& trial, const Transfer& transfer) {
  trial.require(to_mib(transfer.bytes), kVolumeMibMin, "MiB per round");
  trial.require(ratio(transfer.records, kBulkRecordsPerBatch * static_cast<std::uint64_t>(trial.partitions)),
                kWrittenBatchesMin, "batches per partition");
}

std::uint64_t file_count(const Trial& trial) { return list_files(trial.broker.data_directory()).size(); }

}  // namespace

Outcome<> rehearse(Trial& trial, const Workload& workload) {
  TRY_DO(trial.use_topic(workload.durable));
  TRY(Traffic traffic, trial.begin_traffic());
  TRY_DO(traffic.run(workload, rehearsal_quota(trial.options), trial.deadline));
  return {};
}

Outcome<> prepare_default_writes(Trial& trial) {
  TRY(trial.default_topic, trial.new_topic("defaults", std::nullopt));
  TRY_DO(measure_write(trial, *trial.default_topic, kDurableWorkload.produce, rehearsal_quota(trial.options)));
  return {};
}

Outcome<> prepare_bulk_writes(Trial& trial) {
  TRY_DO(rehearse(trial, kBulkWorkload));
  if (!trial.bulk_fills_log) return {};
  TRY_DO(trial.begin_data_set());
  return trial.fill(*trial.data_set, 0);  // the first write to a partition creates its files
}

Outcome<Samples> measure_creation(Trial& trial) {
  if (const std::optional<Topic> previous = std::exchange(trial.topic, std::nullopt)) {
    TRY_DO(trial.broker.admin().delete_own_topic(previous->name, trial.deadline));
    TRY_DO(trial.broker.wait_for_deletions(trial.deadline));
    TRY_DO(trial.broker.settle(trial.deadline));
  }
  const std::uint64_t files_before = file_count(trial);
  const double begin = seconds_now();
  TRY_DO(trial.create_topic());
  const double seconds = seconds_now() - begin;
  return Samples{{"create_time", seconds * kMillisecondsPerSecond},
                 {"create_files", static_cast<double>(std::max(file_count(trial), files_before) - files_before)}};
}

Outcome<Samples> measure_durable_writes(Trial& trial) {
  TRY(const auto fsyncs_before, trial.broker.fsync_count(trial.deadline));
  TRY(const MeasuredWrite write, measure_write(trial, *trial.topic, kDurableWorkload.produce, trial.options.quota));
  TRY(const auto fsyncs_after, trial.broker.fsync_count(trial.deadline));
  trial.require(write.transfer.seconds, kRoundSecondsMin, "s per round");
  trial.require_pace(write.transfer.requests, kRoundRequestsMin, "requests");
  Samples samples{{"durable_rate", write.transfer.records_per_second()},
                  {"durable_p99", write.transfer.latencies.percentile_ms(99)},
                  {"durable_cpu", cpu_microseconds_each(write.cpu_seconds(), write.transfer.requests)},
                  {"durable_write_amplification", write.amplification()}};
  if (fsyncs_before)
    samples.emplace_back("fsyncs_per_ack", ratio(*fsyncs_after - *fsyncs_before, write.transfer.requests));
  return samples;
}

Outcome<Samples> measure_default_writes(Trial& trial) {
  TRY(const auto fsyncs_before, trial.broker.fsync_count(trial.deadline));
  TRY(const MeasuredWrite write,
      measure_write(trial, *trial.default_topic, kDurableWorkload.produce, trial.options.quota));
  TRY(const auto fsyncs_after, trial.broker.fsync_count(trial.deadline));
  trial.require_time_or_volume(write.transfer);
  Samples samples{{"defaults_rate", write.transfer.records_per_second()},
                  {"defaults_cpu", cpu_microseconds_each(write.cpu_seconds(), write.transfer.requests)}};
  if (fsyncs_before)
    samples.emplace_back("defaults_fsyncs", ratio(*fsyncs_after - *fsyncs_before, write.transfer.requests));
  return samples;
}

Outcome<Samples> measure_bulk_writes(Trial& trial) {
  prefault_free_memory(trial.options.quota.bytes);
  TRY(const MeasuredWrite write, measure_bulk_round(trial));
  require_bulk_volume(trial, write.transfer);
  return Samples{{"bulk_rate", write.transfer.mib_per_second()},
                 {"bulk_write_amplification", write.amplification()},
                 {"cpu_per_gb", cpu_per_gb(write.cpu_seconds(), write.transfer)},
                 {"memory", to_mib(write.after.anonymous_bytes)},
                 {"descriptors", static_cast<double>(write.after.descriptors)},
                 {"files", static_cast<double>(file_count(trial))}};
}

Outcome<Samples> measure_tail(Trial& trial) {
  TRY(const MeasuredRound round, run_round(trial, kTailWorkload, trial.options.volume_quota()));
  const Transfer& consumed = *round.result.consumed;
  require_bulk_volume(trial, consumed);
  return Samples{{"tail_rate", consumed.mib_per_second()}, {"tail_cpu", cpu_per_gb(round.cpu_seconds, consumed)}};
}

Outcome<Samples> measure_custom(Trial& trial) {
  TRY(const auto fsyncs_before, trial.broker.fsync_count(trial.deadline));
  TRY(const MeasuredRound round, run_round(trial, trial.options.workload, trial.options.quota));
  TRY(const auto fsyncs_after, trial.broker.fsync_count(trial.deadline));
  const WorkloadResult& result = round.result;
  const Transfer& counted = result.consumed ? *result.consumed : *result.produced;
  const Transfer& timed = result.produced ? *result.produced : *result.consumed;
  trial.require_time_or_volume(timed);
  Samples samples{{"custom_rate", counted.records_per_second()},
                  {"custom_p99", result.end_to_end.value_or(timed.latencies).percentile_ms(99)},
                  {"custom_cpu", cpu_microseconds_each(round.cpu_seconds, counted.records)}};
  if (fsyncs_before)
    samples.emplace_back("custom_fsyncs", 1000 * ratio(*fsyncs_after - *fsyncs_before, counted.records));
  return samples;
}

Outcome<Samples> measure_restart(Trial& trial) {
  TRY(Traffic traffic, trial.begin_traffic());
  TRY_DO(trial.fill(traffic, trial.options.full ? trial.options.quota.bytes : trial.options.quota.bytes / 2));
  trial.require(to_mib(traffic.ledger().bytes()), kRestartMibMin, "MiB written");
  trial.broker.process().kill();
  const double begin = seconds_now();
  TRY_DO(trial.broker.restart(trial.deadline));
  TRY(const Offsets ends, trial.broker.admin().offsets(*trial.topic, Admin::Position::kLatest, trial.deadline));
  const double seconds = seconds_now() - begin;
  const double cpu_seconds = trial.broker.process().cpu_seconds();
  for (std::int32_t partition = 0; partition < trial.partitions; ++partition) {
    const std::int64_t end = ends[static_cast<std::size_t>(partition)];
    if (end != traffic.ledger().end_offset(partition))
      return Failure{fmt::format(
          "verification failed in partition {}: it ended at offset {} before the restart and at {} after it", partition,
          traffic.ledger().end_offset(partition), end)};
  }
  TRY_DO(traffic.consume({}, trial.deadline));
  return Samples{{"restart_time", seconds * kMillisecondsPerSecond},
                 {"restart_cpu", cpu_seconds * kMillisecondsPerSecond},
                 {"restart_files", static_cast<double>(file_count(trial))}};
}

}  // namespace braid::bench
