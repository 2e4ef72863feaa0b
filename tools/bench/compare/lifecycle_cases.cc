#include "tools/bench/compare/lifecycle_cases.h"

#include <algorithm>
#include <utility>

#include "tools/bench/compare/disk_usage.h"
#include "tools/bench/compare/minimum_size.h"
#include "tools/bench/report/queue_format.h"

namespace braid::bench {
namespace {

constexpr std::size_t kTinyRecordsPerBatch = 1000;
constexpr Workload kTinyCompressedRecords{
    .produce = {.batch = {.record_bytes = 2, .batch_bytes = 2 * kTinyRecordsPerBatch, .codec = protocol::Codec::kZstd},
                .acks = 1}};

Outcome<Traffic> traffic_on_new_topic(Trial& trial, const std::string& prefix, Settings configs) {
  // Automatic relocation would delete the queues that are being measured.
  if (has_commit_log(trial.broker.column())) configs.emplace("commitlog.relocate", "space");
  TRY(const Topic topic, trial.new_topic(prefix, false, std::move(configs)));
  return Traffic::begin(trial.broker.admin(), topic, trial.deadline);
}

/// Writes the volume to `kept`, and twice as much to `expiring`. The slices are smaller than a CommitLog file, so every
/// file gets some kept records. Less than half of it stays alive, which makes the cleaner relocate them.
Outcome<> write_interleaved(Trial& trial, Traffic& expiring, Traffic& kept) {
  constexpr std::uint64_t kKeptBatches = 16;
  constexpr std::uint64_t kExpiringBatches = 2 * kKeptBatches;
  Producers to_expiring(expiring.topic(), kBulkWorkload.produce, expiring.ledger());
  Producers to_kept(kept.topic(), kBulkWorkload.produce, kept.ledger());
  Load load;
  TRY_DO(to_expiring.connect(load, trial.deadline));
  TRY_DO(to_kept.connect(load, trial.deadline));
  while (kept.ledger().bytes() < trial.options.quota.bytes) {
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

/// Writes tiny records with the default format of queues. If that is `auto`, it waits for their conversion, after which
/// they take as much as those of `compact`.
Outcome<IndexedTopic> write_with_default_queues(Trial& trial, std::uint64_t bytes, const IndexedTopic& compact) {
  constexpr double kConversionSecondsMax = 90;
  TRY(const std::uint64_t before, queue_bytes(trial));
  TRY(IndexedTopic topic, write_indexed(trial, "tiny", kTinyCompressedRecords, bytes));
  const QueueShape shape{.records = ratio(topic.records, static_cast<std::uint64_t>(trial.partitions)),
                         .records_per_batch = static_cast<double>(kTinyRecordsPerBatch),
                         .bytes_per_record = ratio(topic.data_bytes, topic.records)};
  if (!has_automatic_queues(trial) || !becomes_compact(shape)) return topic;
  const double end = seconds_now() + std::min(kConversionSecondsMax, trial.deadline.seconds_left() / 2);
  const auto is_converted = [&] -> Outcome<bool> {
    TRY(const std::uint64_t now, queue_bytes(trial));
    topic.queue_bytes = std::max(now, before) - before;
    return topic.queue_bytes <= 2 * compact.queue_bytes || seconds_now() > end;
  };
  TRY_DO(trial.deadline.poll("the queues to be converted", is_converted));
  return topic;
}

}  // namespace

Outcome<Samples> measure_retention(Trial& trial) {
  TRY(Traffic expiring, traffic_on_new_topic(trial, "expiring", {}));
  TRY(Traffic kept, traffic_on_new_topic(trial, "kept", {{"retention.ms", "-1"}}));
  const std::uint64_t written_before = trial.broker.process().statistics().written_bytes;
  TRY_DO(write_interleaved(trial, expiring, kept));
  // Retention is shortened only now, so that the same records expire at once however fast the broker wrote them.
  TRY_DO(expire_records(trial, {&expiring.topic(), 1}));
  trial.require(to_mib(kept.ledger().bytes()), kKeptMibMin, "MiB kept");
  TRY_DO(stable_disk_usage(trial));
  const std::uint64_t written = trial.broker.process().statistics().written_bytes - written_before;
  Samples samples{{"retention_shared_space", to_mib(bytes_outside_segments(trial))},
                  {"retention_write_amplification", ratio(written, expiring.ledger().bytes() + kept.ledger().bytes())}};
  TRY(const std::uint64_t usage, disk_usage_at_rest(trial));
  samples.emplace_back("retention_space", to_mib(usage));
  TRY_DO(trial.broker.admin().offsets(kept.topic(), Admin::Position::kLatest, trial.deadline));
  TRY_DO(kept.consume({}, trial.deadline));
  trial.data_set = std::move(kept);  // the case "relocated" need not write its own
  return samples;
}

Outcome<> prepare_relocated(Trial& trial) {
  TRY_DO(trial.complete_data_set(trial.options.quota.bytes));
  if (!has_commit_log(trial.broker.column())) return {};
  const Topic& topic = trial.data_set->topic();
  const auto is_relocated = [&] { return relocated_bytes(trial) >= trial.data_set->ledger().bytes(); };
  TRY_DO(trial.broker.admin().set_configs(topic, {{"commitlog.relocate.after.ms", "1"}}, trial.deadline));
  TRY_DO(trial.deadline.poll("records to be relocated", is_relocated));
  TRY_DO(stable_disk_usage(trial));
  TRY_DO(trial.data_set->consume({}, trial.deadline));
  return {};
}

Outcome<Samples> measure_relocated(Trial& trial) {
  TRY(const ColdRead read, trial.read_single_partitions());
  Samples samples{{"relocated_rate", read.transfer.mib_per_second()},
                  {"relocated_read_amplification", read.amplification}};
  trial.add_disk_reads(samples, "relocated_disk_reads", read);
  return samples;
}

Outcome<Samples> measure_indexes(Trial& trial) {
  const std::uint64_t tiny_bytes = trial.options.quota.bytes / 4;
  const auto write_tiny = [&](const std::string& format) {
    return write_indexed(trial, format, kTinyCompressedRecords, tiny_bytes, {{"consumequeue.format", format}});
  };
  TRY(const IndexedTopic plain, write_indexed(trial, "plain", kBulkWorkload, trial.options.quota.bytes / 2));
  IndexedTopic rocketmq;
  IndexedTopic compact;
  IndexedTopic tiny;
  if (has_commit_log(trial.broker.column())) {
    TRY(rocketmq, write_tiny("rocketmq"));
    TRY(compact, write_tiny("compact"));
    TRY(tiny, write_with_default_queues(trial, tiny_bytes, compact));
  } else {  // segments have only one kind of index
    TRY(tiny, write_indexed(trial, "tiny", kTinyCompressedRecords, tiny_bytes));
    rocketmq = compact = tiny;
  }
  TRY_DO(trial.broker.process().stop(trial.deadline));
  return Samples{{"index_size", index_percent(trial, plain)},
                 {"index_per_record", ratio(index_bytes(trial, plain), plain.records)},
                 {"tiny_index_per_record", ratio(index_bytes(trial, tiny), tiny.records)},
                 {"tiny_index_size", index_percent(trial, tiny)},
                 {"rocketmq_index_size", index_percent(trial, rocketmq)},
                 {"compact_index_size", index_percent(trial, compact)}};
}

}  // namespace braid::bench
