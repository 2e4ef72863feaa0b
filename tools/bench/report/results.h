#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/disk_model.h"
#include "tools/bench/host/loopback.h"
#include "tools/bench/host/machine.h"
#include "tools/bench/host/probe.h"
#include "tools/bench/sample/traffic_summary.h"
#include "tools/bench/site/site_result.h"

namespace braid::bench {

/// The columns of a comparison: the three layouts, and optionally Kafka.
inline constexpr std::size_t kHybridColumn = 0;
inline constexpr std::size_t kPartitionColumn = 1;
inline constexpr std::size_t kSharedLogColumn = 2;
inline constexpr std::size_t kKafkaColumn = 3;
/// The ids in results.json.
inline constexpr std::array<std::string_view, 4> kColumnNames = {"commitlog", "partition", "shared-log", "kafka"};
/// The names that people read.
inline constexpr std::array<std::string_view, 4> kColumnTitles = {"hybrid", "log per partition", "shared log", "Kafka"};
/// The values of `braid serve --layout`, which --brokers accepts beside the ids.
inline constexpr std::array<std::string_view, 3> kDesignOptions = {"hybrid", "log-per-partition", "shared-log"};
inline constexpr std::array<std::size_t, 4> kShownColumns = {kSharedLogColumn, kPartitionColumn, kHybridColumn,
                                                             kKafkaColumn};

constexpr bool has_commit_log(std::size_t column) { return column == kHybridColumn || column == kSharedLogColumn; }

// Why a measured cell gets no winner.
inline constexpr std::string_view kTooSmall = "too small";
inline constexpr std::string_view kBusyMachine = "busy machine";
inline constexpr std::string_view kColdJvm = "cold JVM";
inline constexpr std::string_view kWrongSource = "wrong source";
inline constexpr std::string_view kOtherIo = "other I/O";

/// One metric of one broker at one partition count. With neither samples nor an error, it is not measurable there.
struct Cell {
  std::vector<double> samples = {};  // one per round
  std::string error = {};
  std::string_view mark = {};  // one of those above, or empty
  std::string mark_reason = {};
  std::set<std::size_t> marked_rounds = {};  // indexes of the samples during which the machine's speed changed
  int repeats = 0;                           // of reads that came from the wrong place
  bool was_busy = false;                     // other programs used too much CPU, whether or not that marks the cell

  bool was_attempted() const { return !samples.empty() || !error.empty(); }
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

/// Load that Kafka got before it was measured.
struct WarmUp {
  std::string load = {};  // "records" or "transactions"
  double seconds = 0;
  bool steady = false;             // false: the time was up first
  std::vector<double> rates = {};  // per second, in each turn
};

/// The machine before and after one round of all brokers.
struct ProbedRound {
  std::string_view case_name = {};
  std::int32_t partitions = 0;
  std::size_t index = 0;
  Probe before = {};
  Probe after = {};
  std::string change = {};  // empty if the round is not marked
};

/// One broker's run of the site.
struct SiteTurn {
  std::size_t column = 0;
  std::int32_t partitions = 0;
  int round = 0;
  SiteResult result = {};
};

/// What kept a broker from running a partition count of --scaling. It is not tried at higher counts.
struct ScalingLimit {
  std::string_view name = {};  // such as "open files"
  std::string evidence = {};
  bool is_machine_setting = false;  // the broker might run on a machine that allows more
  std::size_t column = 0;
  std::int32_t partitions = 0;
};

struct Scaling {
  std::vector<std::int32_t> partitions = {};  // ascending
  std::vector<ScalingLimit> limits = {};
};

/// Everything that a comparison reports.
struct Results {
  std::string started_at = {};
  double seconds = 0;
  bool complete = false;     // false while further cases are to come
  std::string command = {};  // reproduces the run
  Machine machine = {};
  std::vector<BrokerDescription> brokers = {};     // by column
  std::map<std::string_view, Series> series = {};  // by metric id
  std::vector<std::string> warnings = {};
  std::vector<std::string> failures = {};
  std::vector<std::string> marks = {};
  std::map<std::string_view, std::string_view> minimum_sizes = {};  // by case
  std::vector<WarmUp> warm_ups = {};
  const storage::DiskModel* simulated_disk = nullptr;
  std::optional<TrafficSummary> traffic = {};  // with --like
  Loopback loopback = {};
  double foreign_cores = 0;       // that other programs used at the start
  std::string load_warning = {};  // empty unless that was too much
  std::vector<ProbedRound> rounds = {};
  std::string probe_failure = {};
  std::uint64_t written_bytes = 0;  // by the brokers that have ended, and by the probes
  std::string disk_model = {};      // empty for a real device
  std::vector<SiteTurn> sites = {};
  double read_seconds_min = 0;  // with --steady-state
  std::optional<Scaling> scaling = {};
};

}  // namespace braid::bench
