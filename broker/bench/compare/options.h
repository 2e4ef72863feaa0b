#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/bench/workload/workload.h"

namespace braid::bench {

/// The options of `braid compare`. `braid compare --help` describes them.
struct CompareOptions {
  std::string program = {};  // the absolute path of braid
  std::string version = {};
  std::string out = "braid-compare";
  std::string data = {};        // empty: the same as `out`
  std::string kafka_home = {};  // empty: no Kafka column
  std::uint16_t port = 0;       // 0: free ports

  std::vector<std::string> cases = {};  // empty: all except "custom"
  std::vector<std::int32_t> partitions = {1, 16, 48, 128, 1024, 10'000};
  std::vector<std::int32_t> lifecycle_partitions = {128};
  int rounds = 3;
  Quota quota = {.seconds = 2, .bytes = 256 * kMiB};
  double jvm_warm_up_seconds = 30;
  double cell_seconds = kNever;
  double timeout_seconds = 300;
  double time_limit_seconds = kNever;

  Workload workload = {};  // of the case "custom"
  Settings topic_configs = {};
  Settings overrides = {};
  Settings kafka_overrides = {};

  const std::string& data_parent() const { return data.empty() ? out : data; }
};

/// A part of the comparison that begins with new brokers on empty directories.
struct Stage {
  enum class Kind {
    kThroughput,
    kLifecycle,     // small CommitLog files and frequent retention checks, so that cleaning happens within seconds
    kTransactions,  // one partition count, and internal topics that the other cases should not pay for
  };

  Kind kind = Kind::kThroughput;
  std::int32_t partitions = 1;
};

}  // namespace braid::bench
