#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace braid::bench {

/// What the report says about a sampled topic. It holds no keys, values or headers.
struct TopicSummary {
  std::string name = {};
  std::int32_t partitions = 0;
  double traffic_share = 0;            // of the bytes written to all sampled topics, from 0 to 1
  double busiest_partition_share = 0;  // of the bytes written to this topic
  double stored_bytes = 0;             // an estimate for one replica
  double batch_bytes = 0;              // means of the sample; 0 for an empty topic
  double records_per_batch = 0;
  double compression_ratio = 0;
  std::set<std::string_view> codecs = {};
  std::map<std::string, std::string> configs = {};  // those that the replay applies
  bool has_tags = false;
};

struct TrafficSummary {
  std::vector<TopicSummary> topics = {};  // by falling share of the traffic
  std::uint64_t sampled_batches = 0;
  std::uint64_t sampled_bytes = 0;
  double stored_bytes = 0;
  double bytes_per_second = 0;          // in the last hour; 0 if the shares are those of the stored records instead
  std::vector<std::string> views = {};  // matching topics that were left out, because they store nothing
};

}  // namespace braid::bench
