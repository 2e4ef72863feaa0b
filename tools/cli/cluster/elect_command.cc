#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "tools/cli/cluster/cluster_commands.h"
#include "tools/cli/cluster/cluster_output.h"
#include "tools/cli/cluster/cluster_steps.h"
#include "tools/rebalance/plan/wording.h"
#include "tools/rebalance/requests/change_requests.h"
#include "tools/rebalance/requests/limits.h"

namespace braid::rebalance {
namespace {

void add_all_partitions(std::set<PartitionId>& ids, const std::string& name, const TopicState& topic) {
  for (std::int32_t index = 0; index < std::ssize(topic.partitions); ++index) ids.insert({name, index});
}

/// A view stands for its source.
Outcome<std::set<PartitionId>> chosen_partitions(const ClusterState& state, const ElectOptions& options) {
  std::set<PartitionId> ids;
  for (const auto& [name, topic] : state.topics)
    if (options.topics.empty()) add_all_partitions(ids, name, topic);
  for (const auto& wanted : options.topics) {
    const auto view = state.views.find(wanted.name);
    const auto topic = state.topics.find(view == state.views.end() ? wanted.name : view->second);
    if (topic == state.topics.end()) return Failure{fmt::format("topic {} does not exist", wanted.name)};
    if (!wanted.partitions) add_all_partitions(ids, topic->first, topic->second);
    for (const std::int32_t index : wanted.partitions.value_or(std::vector<std::int32_t>())) {
      if (state.find({topic->first, index}) == nullptr)
        return Failure{fmt::format("topic {} has no partition {}", wanted.name, index)};
      ids.insert({topic->first, index});
    }
  }
  return ids;
}

bool needs_election(const PartitionState& partition, const ElectOptions& options) {
  if (!options.unclean)
    return !partition.is_reassigning() && !partition.replicas.empty() && partition.leader != partition.replicas.front();
  // Metadata does not tell whether a leader is read-only, so the controller decides for partitions that were named.
  return partition.leader == kNoBroker || (!options.topics.empty() && partition.is_under_replicated());
}

json::object election_row(const ClusterState& state, const PartitionId& id) {
  const PartitionState& partition = *state.find(id);
  BrokerIds live = partition.replicas;
  std::erase_if(live, [&](BrokerId each) { return !state.brokers.at(each).alive || has(partition.offline, each); });
  json::object row = partition_row(id);
  row["leader"] = id_or_null(partition.leader);
  row["live_replicas"] = id_array(live);
  row["missing_replicas"] = id_array(without(partition.replicas, live));
  row["result"] = "planned";
  return row;
}

/// The rows name the leaders before the election, which must not be taken for its result.
std::string election_table(json::array rows) {
  for (json::value& row : rows) {
    const json::value leader = row.at("leader");
    row.as_object()["leader_before"] = leader;
  }
  return section(rows, {"topic", "partition", "leader_before", "live_replicas", "missing_replicas", "result"});
}

/// Returns those that have failed or were not needed.
Outcome<PartitionFailures> elect_all(ClientSession& session, ElectionType type, std::span<const PartitionId> ids) {
  PartitionFailures all;
  for (std::size_t begin = 0; begin < ids.size(); begin += kElectionsPerRequest) {
    const auto part = ids.subspan(begin, std::min(kElectionsPerRequest, ids.size() - begin));
    const client::Deadline deadline = session.deadline();
    TRY(PartitionFailures failures, session.cluster.retry(deadline, [&] -> Outcome<PartitionFailures> {
      TRY(PartitionFailures attempt, elect_leaders(session.cluster, type, part, deadline));
      for (const auto& [id, failure] : attempt)
        if (failure.code == protocol::ErrorCode::kNotController) return failure;
      return attempt;
    }));
    all.merge(failures);
    if (begin > 0) session.note(fmt::format("{} of {} partitions done", begin + part.size(), ids.size()));
  }
  return all;
}

}  // namespace

Outcome<> run_elect(ClientSession& session, const ElectOptions& options) {
  TRY(const ClusterState state, read_cluster(session));
  for (const Failure& gap : state.gaps) session.note("warning: " + gap.message);
  TRY(const std::set<PartitionId> chosen, chosen_partitions(state, options));
  std::vector<PartitionId> ids;
  json::array rows;
  for (const PartitionId& id : chosen) {
    if (!needs_election(*state.find(id), options)) continue;
    ids.push_back(id);
    rows.push_back(election_row(state, id));
  }
  const bool executes = options.execute || !options.unclean;
  const auto report = [&](const std::string& last_line) {
    return session.report(election_table(rows) + last_line, json::object{{"executed", executes}, {"partitions", rows}});
  };
  if (ids.empty()) return report("No partition needs an election.\n");
  if (options.unclean) {
    session.note(
        "warning: an unclean election loses for good the acknowledged records that only the missing replicas have, "
        "in " +
        some_partitions(ids));
  }
  if (!executes) return report("Nothing was changed. Add --execute to carry it out.\n");
  TRY(const PartitionFailures failures,
      elect_all(session, options.unclean ? ElectionType::kUnclean : ElectionType::kPreferred, ids));
  std::vector<PartitionId> failed;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    json::object& row = rows[i].as_object();
    const auto failure = failures.find(ids[i]);
    row["result"] = failure == failures.end() ? "elected" : "not needed";
    if (failure == failures.end() || failure->second.code == protocol::ErrorCode::kElectionNotNeeded) continue;
    row["result"] = "failed";
    row["error"] = failure->second.message;
    failed.push_back(ids[i]);
  }
  TRY_DO(report(fmt::format("Elected {}.\n", counted(ids.size() - failures.size(), "leader"))));
  if (failed.empty()) return {};
  return Failure{
      fmt::format("{} failed; the first: {}", counted(failed.size(), "election"), failures.at(failed.front()).message)};
}

}  // namespace braid::rebalance
