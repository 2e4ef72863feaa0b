#include <fmt/core.h>

#include "tools/cli/cluster/cluster_commands.h"
#include "tools/cli/cluster/cluster_output.h"
#include "tools/cli/cluster/cluster_steps.h"
#include "tools/rebalance/plan/health.h"
#include "tools/rebalance/plan/wording.h"
#include "tools/rebalance/requests/change_requests.h"

namespace braid::rebalance {
namespace {

Outcome<> change_cordons(ClientSession& session, const DrainScope& scope, bool cordoned) {
  const client::Deadline deadline = session.deadline();
  TRY(const ClusterState state, session.cluster.retry(deadline, [&] -> Outcome<ClusterState> {
    TRY(ClusterState seen, observe_topics(session.cluster, {}, deadline));
    for (const BrokerId id : scope.brokers) {
      if (!seen.brokers.contains(id)) return Failure{fmt::format("the cluster has no broker {}", id)};
      if (seen.brokers[id].alive && !seen.brokers[id].described) return seen.gaps.front();
    }
    return seen;
  }));
  for (const BrokerId id : scope.brokers) {
    TRY_DO(set_cordon(session, state, id, scope.directory, cordoned));
  }
  const std::string text =
      fmt::format("{} {}{}.", cordoned ? "Cordoned" : "Uncordoned",
                  scope.directory.empty() ? "" : scope.directory + " of ", broker_text(scope.brokers));
  return session.report(
      as_lines({text}),
      json::object{{"brokers", id_array(scope.brokers)},
                   {"directory", scope.directory.empty() ? json::value() : json::value(scope.directory)},
                   {"cordoned", cordoned}});
}

}  // namespace

Outcome<> run_cordon(ClientSession& session, const DrainScope& scope) { return change_cordons(session, scope, true); }

Outcome<> run_uncordon(ClientSession& session, const DrainScope& scope) {
  return change_cordons(session, scope, false);
}

Outcome<> run_unregister(ClientSession& session, const UnregisterOptions& options) {
  const BrokerId id = options.id;
  TRY(const ClusterState state, read_whole_cluster(session));
  const auto found = state.brokers.find(id);
  if (found == state.brokers.end() || !found->second.registered)
    return Failure{fmt::format("broker {} is not registered", id)};
  const std::vector<std::string> losses = losses_without(state, id);
  for (const std::string& loss : losses) session.note(fmt::format("without broker {}: {}", id, loss));
  if (!losses.empty() && !options.force)
    return Failure{
        fmt::format("broker {0} still has replicas; run `braid cluster drain {0} --execute`, or add --force", id)};
  if (found->second.alive) return Failure{fmt::format("broker {} is running; stop it first", id)};
  const client::Deadline deadline = session.deadline();
  TRY_DO(session.cluster.retry(deadline, [&] { return unregister_broker(session.cluster, id, deadline); }));
  return session.report(fmt::format("Unregistered broker {}.\n", id),
                        json::object{{"broker", id}, {"unregistered", true}, {"losses", string_array(losses)}});
}

}  // namespace braid::rebalance
