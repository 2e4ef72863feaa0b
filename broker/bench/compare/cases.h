#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/bench/compare/trial.h"

namespace braid::bench {

/// One experiment of the comparison. To add one, list it in cases.cc and its metrics in report/metrics.cc.
struct Case {
  std::string_view name;
  Outcome<> (*prepare)(Trial&) = nullptr;         // optional; runs once before the rounds
  Outcome<Samples> (*measure)(Trial&) = nullptr;  // runs one round
  Stage::Kind stage = Stage::Kind::kThroughput;
  bool repeats = true;  // false: it measures sizes, for which one round is enough
  bool writes_each_round = false;
  bool stops_broker = false;
};

inline constexpr std::string_view kCustomCase = "custom";

std::vector<std::string> case_names();
/// The selected cases of a stage, in the order in which they must run.
std::vector<Case> cases_of(const CompareOptions& options, Stage::Kind stage);
/// The stages that have cases, by rising partition count, so that a time limit cuts off the slowest.
std::vector<Stage> stages_of(const CompareOptions& options);

}  // namespace braid::bench
