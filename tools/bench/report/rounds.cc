#include "tools/bench/report/rounds.h"

#include <fmt/core.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "tools/bench/report/verdict.h"

namespace braid::bench {

RoundDecision decide_round(ReadSource expected, double disk_bytes_per_byte, int attempt) {
  constexpr double kWrongShareMax = 0.1;
  const double wrong_share = expected == ReadSource::kDisk ? 1 - disk_bytes_per_byte : disk_bytes_per_byte;
  if (expected == ReadSource::kAny || wrong_share <= kWrongShareMax) return RoundDecision::kKeep;
  return attempt < kRoundAttemptsMax ? RoundDecision::kRepeat : RoundDecision::kMark;
}

std::string machine_change(const Probe& before, const Probe& after) {
  constexpr double kChangeFactorMin = 2;  // such short probes vary by tens of percent on a steady machine
  std::vector<std::string> changes;
  const auto compare = [&](std::string_view part, double earlier, double later) {
    if (std::max(earlier, later) >= kChangeFactorMin * std::min(earlier, later))
      changes.push_back(fmt::format("{} went from {} to {} MiB/s", part, number_text(earlier), number_text(later)));
  };
  compare("the disk", before.disk, after.disk);
  compare("memory", before.memory, after.memory);
  compare("loopback", before.loopback, after.loopback);
  return list_text(changes);
}

std::string load_warning(double foreign_cores, double cores_max) {
  if (foreign_cores <= cores_max) return "";
  return fmt::format(
      "The machine was busy at the start: other programs used {:.1f} cores. Stop them to compare speeds.",
      foreign_cores);
}

}  // namespace braid::bench
