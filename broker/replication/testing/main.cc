#include <charconv>
#include <cstdint>
#include <iostream>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/replication/testing/broken_rules.h"
#include "broker/replication/testing/simulation.h"

namespace braid::broker {
namespace {

constexpr std::string_view kSimulationUsage =
    "usage: replication_simulation run COUNT [FIRST_SEED]    check safety and progress\n"
    "       replication_simulation break COUNT [FIRST_SEED]  check that each broken rule fails some seed\n"
    "       replication_simulation trace SEED                print the faults and metadata changes of one seed\n"
    "Use run-tiered and trace-tiered for partitions with tiered storage.\n";
constexpr std::uint64_t kSeedsPerProgressLine = 1000;

std::optional<std::uint64_t> parse_number(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

bool run_seeds(std::uint64_t first, std::uint64_t count, bool trace, bool is_tiered) {
  SimulationCounts counts;
  std::uint64_t failures = 0;
  for (std::uint64_t done = 0; done < count; ++done) {
    if (done > 0 && done % kSeedsPerProgressLine == 0) std::cout << done << " of " << count << " seeds\n";
    const std::string_view violation = simulate_cluster(first + done, trace, is_tiered, counts);
    if (violation.empty()) continue;
    std::cout << "seed " << first + done << ": " << violation << '\n';
    ++failures;
  }
  std::cout << "counted: " << count << " seeds, " << counts.faults << " faults, " << counts.elections << " elections, "
            << counts.committed_batches << " committed batches, ";
  if (is_tiered) std::cout << counts.uploads << " uploads, " << counts.deleted_objects << " deleted objects, ";
  std::cout << failures << " violations\n";
  return failures == 0;
}

bool is_detected(const BrokenRule& fault, std::uint64_t first, std::uint64_t count) {
  std::cout << (fault.is_tiered ? "tiering rule " : "rule ") << fault.rule << ", " << fault.description << ": ";
  SimulationCounts counts;
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    break_rule(&fault);
    const std::string_view violation = simulate_cluster(seed, false, fault.is_tiered, counts);
    break_rule(nullptr);
    if (violation.empty() || !simulate_cluster(seed, false, fault.is_tiered, counts).empty()) continue;
    std::cout << "seed " << seed << ": " << violation << '\n';
    return true;
  }
  std::cout << "NOT DETECTED\n";
  return false;
}

int run_command(const std::vector<std::string_view>& words) {
  const auto number = parse_number(words.size() == 2 || words.size() == 3 ? words[1] : "");
  const auto first = parse_number(words.size() == 3 ? words[2] : "1");
  const std::string_view command = number && first ? words[0] : "";
  const bool is_tiered = command.ends_with("-tiered");
  if (command == "run" || command == "run-tiered") return run_seeds(*first, *number, false, is_tiered) ? 0 : 1;
  if (command == "trace" || command == "trace-tiered") return run_seeds(*number, 1, true, is_tiered) ? 0 : 1;
  if (command == "break") {
    bool all_detected = true;
    for (const BrokenRule* fault : broken_rules()) all_detected = is_detected(*fault, *first, *number) && all_detected;
    return all_detected ? 0 : 1;
  }
  std::cerr << kSimulationUsage;
  return 2;
}

}  // namespace
}  // namespace braid::broker

int main(int argc, char** argv) {
  std::cout << std::unitbuf;
  return braid::broker::run_command({argv + 1, argv + argc});
}
