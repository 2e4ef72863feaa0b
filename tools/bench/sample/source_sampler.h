#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/bench/sample/traffic_sample.h"
#include "tools/bench/workload/benchmark.h"

namespace braid::bench {

/// The cluster of `braid compare --like`.
struct SourceOptions {
  std::vector<Address> bootstrap_servers = {};
  std::string topics = ".*";  // a Java regular expression for whole names; internal topics never match
  std::string command_config = {};
  std::uint64_t sample_bytes_max = 64 * kMiB;
};

/// Reads recent batches, offsets and retention settings of the matching topics. It sends only ApiVersions, Metadata
/// without auto-creation, DescribeConfigs, ListOffsets and Fetch without a session, so it changes nothing at the
/// source. Each request may take `timeout_seconds`. The result has at least one batch.
Outcome<TrafficSample> sample_source(const SourceOptions& options, double timeout_seconds, const Notify& notify);

}  // namespace braid::bench
