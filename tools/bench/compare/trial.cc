#include "tools/bench/compare/trial.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/bench/compare/minimum_size.h"
#include "tools/bench/host/machine_load.h"
#include "tools/bench/host/page_cache_limit.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {

void Trial::require(double actual, double minimum, std::string_view unit) {
  if (actual < minimum && shortfall.empty())
    shortfall = fmt::format("{} {}, and the minimum is {}", number_text(actual), unit, number_text(minimum));
}

void Trial::require_pace(std::uint64_t actual, std::uint64_t minimum, std::string_view unit) {
  if (actual < minimum && pace_shortfall.empty())
    pace_shortfall = fmt::format("{} {}, and the minimum is {}", actual, unit, minimum);
}

void Trial::require_time_or_volume(const Transfer& transfer) {
  if (to_mib(transfer.bytes) >= kVolumeMibMin) return;
  require(transfer.seconds, kRoundSecondsMin, "s per round");
  require_pace(transfer.requests, kRoundRequestsMin, "requests");
}

void Trial::require_own_io(bool is_own, std::string_view id) {
  if (!is_own)
    marks.try_emplace(id, Cell{.mark = kOtherIo, .mark_reason = "the device also served I/O that is not the broker's"});
}

void Trial::add_disk_reads(Samples& samples, std::string_view id, const ColdRead& read) {
  if (!read.disk_reads_per_mib) return;
  samples.emplace_back(id, *read.disk_reads_per_mib);
  require_own_io(read.disk_reads_are_own, id);
}

Outcome<Topic> Trial::new_topic(const std::string& prefix, std::optional<bool> durable, Settings configs) {
  configs.insert(options.topic_configs.begin(), options.topic_configs.end());
  Outcome<Topic> created = broker.create_topic(prefix, partitions, durable, std::move(configs), deadline);
  creation_failed = created.has_error();
  return created;
}

Outcome<> Trial::create_topic() {
  constexpr ProduceShape kFirstRecords{.batch = kSingleRecord.batch, .connections = 8, .in_flight = 1};
  TRY(topic, new_topic("load", true));
  topic_is_durable = true;
  TRY(Traffic traffic, begin_traffic());
  TRY_DO(traffic.produce(kFirstRecords, {.bytes = 0, .batches_min = static_cast<std::uint64_t>(partitions)}, deadline));
  return {};
}

Outcome<> Trial::use_topic(bool durable) {
  if (!topic) {
    TRY_DO(create_topic());
  }
  if (topic_is_durable == durable) return {};
  TRY_DO(broker.set_durable({&*topic, 1}, durable, deadline));
  topic_is_durable = durable;
  return {};
}

Outcome<Traffic> Trial::begin_traffic() { return Traffic::begin(broker.admin(), *topic, deadline); }

Outcome<> Trial::fill(Traffic& traffic, std::uint64_t bytes) const {
  const std::uint64_t batches =
      std::max(bytes / kBulkWorkload.produce.batch.batch_bytes, static_cast<std::uint64_t>(partitions));
  TRY_DO(traffic.produce(kBulkWorkload.produce, {.bytes = 0, .batches_min = batches}, deadline));
  return {};
}

Outcome<> Trial::displace_tail() {
  // Braid serves its newest records from memory, whatever is in the page cache.
  if (broker.column() == kKafkaColumn) return {};
  TRY(const Topic other, broker.create_topic("filler", 1, false, {}, deadline));
  TRY(Traffic filler, Traffic::begin(broker.admin(), other, deadline));
  TRY_DO(filler.produce(kFiller, {.bytes = tail_displacement_bytes(options)}, deadline));
  return {};
}

Outcome<> Trial::begin_data_set() {
  if (data_set) return {};
  TRY(const Topic target, new_topic("log", false));
  TRY(data_set, Traffic::begin(broker.admin(), target, deadline));
  return {};
}

