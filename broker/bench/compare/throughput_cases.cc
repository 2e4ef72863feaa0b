#include "broker/bench/compare/throughput_cases.h"

#include <fmt/core.h>

#include "broker/bench/host/machine.h"

namespace braid::bench {
namespace {

struct MeasuredWrite {
  Transfer transfer;
  ProcessStatistics before;
  ProcessStatistics after;

  double amplification() const { return ratio(after.written_bytes - before.written_bytes, transfer.bytes); }
};

/// Writes for one round and then verifies. The statistics include deferred work, but not the verification.
Outcome<MeasuredWrite> measure_write(Trial& trial, const ProduceShape& shape) {
  TRY(Traffic traffic, trial.begin_traffic());
  MeasuredWrite write;
  write.before = trial.broker.process().statistics();
  TRY(write.transfer, traffic.produce(shape, trial.options.quota, trial.deadline));
  TRY_DO(trial.broker.settle(trial.deadline));
  write.after = trial.broker.process().statistics();
  TRY_DO(traffic.consume({}, trial.deadline));
  return write;
}

Outcome<WorkloadResult> run_round(Trial& trial, const Workload& workload) {
  TRY(Traffic traffic, trial.begin_traffic());
  prefault_free_memory(trial.options.quota.bytes);
  return traffic.run(workload, trial.options.quota, trial.deadline);
}

/// The partition layout and Kafka remove a deleted topic's directories in the background. That loads the disk, but
/// takes too little CPU for settle() to notice. Half of the step's time is left for the measurement.
Outcome<> wait_for_deletions(const Trial& trial) {
  const double end = seconds_now() + trial.deadline.seconds_left() / 2;
  const std::string data = trial.broker.data_directory();
  return trial.deadline.poll("deleted partitions to be removed", [&] {
    for (const std::string& name : list_names(trial.broker.column() == kKafkaColumn ? data : data + "/shard-0"))
      if (name.ends_with("-delete")) return seconds_now() > end;
    return true;
  });
}

}  // namespace

Outcome<> rehearse(Trial& trial, const Workload& workload) {
  TRY_DO(trial.use_topic(workload.durable));
  TRY(Traffic traffic, trial.begin_traffic());
  TRY_DO(traffic.run(workload, {.seconds = trial.options.quota.seconds / 2, .bytes = trial.options.quota.bytes / 2},
                     trial.deadline));
  return {};
}

Outcome<> prepare_warm(Trial& trial) {
  TRY_DO(trial.use_data_set());
  TRY_DO(trial.data_set->consume({}, trial.deadline));
  return {};
}

Outcome<Samples> measure_creation(Trial& trial) {
  if (const std::optional<Topic> previous = std::exchange(trial.topic, std::nullopt)) {
    TRY_DO(trial.broker.admin().delete_own_topic(previous->name, trial.deadline));
    TRY_DO(trial.broker.settle(trial.deadline));
    TRY_DO(wait_for_deletions(trial));
  }
  const double begin = seconds_now();
  TRY_DO(trial.create_topic());
  return Samples{{"create_time", (seconds_now() - begin) * kMillisecondsPerSecond}};
}

Outcome<Samples> measure_durable_writes(Trial& trial) {
  TRY(const auto fsyncs_before, trial.broker.fsync_count(trial.deadline));
  TRY(const MeasuredWrite write, measure_write(trial, kDurableWorkload.produce));
  TRY(const auto fsyncs_after, trial.broker.fsync_count(trial.deadline));
  Samples samples{{"durable_rate", write.transfer.records_per_second()},
                  {"durable_p99", write.transfer.latencies.percentile_ms(99)},
                  {"durable_write_amplification", write.amplification()}};
  if (fsyncs_before)
    samples.emplace_back("fsyncs_per_ack", ratio(*fsyncs_after - *fsyncs_before, write.transfer.requests));
  return samples;
}

Outcome<Samples> measure_bulk_writes(Trial& trial) {
  constexpr std::uint64_t kGB = 1'000'000'000;
  prefault_free_memory(trial.options.quota.bytes);
  TRY(const MeasuredWrite write, measure_write(trial, kBulkWorkload.produce));
  return Samples{
      {"bulk_rate", write.transfer.mib_per_second()},
      {"bulk_write_amplification", write.amplification()},
      {"cpu_per_gb", (write.after.cpu_seconds - write.before.cpu_seconds) / ratio(write.transfer.bytes, kGB)},
      {"memory", to_mib(write.after.anonymous_bytes)},
      {"descriptors", static_cast<double>(write.after.descriptors)},
      {"files", static_cast<double>(list_files(trial.broker.data_directory()).size())}};
}

Outcome<Samples> measure_tail(Trial& trial) {
  TRY(const WorkloadResult result, run_round(trial, kTailWorkload));
  return Samples{{"tail_rate", result.consumed->mib_per_second()}};
}

Outcome<Samples> measure_custom(Trial& trial) {
  TRY(const WorkloadResult result, run_round(trial, trial.options.workload));
  const Transfer& counted = result.consumed ? *result.consumed : *result.produced;
  const Transfer& timed = result.produced ? *result.produced : *result.consumed;
  return Samples{{"custom_rate", counted.records_per_second()},
                 {"custom_p99", result.end_to_end.value_or(timed.latencies).percentile_ms(99)}};
}

Outcome<Samples> measure_lagging(Trial& trial) {
  trial.data_set.reset();
  TRY_DO(trial.use_data_set());
  TRY_DO(trial.broker.settle(trial.deadline));
  prefault_free_memory(trial.options.quota.bytes);
  const std::uint64_t before = trial.broker.process().statistics().read_bytes;
  TRY(const Transfer read, trial.data_set->consume({}, trial.deadline));
  const std::uint64_t from_disk = trial.broker.process().statistics().read_bytes - before;
  return Samples{{"lagging_rate", read.mib_per_second()}, {"lagging_disk_reads", ratio(from_disk, read.bytes)}};
}

Outcome<Samples> measure_warm(Trial& trial) {
  TRY(const Transfer read, trial.data_set->consume({}, trial.deadline));
  return Samples{{"warm_rate", read.mib_per_second()}};
}

Outcome<Samples> measure_cold_one(Trial& trial) {
  TRY(const Trial::ColdRead read, trial.read_cold({.only_partition = trial.partitions / 2}));
  return Samples{{"cold_one_rate", read.mib_per_second}, {"cold_one_read_amplification", read.amplification}};
}

Outcome<Samples> measure_cold_all(Trial& trial) {
  TRY(const Trial::ColdRead read, trial.read_cold({}));
  return Samples{{"cold_all_rate", read.mib_per_second}, {"cold_all_read_amplification", read.amplification}};
}

Outcome<Samples> measure_restart(Trial& trial) {
  TRY(Traffic traffic, trial.fill());
  trial.broker.process().kill();
  const double begin = seconds_now();
  TRY_DO(trial.broker.restart(trial.deadline));
  TRY(const Offsets ends, trial.broker.admin().offsets(*trial.topic, Admin::Position::kLatest, trial.deadline));
  const double seconds = seconds_now() - begin;
  for (std::int32_t partition = 0; partition < trial.partitions; ++partition) {
    const std::int64_t end = ends[static_cast<std::size_t>(partition)];
    if (end != traffic.ledger().end_offset(partition))
      return Failure{fmt::format(
          "verification failed in partition {}: it ended at offset {} before the restart and at {} after it", partition,
          traffic.ledger().end_offset(partition), end)};
  }
  TRY_DO(traffic.consume({}, trial.deadline));
  return Samples{{"restart_time", seconds * kMillisecondsPerSecond}};
}

}  // namespace braid::bench
