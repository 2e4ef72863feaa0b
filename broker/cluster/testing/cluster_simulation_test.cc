// Run n has the seed BRAID_SEED + n. BRAID_RUNS sets the number of runs, or BRAID_SECONDS the time during which new
// ones start. BRAID_EPISODES sets their length, and BRAID_JOURNAL prints their logs.
#include "broker/cluster/testing/cluster_simulation.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "storage/testing/random_seed.h"

namespace braid::broker::cluster_simulation_test {
namespace {

using enum ClusterFaultKind;
using Counts = std::map<std::string, std::uint64_t>;

/// The short form always does the same runs, so that it cannot fail by chance. The long form looks for new ones.
std::uint64_t choose_seed(std::uint64_t of_short_form) {
  const bool is_short = std::ranges::none_of(std::vector{"BRAID_SEED", "BRAID_FULL", "BRAID_SECONDS"},
                                             [](const char* variable) { return std::getenv(variable) != nullptr; });
  return is_short ? of_short_form : storage::test_seed();
}

std::uint64_t number_from(const char* variable, std::uint64_t otherwise) {
  const char* const given = std::getenv(variable);
  return given != nullptr ? std::strtoull(given, nullptr, 10) : otherwise;
}

void expect_no_violation(const ClusterRun& run, Counts& counts) {
  std::printf("%s", run.text().c_str());
  const SimulationOutcome outcome = simulate_cluster(run);
  if (std::getenv("BRAID_JOURNAL") != nullptr) std::printf("%s", outcome.journal.c_str());
  for (const std::string& violation : outcome.violations)
    ADD_FAILURE() << "BRAID_SEED=" << run.seed << " BRAID_RUNS=1 BRAID_EPISODES=" << run.episodes.size()
                  << " violates: " << violation;
  for (const auto& [what, count] : outcome.counts) counts[what] += count;
}

void expect_work_done(Counts& counts, std::uint64_t runs) {
  EXPECT_GT(counts["batches audited"], runs * 100);
  EXPECT_GT(counts["copies audited"], runs * 10);
  EXPECT_GE(counts["rebalances"], runs);
}

TEST(ClusterSimulation, KeepsItsInvariantsUnderFaults) {
  const std::uint64_t first_seed = choose_seed(1);
  const std::chrono::seconds duration(number_from("BRAID_SECONDS", 0));
  const auto deadline = std::chrono::steady_clock::now() + duration;
  const std::uint64_t runs_min = number_from("BRAID_RUNS", duration.count() > 0 ? 1 : storage::test_scale(1, 200));
  const std::uint64_t episodes = number_from("BRAID_EPISODES", storage::test_scale(1, 3));
  Counts counts;
  std::uint64_t runs = 0;
  for (; runs < runs_min || std::chrono::steady_clock::now() < deadline; ++runs)
    expect_no_violation(ClusterRun::draw(first_seed + runs, episodes), counts);
  storage::print_count(runs, "runs");
  for (const auto& [what, count] : counts) storage::print_count(count, what.c_str());
  expect_work_done(counts, runs);
}

TEST(ClusterSimulationSeed, DeterminesTheWholeRun) {
  const ClusterRun run = ClusterRun::draw(choose_seed(22), 1);
  const std::string journal = simulate_cluster(run).journal;
  EXPECT_EQ(simulate_cluster(run).journal, journal);
}

/// A seed whose last episode, which has these faults, has found a bug.
struct KnownCase {
  const char* name;
  std::uint64_t seed;
  std::vector<ClusterFaultKind> faults;
  std::size_t episode_count = 1;
};

class ClusterSimulationCase : public testing::TestWithParam<KnownCase> {};
INSTANTIATE_TEST_SUITE_P(
    Known, ClusterSimulationCase,
    testing::Values(KnownCase{"isolated_coordinator", 22, {kCutFromBoth}},
                    KnownCase{"hung_disk_at_an_isolated_broker", 582411570, {kCutFromBoth, kHungDisk}, 3},
                    KnownCase{"empty_disk_after_long_outage", 144, {kLongOutage, kEmptiedDisk}},
                    KnownCase{"slow_clock_after_long_outage", 1082273755, {kLongOutage, kClockBehind}},
                    KnownCase{"return_after_long_absence", 6, {kLongAbsence}},
                    KnownCase{"fast_clock_twice_after_long_absence", 2575666124, {kClockAhead}, 3},
                    KnownCase{"long_outage_after_a_fast_clock_on_an_empty_disk", 2646145363, {kLongOutage}, 2},
                    KnownCase{"one_link_after_the_other", 393, {kCutLink, kCutLink}},
                    KnownCase{"hand_over_from_a_slow_disk", 696513756, {kSlowDisk}, 2},
                    KnownCase{"disk_that_has_recovered", 376200643, {kHungDisk, kSlowDisk}, 3},
                    KnownCase{"hung_disk_that_recovers_after_a_slow_one", 3610666179, {kSlowDisk, kHungDisk}},
                    KnownCase{"slow_disk_at_an_isolated_leader", 931499112, {kCutFromPeers, kSlowDisk}},
                    KnownCase{"slow_disk_behind_a_broken_link", 838615787, {kCutLink, kSlowDisk}, 2},
                    KnownCase{"commit_behind_slow_entries", 68879754, {kSlowDisk, kCutLink}},
                    KnownCase{"transaction_at_an_isolated_leader", 931499102, {kCutFromBoth}}),
    [](const auto& each) { return std::string(each.param.name); });

TEST_P(ClusterSimulationCase, EndsWithoutAViolation) {
  const ClusterRun run = ClusterRun::draw(GetParam().seed, GetParam().episode_count);
  for (const ClusterFaultKind kind : GetParam().faults)
    ASSERT_GE(std::ranges::count(run.episodes.back().faults, kind, &ClusterFault::kind),
              std::ranges::count(GetParam().faults, kind))
        << "the seed no longer draws these faults, so the case needs another one";
  Counts counts;
  expect_no_violation(run, counts);
  expect_work_done(counts, 1);
}

}  // namespace
}  // namespace braid::broker::cluster_simulation_test
