#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/bench/compare/local_broker.h"

namespace braid::bench {

inline constexpr Workload kDurableWorkload{
    .produce = {.batch = {.batch_bytes = 1024}, .batches_per_request = 1, .connections = 64, .in_flight = 1},
    .durable = true};
inline constexpr Workload kBulkWorkload{.produce = {.acks = 1}};
inline constexpr Workload kTailWorkload{.mode = Mode::kTail, .produce = kBulkWorkload.produce};
/// Fills a log as fast as possible.
inline constexpr ProduceShape kFiller{.batch = {.record_bytes = 64 * kKiB, .batch_bytes = 256 * kKiB}, .acks = 1};
inline constexpr std::uint64_t kBulkRecordsPerBatch =
    kBulkWorkload.produce.batch.batch_bytes / kBulkWorkload.produce.batch.record_bytes;

/// The values of one round, by metric id. An id occurs several times if the turn has rounds of its own.
using Samples = std::vector<std::pair<std::string_view, double>>;

/// A read from the disk, and what it cost.
struct ColdRead {
  Transfer transfer = {};
  double amplification = 0;
  std::optional<double> disk_reads_per_mib = {};
  bool disk_reads_are_own = true;
  double cached_percent_max = 0;  // of the log
};

/// One broker's way through a stage. The cases share one topic for writes and one log for reads, which are slow to
/// create.
struct Trial {
  const CompareOptions& options;
  const std::int32_t partitions;
  LocalBroker& broker;
  const Deadline& time_limit;  // of the whole comparison
  Deadline deadline{0};        // of the current step
  std::optional<Topic> topic = {};
  bool topic_is_durable = true;
  std::optional<Topic> default_topic = {};  // has the broker's default durability
  bool bulk_fills_log = false;              // the bulk rounds write to `data_set`, and the read cases verify them
  bool has_shared_log = false;              // `data_set` is ready for the read cases
  bool creation_failed = false;             // later cases would only repeat it
  std::optional<Traffic> data_set = {};     // a topic of its own for reads
  double queues_in_files_percent = 100;     // of the data set
  std::vector<Traffic> replayed = {};       // with --like, one for each sampled topic
  std::string shortfall = {};               // how a round of the current case fell below its minimum size
  std::string pace_shortfall = {};    // the same for a minimum that a busy machine can keep it from reaching in time
  double disk_bytes_per_byte = 0;     // of the latest measured read
  std::vector<WarmUp> warm_ups = {};  // that the results do not have yet

  std::optional<SiteResult> site = {};             // of the latest round of the site
  std::optional<ScalingLimit> scaling_limit = {};  // with --scaling, what made that round fail
  std::map<std::string_view, Cell> marks = {};     // that apply to single metrics, by id
  Notify notify = {};

  /// Notes a shortfall if `actual` is below `minimum`. `unit` follows both numbers in the message.
  void require(double actual, double minimum, std::string_view unit);
  /// The same for a number of operations within a fixed time.
  void require_pace(std::uint64_t actual, std::uint64_t minimum, std::string_view unit);
  /// The round moved enough bytes, or else had enough time and requests.
  void require_time_or_volume(const Transfer& transfer);

  /// Marks a count that includes the I/O of other programs.
  void require_own_io(bool is_own, std::string_view id);
  /// Adds the read's disk requests per MiB, if they were counted.
  void add_disk_reads(Samples& samples, std::string_view id, const ColdRead& read);

  /// Creates a topic with the stage's partition count and the user's configs.
  Outcome<Topic> new_topic(const std::string& prefix, std::optional<bool> durable, Settings configs = {});
  /// Creates `topic`, and writes one durable record to each partition.
  Outcome<> create_topic();
  /// Creates `topic` if necessary, and sets its durability.
  Outcome<> use_topic(bool durable);
  /// Begins new writes to `topic`.
  Outcome<Traffic> begin_traffic();
  /// Writes this volume in bulk, however long that takes.
  Outcome<> fill(Traffic& traffic, std::uint64_t bytes) const;
  /// Writes to another topic until all earlier records have left the broker's memory.
  Outcome<> displace_tail();
  /// Creates an empty `data_set`, unless there is one.
  Outcome<> begin_data_set();
  /// Fills `data_set` up to this volume, and pushes it out of the broker's memory.
  Outcome<> complete_data_set(std::uint64_t bytes);

  /// Evicts the broker's files from the page cache, and calls `read` while the cache is limited to half of `log_bytes`.
  /// It repeats both until the reads have taken CompareOptions::read_seconds_min().
  Outcome<ColdRead> read_cold(std::uint64_t log_bytes, const std::function<Outcome<Transfer>()>& read);
  /// Reads a few partitions of `data_set` from the disk, one after the other.
  Outcome<ColdRead> read_single_partitions();
};

/// CPU seconds per GB.
double cpu_per_gb(double cpu_seconds, const Transfer& transfer);
/// CPU microseconds for each of `count` operations.
double cpu_microseconds_each(double cpu_seconds, std::uint64_t count);
/// Adds a transfer that ran after those in `total`, without its latencies.
void add_transfer(Transfer& total, const Transfer& part);

}  // namespace braid::bench
