#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/bench/host/machine.h"

namespace braid::bench {

/// The columns of a comparison. Kafka is optional.
inline constexpr std::size_t kCommitLogColumn = 0;
inline constexpr std::size_t kPartitionColumn = 1;
inline constexpr std::size_t kKafkaColumn = 2;
inline constexpr std::array<std::string_view, 3> kColumnNames = {"commitlog", "partition", "kafka"};

/// One metric of one broker at one partition count. With neither samples nor an error, it is not measurable there.
struct Cell {
  std::vector<double> samples = {};  // one per round
  std::string error = {};

  bool measured() const { return !samples.empty() && error.empty(); }
  // These three need at least one sample.
  double median() const;
  double minimum() const;
  double maximum() const;
};

using Cells = std::array<Cell, kColumnNames.size()>;
/// The cells of one metric by partition count.
using Series = std::map<std::int32_t, Cells>;

struct BrokerDescription {
  std::string version = {};
  std::map<std::string, std::string> settings = {};
};

/// Everything that a comparison reports.
struct Results {
  std::string started_at = {};
  double seconds = 0;
  bool complete = false;     // false while further partition counts are to come
  std::string command = {};  // reproduces the run
  Machine machine = {};
  std::vector<BrokerDescription> brokers = {};     // by column
  std::map<std::string_view, Series> series = {};  // by metric id
  std::vector<std::string> warnings = {};
  std::vector<std::string> failures = {};
};

}  // namespace braid::bench
