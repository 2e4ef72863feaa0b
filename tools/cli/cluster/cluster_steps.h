#pragma once

#include "tools/cli/cluster/cluster_commands.h"

/// What several subcommands do to a cluster. Each retries for as long as --timeout allows.
namespace braid::rebalance {

/// The state may have gaps.
Outcome<ClusterState> read_cluster(ClientSession& session);
/// Waits out gaps that may close by themselves, such as a broker that has just died, and fails on others.
Outcome<ClusterState> read_whole_cluster(ClientSession& session);

/// Cordons or uncordons a live broker, or with a path one of its directories, and waits until the broker shows it.
Outcome<> set_cordon(ClientSession& session, const ClusterState& state, BrokerId id, const std::string& path,
                     bool cordoned);

/// Steps the execution until it has finished, and reports its progress on standard error. `state` is the one that it
/// was made from. The first interrupt stops the execution, and a second one ends the program.
Outcome<> drive(ClientSession& session, Execution& execution, ClusterState state);

}  // namespace braid::rebalance
