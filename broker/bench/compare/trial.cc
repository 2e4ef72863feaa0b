#include "broker/bench/compare/trial.h"

#include <algorithm>

namespace braid::bench {

Outcome<> Trial::create_topic() {
  constexpr ProduceShape kFirstRecords{.batch = kSingleRecord.batch, .connections = 8, .in_flight = 1};
  TRY(topic, broker.create_topic("load", partitions, true, options.topic_configs, deadline));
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
  TRY_DO(broker.set_durable(*topic, durable, deadline));
  topic_is_durable = durable;
  return {};
}

Outcome<Traffic> Trial::begin_traffic() {
  data_set.reset();
  return Traffic::begin(broker.admin(), *topic, deadline);
}

Outcome<Traffic> Trial::fill() {
  TRY(Traffic traffic, begin_traffic());
  TRY_DO(traffic.produce(kBulkWorkload.produce,
                         {.bytes = options.quota.bytes, .batches_min = static_cast<std::uint64_t>(partitions)},
                         deadline));
  return traffic;
}

Outcome<> Trial::use_data_set() {
  if (data_set) return {};
  TRY_DO(use_topic(false));
  TRY(Traffic filled, fill());
  // Braid serves its newest records from memory, whatever is in the page cache.
  constexpr ProduceShape kFiller{.batch = {.record_bytes = 64 * kKiB, .batch_bytes = 256 * kKiB}, .acks = 1};
  TRY(const Topic other, broker.create_topic("filler", 1, false, {}, deadline));
  TRY(Traffic filler, Traffic::begin(broker.admin(), other, deadline));
  TRY_DO(filler.produce(kFiller, {.bytes = tail_displacement_bytes(options)}, deadline));
  data_set = std::move(filled);
  return {};
}

Outcome<> Trial::warm_up_jvm() {
  // The compiler counts calls, so the requests are small and many.
  constexpr Workload kSmallBatches{
      .mode = Mode::kTail,
      .produce = {.batch = {.record_bytes = 128, .batch_bytes = 512}, .batches_per_request = 4, .acks = 1}};
  constexpr std::int32_t kWarmUpPartitions = 16;
  const Quota turn{.seconds = std::min(options.jvm_warm_up_seconds / 4, 2.0), .bytes = options.quota.bytes};
  for (const double end = seconds_now() + options.jvm_warm_up_seconds; seconds_now() < end;) {
    for (const Workload& workload : {kSmallBatches, kDurableWorkload}) {
      TRY(const Topic temporary, broker.create_topic("warm-up", kWarmUpPartitions, workload.durable, {}, deadline));
      TRY(Traffic traffic, Traffic::begin(broker.admin(), temporary, deadline));
      TRY_DO(traffic.run(workload, turn, deadline));
      TRY_DO(broker.admin().delete_own_topic(temporary.name, deadline));
    }
  }
  return {};
}

Outcome<Trial::ColdRead> Trial::read_cold(const ConsumeShape& shape) {
  TRY_DO(broker.wait_until_unmapped(deadline));
  TRY_DO(evict_from_page_cache(broker.data_directory()));
  const std::uint64_t before = broker.process().statistics().read_bytes;
  TRY(const Transfer read, data_set->consume(shape, deadline));
  return ColdRead{read.mib_per_second(), ratio(broker.process().statistics().read_bytes - before, read.bytes)};
}

}  // namespace braid::bench
