#include "tools/bench/compare/lifecycle_cases.h"

#include <algorithm>
#include <utility>

#include "tools/bench/compare/disk_usage.h"
#include "tools/bench/compare/minimum_size.h"

namespace braid::bench {
namespace {

Outcome<Traffic> traffic_on_new_topic(Trial& trial, const std::string& prefix, Settings configs) {
  TRY(const Topic topic, trial.new_topic(prefix, false, std::move(configs)));
  return Traffic::begin(trial.broker.admin(), topic, trial.deadline);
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

std::uint64_t relocated_bytes(const Trial& trial) {
  return sum_over_files(trial, [](const FileUsage& file) {
    return file.path.find("/relocated/") != std::string::npos && file.path.ends_with(".log") ? file.size_bytes : 0;
  });
}

struct IndexedTopic {
  std::string name;
  std::uint64_t records = 0;
  std::uint64_t data_bytes = 0;
  std::uint64_t queue_bytes = 0;
};

Outcome<IndexedTopic> write_indexed(Trial& trial, const std::string& prefix, const Workload& workload,
                                    std::uint64_t bytes, Settings configs = {}) {
  TRY(Traffic traffic, traffic_on_new_topic(trial, prefix, std::move(configs)));
  TRY(const std::uint64_t before, queue_bytes(trial));
  TRY_DO(traffic.run(workload, {.bytes = bytes}, trial.deadline));
  TRY(const std::uint64_t after, queue_bytes(trial));
  if (after < before) return Failure{"records were deleted during the measurement"};
  const BatchShape& batch = workload.produce.batch;
  const std::uint64_t batches = traffic.ledger().records() / (batch.batch_bytes / batch.record_bytes);
  trial.require(ratio(batches, static_cast<std::uint64_t>(trial.partitions)), kReadBatchesMin, "batches per partition");
  return IndexedTopic{traffic.topic().name, traffic.ledger().records(), traffic.ledger().bytes(), after - before};
}

std::uint64_t index_bytes(const Trial& trial, const IndexedTopic& topic) {
  return segment_index_bytes(trial, topic.name) + topic.queue_bytes;
}

double index_percent(const Trial& trial, const IndexedTopic& topic) {
  return 100 * ratio(index_bytes(trial, topic), topic.data_bytes);
}

}  // namespace

Outcome<Samples> measure_retention(Trial& trial) {
  TRY(Traffic expiring, traffic_on_new_topic(trial, "expiring", {}));
  TRY(Traffic kept, traffic_on_new_topic(trial, "kept", {{"retention.ms", "-1"}}));
  const std::uint64_t written_before = trial.broker.process().statistics().written_bytes;
  TRY_DO(write_interleaved(trial, expiring, kept));
  // Retention is shortened only now, so that the same records expire at once however fast the broker wrote them.
  TRY_DO(expire_records(trial, {&expiring.topic(), 1}));
  trial.require(to_mib(expiring.ledger().bytes() + kept.ledger().bytes()), kVolumeMibMin, "MiB written");
  TRY(const std::uint64_t usage, stable_disk_usage(trial));
  const std::uint64_t written = trial.broker.process().statistics().written_bytes - written_before;
  TRY_DO(kept.consume({}, trial.deadline));
  return Samples{{"retention_space", to_mib(usage)},
                 {"retention_shared_space", to_mib(bytes_outside_segments(trial))},
                 {"retention_write_amplification", ratio(written, expiring.ledger().bytes() + kept.ledger().bytes())}};
}

Outcome<> prepare_relocated(Trial& trial) {
  const std::uint64_t earlier =
      relocated_bytes(trial);  // the cleaner may move some records as soon as they are written
  TRY_DO(trial.create_data_set(trial.options.quota.bytes));
  if (trial.broker.column() != kCommitLogColumn) return {};
  const std::uint64_t expected = earlier + trial.data_set->ledger().bytes();
  TRY_DO(trial.broker.admin().set_configs(trial.data_set->topic(), {{"commitlog.relocate.after.ms", "1"}},
                                          trial.deadline));
  TRY_DO(trial.deadline.poll("records to be relocated", [&] { return relocated_bytes(trial) >= expected; }));
  TRY_DO(stable_disk_usage(trial));
  TRY_DO(trial.data_set->consume({}, trial.deadline));
  return {};
}

Outcome<Samples> measure_relocated(Trial& trial) {
  TRY(const ColdRead read, trial.read_single_partitions());
  Samples samples{{"relocated_rate", read.transfer.mib_per_second()},
                  {"relocated_read_amplification", read.amplification}};
  if (read.disk_reads_per_mib) samples.emplace_back("relocated_disk_reads", *read.disk_reads_per_mib);
  return samples;
}

Outcome<Samples> measure_indexes(Trial& trial) {
  constexpr Workload kTinyRecords{
      .produce = {.batch = {.record_bytes = 2, .batch_bytes = 2000, .codec = protocol::Codec::kZstd}, .acks = 1}};
  TRY(const IndexedTopic plain, write_indexed(trial, "plain", kBulkWorkload, trial.options.quota.bytes));
  TRY(const IndexedTopic tiny, write_indexed(trial, "tiny", kTinyRecords, trial.options.quota.bytes / 8));
  IndexedTopic compact = tiny;  // segments have only one kind of index
  if (trial.broker.column() == kCommitLogColumn) {
    TRY(compact, write_indexed(trial, "compact", kTinyRecords, trial.options.quota.bytes / 8,
                               {{"consumequeue.format", "compact"}}));
  }
  TRY_DO(trial.broker.process().stop(trial.deadline));
  return Samples{{"index_size", index_percent(trial, plain)},
                 {"index_per_record", ratio(index_bytes(trial, plain), plain.records)},
                 {"tiny_index_per_record", ratio(index_bytes(trial, tiny), tiny.records)},
                 {"tiny_index_size", index_percent(trial, tiny)},
                 {"compact_index_size", index_percent(trial, compact)}};
}

}  // namespace braid::bench
