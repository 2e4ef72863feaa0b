#include "broker/bench/compare/lifecycle_cases.h"

#include <functional>

namespace braid::bench {
namespace {

Outcome<Traffic> traffic_on_new_topic(Trial& trial, const std::string& prefix, Settings configs) {
  configs.insert(trial.options.topic_configs.begin(), trial.options.topic_configs.end());
  TRY(const Topic topic,
      trial.broker.create_topic(prefix, trial.partitions, false, std::move(configs), trial.deadline));
  return Traffic::begin(trial.broker.admin(), topic, trial.deadline);
}

std::uint64_t sum_over_files(const Trial& trial, const std::function<std::uint64_t(const FileUsage&)>& bytes_of) {
  std::uint64_t sum = 0;
  for (const FileUsage& file : list_files(trial.broker.data_directory())) sum += bytes_of(file);
  return sum;
}

/// Writes the volume in slices that are smaller than a CommitLog file, so that every file gets some kept records.
Outcome<> write_interleaved(Trial& trial, Traffic& expiring, Traffic& kept) {
  constexpr std::uint64_t kKeptBatches = 4;
  constexpr std::uint64_t kExpiringBatches = 19 * kKeptBatches;
  Producers to_expiring(expiring.topic(), kBulkWorkload.produce, expiring.ledger());
  Producers to_kept(kept.topic(), kBulkWorkload.produce, kept.ledger());
  Load load;
  TRY_DO(to_expiring.connect(load, trial.deadline));
  TRY_DO(to_kept.connect(load, trial.deadline));
  while (expiring.ledger().bytes() + kept.ledger().bytes() < trial.options.quota.bytes) {
    to_expiring.start({.bytes = 0, .batches_min = kExpiringBatches});
    to_kept.start({.bytes = 0, .batches_min = kKeptBatches});
    TRY_DO(load.run_until([&] { return to_expiring.finished() && to_kept.finished(); }, trial.deadline));
  }
  return {};
}

Outcome<> wait_until_empty(Trial& trial, const Topic& topic) {
  TRY(const Offsets ends, trial.broker.admin().offsets(topic, Admin::Position::kLatest, trial.deadline));
  return trial.deadline.poll("records to expire", [&]() -> Outcome<bool> {
    TRY(const Offsets starts, trial.broker.admin().offsets(topic, Admin::Position::kEarliest, trial.deadline));
    return starts == ends;
  });
}

/// Waits until the disk usage has stopped changing, and returns it.
Outcome<std::uint64_t> stable_disk_usage(Trial& trial) {
  constexpr double kStableSeconds = 2.5;                 // five retention checks
  constexpr std::uint64_t kToleranceBytes = 256 * kKiB;  // checkpoints and metadata are written all the time
  std::uint64_t usage = 0;
  std::uint64_t reference = 0;
  double changed_at = seconds_now();
  const auto stable = [&] {
    usage = sum_over_files(trial, &FileUsage::allocated_bytes);
    if (usage > reference + kToleranceBytes || reference > usage + kToleranceBytes) {
      reference = usage;
      changed_at = seconds_now();
    }
    return seconds_now() - changed_at >= kStableSeconds;
  };
  TRY_DO(trial.deadline.poll("the cleaner to finish", stable));
  return usage;
}

std::uint64_t relocated_bytes(const Trial& trial) {
  return sum_over_files(trial, [](const FileUsage& file) {
    return file.path.find("/relocated/") != std::string::npos && file.path.ends_with(".log") ? file.size_bytes : 0;
  });
}

struct IndexedTopic {
  std::string name;
  std::uint64_t data_bytes = 0;
  std::uint64_t queue_bytes = 0;
};

Outcome<std::uint64_t> queue_bytes(const Trial& trial) {
  if (trial.broker.column() != kCommitLogColumn) return std::uint64_t{0};
  return trial.broker.metric(R"(braid_consumequeue_bytes{layout="commitlog"})", trial.deadline);
}

Outcome<IndexedTopic> write_indexed(Trial& trial, const std::string& prefix, const Workload& workload,
                                    std::uint64_t bytes, Settings configs = {}) {
  TRY(Traffic traffic, traffic_on_new_topic(trial, prefix, std::move(configs)));
  TRY(const std::uint64_t before, queue_bytes(trial));
  TRY_DO(traffic.run(workload, {.bytes = bytes}, trial.deadline));
  TRY(const std::uint64_t after, queue_bytes(trial));
  if (after < before) return Failure{"records were deleted during the measurement"};
  return IndexedTopic{traffic.topic().name, traffic.ledger().bytes(), after - before};
}

/// ConsumeQueues are measured by their entries. Their files would understate the lasting cost, because the newest
/// entries stay in the checkpoint, in a compact form, even after a clean shutdown.
double index_percent(const Trial& trial, const IndexedTopic& topic) {
  const std::uint64_t segment_index_bytes = sum_over_files(trial, [&](const FileUsage& file) {
    const bool is_index = file.path.ends_with(".index") || file.path.ends_with(".timeindex");
    return is_index && file.path.find(topic.name) != std::string::npos ? file.size_bytes : 0;
  });
  return 100 * ratio(segment_index_bytes + topic.queue_bytes, topic.data_bytes);
}

}  // namespace

Outcome<Samples> measure_retention(Trial& trial) {
  TRY(Traffic expiring, traffic_on_new_topic(trial, "expiring", {}));
  TRY(Traffic kept, traffic_on_new_topic(trial, "kept", {{"retention.ms", "-1"}}));
  const std::uint64_t written_before = trial.broker.process().statistics().written_bytes;
  TRY_DO(write_interleaved(trial, expiring, kept));
  // Retention is shortened only now, so that the same records expire at once however fast the broker wrote them.
  TRY_DO(trial.broker.admin().set_configs(expiring.topic(), {{"retention.ms", "1"}}, trial.deadline));
  TRY_DO(wait_until_empty(trial, expiring.topic()));
  TRY(const std::uint64_t usage, stable_disk_usage(trial));
  const std::uint64_t written = trial.broker.process().statistics().written_bytes - written_before;
  TRY_DO(kept.consume({}, trial.deadline));
  return Samples{{"retention_space", to_mib(usage)},
                 {"retention_write_amplification", ratio(written, expiring.ledger().bytes() + kept.ledger().bytes())}};
}

Outcome<> prepare_relocated(Trial& trial) {
  const std::uint64_t earlier =
      relocated_bytes(trial);  // the cleaner may move some records as soon as they are written
  TRY_DO(trial.use_data_set());
  if (trial.broker.column() != kCommitLogColumn) return {};
  const std::uint64_t expected = earlier + trial.data_set->ledger().bytes();
  TRY_DO(trial.broker.admin().set_configs(*trial.topic, {{"commitlog.relocate.after.ms", "1"}}, trial.deadline));
  TRY_DO(trial.deadline.poll("records to be relocated", [&] { return relocated_bytes(trial) >= expected; }));
  TRY_DO(stable_disk_usage(trial));
  TRY_DO(trial.data_set->consume({}, trial.deadline));
  return {};
}

Outcome<Samples> measure_relocated(Trial& trial) {
  TRY(const Trial::ColdRead read, trial.read_cold({.only_partition = trial.partitions / 2}));
  return Samples{{"relocated_rate", read.mib_per_second}};
}

Outcome<Samples> measure_indexes(Trial& trial) {
  constexpr Workload kTinyRecords{
      .produce = {.batch = {.record_bytes = 2, .batch_bytes = 2000, .codec = protocol::Codec::kZstd}, .acks = 1}};
  TRY(const IndexedTopic plain, write_indexed(trial, "plain", kBulkWorkload, trial.options.quota.bytes));
  TRY(const IndexedTopic tiny, write_indexed(trial, "tiny", kTinyRecords, trial.options.quota.bytes / 16));
  IndexedTopic compact = tiny;  // segments have only one kind of index
  if (trial.broker.column() == kCommitLogColumn) {
    TRY(compact, write_indexed(trial, "compact", kTinyRecords, trial.options.quota.bytes / 16,
                               {{"consumequeue.format", "compact"}}));
  }
  TRY_DO(trial.broker.process().stop(trial.deadline));
  return Samples{{"index_size", index_percent(trial, plain)},
                 {"tiny_index_size", index_percent(trial, tiny)},
                 {"compact_index_size", index_percent(trial, compact)}};
}

}  // namespace braid::bench
