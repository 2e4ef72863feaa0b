#pragma once

#include <string>

#include "tools/bench/host/probe.h"

/// Whether a round counts. `braid compare` and the runner in tools/dev/bench both decide it here.
namespace braid::bench {

/// Where a case means its records to come from.
enum class ReadSource { kAny, kPageCache, kDisk };
enum class RoundDecision { kKeep, kRepeat, kMark };

inline constexpr int kRoundAttemptsMax = 3;

/// A read that took more than a tenth of its bytes from the wrong place is repeated, and marked after the last attempt.
/// The first attempt has the number 1.
RoundDecision decide_round(ReadSource expected, double disk_bytes_per_byte, int attempt);

/// Names the parts of the machine whose speed doubled or halved, with both figures. Empty if there are none.
std::string machine_change(const Probe& before, const Probe& after);

/// Empty unless other programs use more than `cores_max` cores.
std::string load_warning(double foreign_cores, double cores_max);

}  // namespace braid::bench
