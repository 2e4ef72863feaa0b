#include "tools/bench/compare/read_cases.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <system_error>

#include "tools/bench/compare/disk_usage.h"
#include "tools/bench/compare/minimum_size.h"

namespace braid::bench {
namespace {

constexpr double kQueuesInFilesPercentMin = 50;

double batches_per_partition(Trial& trial) {
  return ratio(trial.data_set->ledger().records(), kBulkRecordsPerBatch * static_cast<std::uint64_t>(trial.partitions));
}

void require_large_log(Trial& trial) {
  trial.require(batches_per_partition(trial), kReadBatchesMin, "batches per partition");
  trial.require(to_mib(trial.data_set->ledger().bytes()), kLogMibMin, "MiB of log");
  trial.require(trial.queues_in_files_percent, kQueuesInFilesPercentMin, "% of the ConsumeQueues in files");
}

/// The size of the unit files in a topic's folder. A file without a time index is only a copy, which no read uses.
std::uint64_t written_queue_bytes(Trial& trial, const std::string& folder) {
  return sum_over_files(trial, [&](const FileUsage& file) -> std::uint64_t {
    if (file.path.find(folder) == std::string::npos) return 0;
    std::string times = trial.broker.data_directory() + "/" + file.path + ".times";
    times[times.rfind('/')] = '-';
    std::error_code missing;
    return std::filesystem::exists(times, missing) ? std::min(file.size_bytes, file.allocated_bytes) : 0;
  });
}

/// Braid writes its ConsumeQueues in rounds, after about 1.7 million records of any topic. In a log of a realistic age
/// that has long happened, so this provokes a round and waits for it.
Outcome<> move_queues_to_files(Trial& trial) {
  constexpr ProduceShape kTinyRecords{.batch = {.record_bytes = 1, .batch_bytes = 1000}, .acks = 1};
  constexpr std::uint64_t kTinyBatches = 1800;
  constexpr std::uint64_t kQueueBytesPerRecord = 20;
  constexpr double kWriteOutSecondsMax = 10;
  TRY(const Topic other,
      trial.broker.create_topic("filler", 1, false, {{"consumequeue.format", "rocketmq"}}, trial.deadline));
  TRY(Traffic filler, Traffic::begin(trial.broker.admin(), other, trial.deadline));
  TRY_DO(filler.produce(kTinyRecords, {.bytes = 0, .batches_min = kTinyBatches}, trial.deadline));
  const std::string folder = "/consumequeue/" + trial.data_set->topic().name + "/";
  const double end = seconds_now() + kWriteOutSecondsMax;
  return trial.deadline.poll("the ConsumeQueues to be written", [&] {
    const std::uint64_t bytes = written_queue_bytes(trial, folder);
    trial.queues_in_files_percent = 100 * ratio(bytes, kQueueBytesPerRecord * trial.data_set->ledger().records());
    return trial.queues_in_files_percent >= 90 || seconds_now() > end;
  });
}

}  // namespace

Outcome<> use_shared_log(Trial& trial) {
  if (trial.has_shared_log) return {};
  TRY_DO(trial.complete_data_set(trial.options.log_bytes_at(trial.partitions)));
  trial.has_shared_log = true;
  require_large_log(trial);
  if (!has_commit_log(trial.broker.column()) || !trial.shortfall.empty()) return {};
  return move_queues_to_files(trial);
}

Outcome<> prepare_warm(Trial& trial) {
  TRY_DO(use_shared_log(trial));
  TRY_DO(trial.data_set->consume({}, trial.deadline));
  return {};
}

Outcome<Samples> measure_warm(Trial& trial) {
  require_large_log(trial);
  const ProcessStatistics before = trial.broker.process().statistics();
  Transfer read;
  do {
    TRY(const Transfer pass, trial.data_set->consume({}, trial.deadline));
    add_transfer(read, pass);
  } while (read.seconds < trial.options.read_seconds_min());
  const ProcessStatistics after = trial.broker.process().statistics();
  trial.disk_bytes_per_byte = ratio(after.read_bytes - before.read_bytes, read.bytes);
  return Samples{{"warm_rate", read.mib_per_second()},
                 {"warm_cpu", cpu_per_gb(after.cpu_seconds - before.cpu_seconds, read)}};
}

Outcome<Samples> measure_cold_one(Trial& trial) {
  require_large_log(trial);
  TRY(const ColdRead read, trial.read_single_partitions());
  Samples samples{{"cold_one_rate", read.transfer.mib_per_second()},
                  {"cold_one_read_amplification", read.amplification}};
  trial.add_disk_reads(samples, "cold_one_disk_reads", read);
  return samples;
}

Outcome<Samples> measure_cold_all(Trial& trial) {
  require_large_log(trial);
  const auto consume = [&] { return trial.data_set->consume({}, trial.deadline); };
  TRY(const ColdRead read, trial.read_cold(trial.data_set->ledger().bytes(), consume));
  Samples samples{{"cold_all_rate", read.transfer.mib_per_second()},
                  {"cold_all_read_amplification", read.amplification},
                  {"cold_all_cached", read.cached_percent_max}};
  trial.add_disk_reads(samples, "cold_all_disk_reads", read);
  return samples;
}

}  // namespace braid::bench
