#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/disk_model.h"
#include "tools/bench/sample/source_sampler.h"
#include "tools/bench/site/site.h"
#include "tools/bench/workload/workload.h"

namespace braid::bench {

/// With these rounds, the standard cases write little, because some disks slow down after about 10 GB.
inline constexpr Quota kStandardQuota{.seconds = 0.6, .bytes = 128 * kMiB};
inline constexpr Quota kFullQuota{.seconds = 1.5, .bytes = 256 * kMiB};
inline constexpr std::string_view kCustomCase = "custom";
inline constexpr std::string_view kSiteCase = "site";
inline constexpr std::string_view kSustainedCase = "sustained";

/// The defaults of --scaling. With this backlog, each of 100,000 partitions has about ten records.
inline constexpr std::array<std::int32_t, 4> kScalingPartitions = {kSitePartitions, 2400, 20'000, 100'000};
inline constexpr std::uint64_t kScalingBacklogBytes = 1024 * kMiB;

/// The options of `braid compare`. `braid compare --help` describes them.
struct CompareOptions {
  std::string program = {};  // the absolute path of braid
  std::string version = {};
  std::string out = "braid-compare";
  std::string data = {};        // empty: the same as `out`
  std::string kafka_home = {};  // empty: no Kafka column
  std::uint16_t port = 0;       // 0: free ports

  bool host_network = false;

  bool quick = false;
  bool full = false;
  bool steady_state = false;
  bool scaling = false;
  std::vector<std::string> cases = {};        // empty: the standard ones
  std::vector<std::int32_t> partitions = {};  // empty: each case has its own counts
  std::vector<std::int32_t> lifecycle_partitions = {48};
  int rounds = 3;
  Quota quota = kStandardQuota;
  bool has_given_seconds = false;
  std::uint64_t log_bytes = 0;  // 0: it depends on the partition count
  double jvm_warm_up_seconds = 90;
  double cell_seconds = 15;
  double timeout_seconds = 300;
  double time_limit_seconds = kNever;

  std::vector<std::string> brokers = {};  // the columns that are measured; empty: all
  SiteOptions site = {};
  int site_rounds = 1;            // each has a new broker; SiteOptions::rounds share one
  double sustained_seconds = 10;  // for each rate that is tried
  std::string disk_model = {};    // describes the modelled device that holds the data; empty for a real one

  Workload workload = {};  // of the case "custom"
  Settings topic_configs = {};
  Settings overrides = {};
  Settings kafka_overrides = {};
  const storage::DiskModel* simulated_disk = nullptr;
  SourceOptions like = {};
  std::shared_ptr<const TrafficSample> sample = {};  // of `like`, once it has been read

  const std::string& data_parent() const { return data.empty() ? out : data; }

  /// How long a record of the site may wait. --scaling expects some brokers to fail, and gives up on them sooner.
  double site_timeout_seconds() const { return scaling ? std::min(timeout_seconds, 30.0) : timeout_seconds; }

  /// A shorter read is repeated or continued.
  double read_seconds_min() const { return steady_state ? site.read_seconds : 0; }

  /// The user's own workload or traffic has few cases, so it gets the longer rounds.
  Quota default_quota() const {
    const bool is_own = !like.bootstrap_servers.empty() || std::ranges::count(cases, kCustomCase) > 0;
    return full || is_own ? kFullQuota : kStandardQuota;
  }

  /// For the cases whose minimum size is a volume. A slow broker gets more time, unless the user has limited it.
  /// The volume counts only the values of the 16 KiB batches, so a round never ends just below it.
  Quota volume_quota() const {
    return {.seconds = has_given_seconds ? quota.seconds : 15,
            .bytes = quota.bytes,
            .batches_min = std::max<std::uint64_t>(1, quota.bytes / (16 * kKiB))};
  }

  /// The size of the log that the read cases share.
  std::uint64_t log_bytes_at(std::int32_t count) const {
    constexpr std::uint64_t kBytesPerPartition =
        1792 * kKiB;  // a ConsumeQueue is written out from 103 batches of 16 KiB
    if (log_bytes != 0) return log_bytes;
    return std::clamp(static_cast<std::uint64_t>(count) * kBytesPerPartition, 4 * default_quota().bytes, 2048 * kMiB);
  }
};

/// A part of the comparison with one partition count. Braid begins it on an empty directory. So does Kafka, unless this
/// stage and the one before it both need a warm JVM.
struct Stage {
  enum class Kind {
    kThroughput,
    kLifecycle,     // small CommitLog files and frequent retention checks, so that cleaning happens within seconds
    kTransactions,  // internal topics that the other cases should not pay for
    kSite,          // each turn has a new broker, and no other runs meanwhile
    kSustained,     // the same, with CommitLog files that are small enough to be reused within seconds
    kStop,          // its case stops the broker, which discards the JVM's compiled code
  };

  Kind kind = Kind::kThroughput;
  std::int32_t partitions = 1;

  bool has_site_load() const { return kind == Kind::kSite || kind == Kind::kSustained; }
  bool needs_warm_jvm() const { return kind == Kind::kThroughput || kind == Kind::kTransactions; }
  /// Deleting the topics of such a stage takes minutes.
  bool is_huge() const { return partitions >= 5000; }
};

}  // namespace braid::bench
