#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tools/bench/client/admin.h"
#include "tools/bench/sample/replayable_batch.h"
#include "tools/bench/sample/traffic_summary.h"

namespace braid::bench {

/// The shares of the traffic are those of the records of this time, if there are enough of them.
inline constexpr std::int64_t kRecentSeconds = 3600;

/// What decides how often a replay writes to each partition.
enum class Mix {
  kTraffic,  // what the source receives
  kStored,   // what its retention has kept
};

struct SampledPartition {
  std::int64_t stored_offsets = 0;
  std::int64_t recent_offsets = 0;
  std::int64_t sampled_offsets = 0;  // including those of transaction markers and of records that compaction removed
  std::size_t first_batch = 0;       // in the topic's batches
  std::size_t batch_count = 0;       // 0: it was not sampled, and the batches of the whole topic stand in
};

struct SampledTopic {
  std::string name = {};
  Settings configs = {};
  std::vector<SampledPartition> partitions = {};
  std::vector<ReplayableBatch> batches = {};
  bool has_tags = false;

  /// `configs`, but without compaction if the sample has null keys, which a compacted topic rejects. A topic still
  /// stores those that it got before it became compacted.
  Settings replay_configs() const;
};

/// One partition's part of a mix.
struct PartitionShare {
  std::size_t topic = 0;
  std::int32_t partition = 0;
  std::span<const ReplayableBatch> examples = {};  // never empty
  double batches = 0;                              // an estimate of the number at the source
  double bytes = 0;
};

/// Batches from another cluster, and the sizes of its partitions. It exists only in memory.
struct TrafficSample {
  std::vector<SampledTopic> topics = {};
  bool has_recent_traffic = false;      // false: Mix::kTraffic is the same as Mix::kStored
  std::vector<std::string> views = {};  // matching topics that were left out

  std::int32_t partition_count() const;
  /// The partitions that have records in this mix. They borrow from this object.
  std::vector<PartitionShare> shares(Mix mix) const;
  double mean_batch_bytes(Mix mix) const;
  /// The topics with traffic whose records expire sooner than those of another such topic.
  std::vector<std::size_t> topics_that_expire_first() const;
  TrafficSummary summary() const;
};

}  // namespace braid::bench
