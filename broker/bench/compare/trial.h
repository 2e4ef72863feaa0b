#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/bench/compare/local_broker.h"

namespace braid::bench {

inline constexpr Workload kDurableWorkload{
    .produce = {.batch = {.batch_bytes = 1024}, .batches_per_request = 1, .connections = 64, .in_flight = 1},
    .durable = true};
inline constexpr Workload kBulkWorkload{.produce = {.acks = 1}};
inline constexpr Workload kTailWorkload{.mode = Mode::kTail, .produce = kBulkWorkload.produce};

/// The values of one round, by metric id.
using Samples = std::vector<std::pair<std::string_view, double>>;

/// One broker's way through a stage. The cases share one topic and one data set, which are slow to create.
struct Trial {
  const CompareOptions& options;
  const std::int32_t partitions;
  LocalBroker broker;
  Deadline deadline{0};  // of the current step
  std::optional<Topic> topic = {};
  bool topic_is_durable = true;
  std::optional<Traffic> data_set = {};  // the last records of `topic`, if they have left the broker's memory

  /// Creates `topic`, and writes one durable record to each partition.
  Outcome<> create_topic();
  /// Creates `topic` if necessary, and sets its durability.
  Outcome<> use_topic(bool durable);
  /// Begins new writes to `topic`.
  Outcome<Traffic> begin_traffic();
  /// Writes the full volume to `topic` in bulk, however long that takes.
  Outcome<Traffic> fill();
  /// Creates `data_set` if necessary.
  Outcome<> use_data_set();
  /// Exercises the produce and fetch paths on a temporary topic, so that a JVM compiles them.
  Outcome<> warm_up_jvm();

  struct ColdRead {
    double mib_per_second;
    double amplification;
  };
  /// Reads `data_set` from the disk.
  Outcome<ColdRead> read_cold(const ConsumeShape& shape);
};

}  // namespace braid::bench
