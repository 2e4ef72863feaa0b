#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "tools/bench/compare/trial.h"
#include "tools/bench/report/rounds.h"

namespace braid::bench {

/// One experiment of the comparison. To add one, list it in cases.cc and its metrics in report/metrics.cc.
struct Case {
  using Counts = std::array<std::int32_t, 4>;  // of partitions; unused elements are 0

  std::string_view name;
  Outcome<> (*prepare)(Trial&) = nullptr;  // optional; runs once before the rounds
  Outcome<Samples> (*measure)(Trial&) =
      nullptr;                    // runs one round, and reports it to Trial::require() if it is too small
  std::string_view minimum = {};  // from minimum_size.h; empty if every size is meaningful
  Counts full = {};               // where a run with --full and without --partitions has this case
  Counts standard = {};           // the same without --full
  Counts quick = {};              // the same with --quick
  Stage::Kind stage = Stage::Kind::kThroughput;
  ReadSource source = ReadSource::kAny;  // a round reports where it read from in Trial::disk_bytes_per_byte
  bool repeats = true;
  bool is_timed = true;  // false: it measures sizes, which other programs cannot disturb
  bool writes_each_round = false;
  bool reads_log = false;  // the one that the read cases share
  bool stops_broker = false;
};

/// The cases that need --like begin with this. The site runs both with and without it.
inline constexpr std::string_view kSampleCasePrefix = "like-";

/// Names that --cases also accepts for the site, which has these measurements as phases.
inline constexpr std::array<std::string_view, 2> kSiteAliases = {"lagging", "replay"};

std::vector<std::string> case_names();
/// Whether the broker of a column is measured.
bool takes_part(const CompareOptions& options, std::size_t column);
/// The selected cases of a stage, in the order in which they must run.
std::vector<Case> cases_of(const CompareOptions& options, const Stage& stage);
/// The stages that have cases. Those that need a warm JVM are adjacent, and a time limit cuts off the slowest of them.
std::vector<Stage> stages_of(const CompareOptions& options);
/// Whether the bulk writes become the beginning of the log that the stage reads, which saves writing that part twice.
bool bulk_fills_log(const CompareOptions& options, const Stage& stage);
int rounds_of(const CompareOptions& options, const Case& experiment, const Stage& stage);

}  // namespace braid::bench