Outcome<> Trial::complete_data_set(std::uint64_t bytes) {
  TRY_DO(begin_data_set());
  const std::uint64_t present = data_set->ledger().records() * kBulkWorkload.produce.batch.record_bytes;
  if (present < bytes) {
    TRY_DO(fill(*data_set, bytes - present));
  }
  return displace_tail();
}

Outcome<ColdRead> Trial::read_cold(std::uint64_t log_bytes, const std::function<Outcome<Transfer>()>& read) {
  const std::string directory = broker.data_directory();
  if (shortfall.empty()) {  // otherwise the result has no verdict anyway
    TRY_DO(broker.wait_until_unpaced(deadline));
  }
  TRY_DO(broker.wait_until_unmapped(deadline));
  ColdRead cold;
  DiskCounters device;
  OwnIo own;
  bool has_device = true;
  do {
    if (cold.transfer.bytes > 0 && page_out_mappings(broker.process().id(), directory).has_error()) {
      TRY_DO(broker.wait_until_unmapped(deadline));
    }
    TRY_DO(evict_from_page_cache(directory));
    PageCacheLimit limit(broker.process().id(), directory, log_bytes / 2);
    const IoCounters before = IoCounters::read(directory, broker.process().id());
    TRY(const Transfer pass, read());
    const IoCounters io = IoCounters::read(directory, broker.process().id()).since(before);
    add_transfer(cold.transfer, pass);
    has_device = has_device && io.device;
    device.reads += io.device.value_or(DiskCounters{}).reads;
    device.read_bytes += io.device.value_or(DiskCounters{}).read_bytes;
    own.read_bytes += io.own.value_or(OwnIo{}).read_bytes;
    cold.cached_percent_max = std::max(cold.cached_percent_max, 100 * ratio(limit.stop(), log_bytes));
  } while (cold.transfer.bytes > 0 && cold.transfer.seconds < options.read_seconds_min());
  if (has_device) cold.disk_reads_per_mib = ratio(device.reads, cold.transfer.bytes) * kMiB;
  cold.disk_reads_are_own = IoCounters{device, own}.reads_are_own();
  cold.amplification = ratio(own.read_bytes, cold.transfer.bytes);
  disk_bytes_per_byte = cold.amplification;
  return cold;
}

Outcome<ColdRead> Trial::read_single_partitions() {
  // One small partition takes too little time to measure. Close neighbours would share pages of the CommitLog.
  constexpr std::uint64_t kWantedBytes = 4 * kSingleReadsMibMin * kMiB;
  constexpr std::uint64_t kDistanceMin = 8;
  const auto all = static_cast<std::uint64_t>(partitions);
  const std::uint64_t log_bytes = data_set->ledger().bytes();
  const std::uint64_t count = std::max<std::uint64_t>(1, std::min(kWantedBytes * all / log_bytes, all / kDistanceMin));
  return read_cold(log_bytes, [&] -> Outcome<Transfer> {
    Transfer total;
    for (std::uint64_t i = 0; i < count; ++i) {
      const auto partition = static_cast<std::int32_t>((2 * i + 1) * all / (2 * count));
      TRY(const Transfer one, data_set->consume({.only_partition = partition}, deadline));
      add_transfer(total, one);
      require(ratio(one.records, kBulkRecordsPerBatch), kReadBatchesMin, "batches per partition");
    }
    require(to_mib(total.bytes), kSingleReadsMibMin, "MiB read");
    return total;
  });
}

double cpu_per_gb(double cpu_seconds, const Transfer& transfer) {
  return cpu_seconds * ratio(1'000'000'000, transfer.bytes);
}

double cpu_microseconds_each(double cpu_seconds, std::uint64_t count) { return cpu_seconds * ratio(1'000'000, count); }

void add_transfer(Transfer& total, const Transfer& part) {
  total.seconds += part.seconds;
  total.requests += part.requests;
  total.records += part.records;
  total.bytes += part.bytes;
}

}  // namespace braid::bench
