#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/client/latencies.h"
#include "tools/bench/host/machine_load.h"

namespace braid::bench {

inline constexpr std::string_view kSteadyPhase = "steady";
inline constexpr std::string_view kLaggingPhase = "lagging";
inline constexpr std::string_view kColdOnePhase = "cold-one";
inline constexpr std::string_view kColdAllPhase = "cold-all";

struct SitePhase {
  std::string_view name = {};
  double begin_seconds = 0;  // since the steady phase began
  double seconds = 0;
  Latencies writes = {};            // of the records that were due in this phase
  std::uint64_t written_bytes = 0;  // that were acknowledged in it
  std::uint64_t read_bytes = 0;
  double read_seconds = 0;  // 0 if nothing was read
  bool caught_up = false;   // false if the time limit ended the read
  std::optional<DiskCounters> disk = {};
  bool disk_reads_are_own = false;  // see IoCounters
  bool disk_writes_are_own = false;
  std::optional<double> read_amplification = {};  // bytes from the disk per byte read
};

struct SiteResult {
  std::int64_t started_at_ms = 0;
  double offered_per_second = 0;         // records, or sampled batches
  std::vector<SitePhase> phases = {};    // in the order in which they ran
  std::vector<Latencies> timeline = {};  // by the second in which a record was due
  std::uint64_t requests = 0;
  std::uint64_t batches = 0;
  std::uint64_t bytes = 0;
  std::uint64_t reconnects = 0;
  std::size_t topics = 0;
  /// The mean size of one topic's batches in one request: in the backlog if there is one, and otherwise in all
  /// requests.
  double run_bytes = 0;
  std::uint64_t backlog_bytes = 0;                        // of its batches
  double backlog_seconds = 0;                             // that writing it took
  std::optional<std::uint64_t> anonymous_bytes_max = {};  // of the broker's process
  std::optional<double> write_amplification = {};
  bool bytes_are_own = false;                // otherwise the amplifications include the I/O of other programs
  std::optional<bool> has_reused_file = {};  // whether the CommitLog stayed in a reused file, if it was led into one
  std::vector<std::string> notes = {};       // what could not be measured
};

}  // namespace braid::bench
