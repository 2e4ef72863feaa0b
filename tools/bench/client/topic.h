#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/bench/host/socket.h"

namespace braid::bench {

/// A broker and the partitions of a topic that it leads.
struct Leader {
  Address address = {};
  std::vector<std::int32_t> partitions = {};
};

/// All that producers and consumers need to reach a topic.
struct Topic {
  std::string name = {};
  std::int32_t partition_count = 0;
  std::vector<Leader> leaders = {};
  std::int16_t produce_version = 0;
  std::int16_t fetch_version = 0;

  bool has_partition(std::int32_t index) const { return index >= 0 && index < partition_count; }
};

/// One offset per partition.
using Offsets = std::vector<std::int64_t>;

}  // namespace braid::bench
