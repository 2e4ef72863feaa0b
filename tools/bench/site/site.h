#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/sample/traffic_sample.h"
#include "tools/bench/site/site_result.h"
#include "tools/bench/workload/benchmark.h"

/// The site workload: producers write keyed records at a fixed rate throughout, while a consumer reads old records.
namespace braid::bench {

inline constexpr std::int32_t kSitePartitions = 120;
inline constexpr std::uint64_t kSiteRecordBytes = kKiB;
/// Begins the message of a run that failed because the broker fell behind the producers.
inline constexpr std::string_view kSiteLagFailure = "a record was not acknowledged within";

/// How far the producers are.
struct SiteProgress {
  double lag_seconds = 0;  // the age of the oldest record that is due and not acknowledged
  std::uint64_t acknowledged_bytes = 0;
};

struct SiteOptions {
  std::int32_t topics = 20;
  double records_per_second = 8000;
  double warm_up_seconds = 1;
  double steady_seconds = 60;
  double read_seconds = 10;  // a read ends with the first response after this time
  double timeout_seconds = 60;
  int rounds = 1;  // the steady phase runs this often, then the lagging read once, then the cold reads this often
  /// The cold read of one topic goes on to the next until `read_seconds` are over, and that of all topics may take
  /// longer.
  bool has_long_reads = false;
  /// Optional, and only with `steady_only`. It is called at even intervals, and ends the run by returning false.
  std::function<Outcome<bool>(const SiteProgress&)> watch = {};
  /// The values that are written as fast as possible before the warm-up. With a backlog, the cold reads read exactly
  /// that, and there is no lagging read.
  std::uint64_t backlog_bytes = 0;
  /// Otherwise the backlog's requests and batches are as small as the steady ones. A log per partition would need an
  /// fsync for each, and stores a partition's records together whatever their batches.
  bool has_large_backlog_batches = false;
  /// Optional. It waits for the background work that the backlog has caused, and returns false if that goes on.
  std::function<Outcome<bool>(const Deadline&)> await_background_work = {};
  bool steady_only = false;
  bool until_input = false;  // standard input ends the steady phase early
  bool verify = true;
  bool is_compacted = false;
  std::uint64_t memory_bytes = 68 * kMiB;  // the newest data, which the broker may hold outside the page cache
  const TrafficSample* sample = nullptr;   // replaces the generated records; its topics correspond to the site's

  // Of a broker on this machine; all are optional.
  std::string data_directory = {};
  pid_t process = 0;
  bool has_own_device = false;  // nothing else uses the device, so all its I/O counts, including the journal
  std::function<Outcome<>(const Deadline&)> await_unmapped = {};  // for when mapped pages cannot be evicted

  /// The limit for the cold read of all topics. A broker that reads ahead in every partition uses those bytes only
  /// later, so a short read understates its rate. A backlog should be read to its end for the same reason.
  double replay_seconds() const {
    if (backlog_bytes > 0) return 10 * read_seconds;
    return has_long_reads ? 4 * read_seconds : read_seconds;
  }
};

/// Divides the partitions evenly among at most `topics` topics.
std::vector<std::int32_t> site_partition_counts(std::int32_t partitions, std::int32_t topics);
bool enables_compaction(const Settings& topic_configs);

/// Runs the phases on empty topics, to which nothing else may write.
Outcome<SiteResult> run_site(Admin& admin, std::vector<Topic> topics, const SiteOptions& options,
                             const Deadline& deadline, const Notify& notify);

/// `braid bench --site`: creates the topics, and deletes them afterwards, also after a failure or Ctrl-C.
Outcome<SiteResult> run_site_benchmark(const BenchOptions& options, const SiteOptions& site, const Notify& notify);

}  // namespace braid::bench
