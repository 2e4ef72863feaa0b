#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tools/cli/client/reset_offsets.h"
#include "tools/cli/client/session.h"
#include "tools/rebalance/execution/execution.h"
#include "tools/rebalance/plan/planner.h"

/// The subcommands of `braid cluster`.
namespace braid::rebalance {

using broker::ClientSession;

struct DescribeOptions {
  bool all = false;  // list every partition and move, instead of the first few
};
/// Sets the exit code: unhealthy, or unknown if it has found no problem but could not read everything.
Outcome<> run_describe(ClientSession& session, const DescribeOptions& options);

struct MoveOptions {
  bool execute = false;
  bool all = false;
  ExecutionOptions execution = {};
  DrainScope drained = {};
  std::string topic = {};
  std::size_t replication_factor = 0;
};
Outcome<> run_balance(ClientSession& session, const MoveOptions& options);
Outcome<> run_drain(ClientSession& session, const MoveOptions& options);
Outcome<> run_replication_factor(ClientSession& session, const MoveOptions& options);

struct CancelOptions {};
Outcome<> run_cancel(ClientSession& session, const CancelOptions& options);

Outcome<> run_cordon(ClientSession& session, const DrainScope& scope);
Outcome<> run_uncordon(ClientSession& session, const DrainScope& scope);

struct UnregisterOptions {
  BrokerId id = kNoBroker;
  bool force = false;
};
Outcome<> run_unregister(ClientSession& session, const UnregisterOptions& options);

struct ElectOptions {
  std::vector<broker::ResetOffsetsOptions::Topic> topics = {};  // none: all
  bool unclean = false;
  bool execute = false;  // only an unclean election needs it
};
Outcome<> run_elect(ClientSession& session, const ElectOptions& options);

struct FeatureOptions {
  std::map<std::string, std::int16_t> levels = {};
  bool execute = false;
  bool unsafe = false;
};
Outcome<> run_features(ClientSession& session, const FeatureOptions& options);

}  // namespace braid::rebalance
