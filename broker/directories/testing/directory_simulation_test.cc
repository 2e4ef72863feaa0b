// Run n has the seed BRAID_SEED + n. BRAID_RUNS sets the number of runs, and BRAID_JOURNAL prints their logs.
// BRAID_QUIET_PARTITIONS sets the number of quiet partitions, which otherwise follows from the seed.
#include "broker/directories/testing/directory_simulation.h"

#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

#include "storage/testing/random_seed.h"

namespace braid::broker::directory_simulation_test {
namespace {

/// The short form always does the same runs, so that it cannot fail by chance. The long form looks for new ones.
std::uint64_t choose_seed() {
  if (std::getenv("BRAID_SEED") != nullptr || std::getenv("BRAID_FULL") != nullptr) return storage::test_seed();
  std::printf("BRAID_SEED=1\n");
  return 1;
}

/// Large numbers are rare, because such a run costs as much as dozens of others. The seeds of the short form have few.
std::int32_t choose_quiet_partition_count(std::uint64_t seed) {
  if (const char* const given = std::getenv("BRAID_QUIET_PARTITIONS"))
    return static_cast<std::int32_t>(std::strtol(given, nullptr, 10));
  if (seed % 64 == 0) return 10'000;
  if (seed % 64 == 32) return 3000;
  if (seed % 8 == 0) return 300;
  return seed % 2 == 0 ? 30 : 0;
}

class DirectorySimulation : public testing::TestWithParam<const char*> {};
INSTANTIATE_TEST_SUITE_P(Layouts, DirectorySimulation, testing::Values("commitlog", "partition"),
                         [](const auto& layout) { return std::string(layout.param); });

TEST_P(DirectorySimulation, KeepsItsInvariantsUnderFaults) {
  const std::uint64_t first_seed = choose_seed();
  const char* const given = std::getenv("BRAID_RUNS");
  const std::uint64_t runs = given != nullptr ? std::strtoull(given, nullptr, 10) : storage::test_scale(3, 500);
  std::map<std::string, std::uint64_t> counts;
  for (std::uint64_t seed = first_seed; seed < first_seed + runs; ++seed) {
    const std::int32_t quiet_count = choose_quiet_partition_count(seed);
    const SimulationOutcome outcome = simulate_directories(seed, GetParam(), quiet_count);
    if (std::getenv("BRAID_JOURNAL") != nullptr) std::printf("%s", outcome.journal.c_str());
    std::printf("seed %s on %s with %d quiet partitions: %s\n", std::to_string(seed).c_str(), GetParam(), quiet_count,
                outcome.violations.empty() ? "passed" : ("FAILED: " + outcome.violations.front()).c_str());
    for (const std::string& violation : outcome.violations)
      ADD_FAILURE() << "BRAID_SEED=" << seed << " BRAID_RUNS=1 BRAID_QUIET_PARTITIONS=" << quiet_count
                    << " violates: " << violation;
    for (const auto& [what, count] : outcome.counts) counts[what] += count;
  }
  for (const auto& [what, count] : counts) storage::print_count(count, what.c_str());
  EXPECT_GT(counts["batches audited"], runs * 100);
  EXPECT_GE(counts["batches of quiet partitions audited"], counts["quiet partitions"]);
  EXPECT_GT(counts["moves"], runs);
  EXPECT_GE(counts["automatic relocations"], counts["runs that must relocate"]);
}

TEST(DirectorySimulationSeed, DeterminesTheWholeRun) {
  const std::uint64_t seed = choose_seed();
  constexpr std::int32_t kQuietCount = 30;
  const char* const layout = seed % 2 == 0 ? "commitlog" : "partition";
  EXPECT_EQ(simulate_directories(seed, layout, kQuietCount).journal,
            simulate_directories(seed, layout, kQuietCount).journal);
}

}  // namespace
}  // namespace braid::broker::directory_simulation_test
