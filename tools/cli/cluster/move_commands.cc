#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/mirror/status/finding.h"
#include "tools/cli/cluster/cluster_commands.h"
#include "tools/cli/cluster/cluster_output.h"
#include "tools/cli/cluster/cluster_steps.h"
#include "tools/rebalance/plan/wording.h"

namespace braid::rebalance {
namespace {

/// Partitions that were created or added while a plan ran need another one.
constexpr int kPlansMax = 4;

using MakePlan = std::function<Outcome<Plan>(const ClusterState&)>;

json::array usage_rows(const Plan& plan) {
  json::array rows;
  for (const auto& [id, after] : plan.after) {
    const BrokerUsage& before = plan.before.at(id);
    rows.push_back(json::object{{"broker", id},
                                {"replicas", before.replicas},
                                {"new_replicas", after.replicas},
                                {"leaders", before.leaders},
                                {"new_leaders", after.leaders},
                                {"size_bytes", before.bytes},
                                {"new_size_bytes", after.bytes}});
  }
  return rows;
}

/// The broker that receives the most decides the time.
std::string duration_text(const Plan& plan, const ExecutionOptions& options) {
  if (!options.throttle_bytes_per_second || plan.copied_bytes() == 0) return {};
  std::map<BrokerId, std::int64_t> received;
  std::int64_t most = 0;
  for (const Move& move : plan.moves)
    for (const BrokerId id : move.receivers()) most = std::max(most, received[id] += move.partition_bytes);
  const std::int64_t seconds = most / *options.throttle_bytes_per_second;
  const std::string rate = fmt::format(" at up to {}/s for each broker", byte_text(*options.throttle_bytes_per_second));
  return seconds < 60 ? rate : fmt::format("{}, which takes at least {} min", rate, seconds / 60);
}

std::string plan_text(const Plan& plan, const MoveOptions& options) {
  std::string text = move_section(plan.moves, options.all);
  text +=
      section(usage_rows(plan), {"broker", "replicas", "new_replicas", "leaders", "new_leaders", "size", "new_size"});
  text += as_lines(plan.warnings);
  if (plan.moves.empty()) return text + "The plan is empty.\n";
  return text + fmt::format("The plan changes {} and copies {}{}.\n", counted(plan.moves.size(), "partition"),
                            byte_text(plan.copied_bytes()), duration_text(plan, options.execution));
}

struct LeftCordon {
  BrokerId id = kNoBroker;
  std::string directory = {};  // empty for the whole broker

  std::string sentence() const {
    if (directory.empty()) return fmt::format("Broker {0} stays cordoned until `braid cluster uncordon {0}`.", id);
    return fmt::format("Directory {1} of broker {0} stays cordoned until `braid cluster uncordon {0} --directory {2}`.",
                       id, directory, broker::shell_word(directory));
  }
};

/// What one or more executions have achieved, and what they leave behind.
struct MoveResults {
  Progress sum = {};
  std::vector<std::string> throttles_left = {};
  std::vector<LeftCordon> cordons_left = {};
  std::vector<std::string> errors = {};

  void add(const Execution& execution, const Outcome<>& driven) {
    const Progress progress = execution.progress();
    sum.done += progress.done;
    sum.deleted += progress.deleted;
    sum.copied_bytes += progress.copied_bytes;
    sum.cancelled.insert(sum.cancelled.end(), progress.cancelled.begin(), progress.cancelled.end());
    sum.failed.insert(sum.failed.end(), progress.failed.begin(), progress.failed.end());
    sum.reordered.insert(sum.reordered.end(), progress.reordered.begin(), progress.reordered.end());
    for (const ConfigKey& key : execution.throttles().leftovers()) throttles_left.push_back(key.text());
    if (driven.has_error()) errors.push_back(driven.error().message);
    if (!progress.failed.empty()) {
      errors.push_back(fmt::format("{} failed; the first is {}: {}", counted(progress.failed.size(), "move"),
                                   progress.failed.front().first.text(), progress.failed.front().second));
    }
    if (!throttles_left.empty()) errors.push_back(counted(throttles_left.size(), "throttle") + " could not be removed");
  }

  /// Prints the result, and fails if anything has.
  Outcome<> report(ClientSession& session, const std::string& text, json::object result) const {
    json::array failed;
    for (const auto& [partition, reason] : sum.failed)
      failed.emplace_back(partition_row(partition)).as_object()["reason"] = reason;
    std::vector<std::string> lines;
    if (!sum.reordered.empty())
      lines.push_back("These partitions now have another preferred leader: " + some_partitions(sum.reordered) + ".");
    json::array cordons;
    for (const LeftCordon& each : cordons_left) {
      lines.push_back(each.sentence());
      const json::value directory = each.directory.empty() ? json::value() : json::value(each.directory);
      cordons.push_back(json::object{{"broker", each.id}, {"directory", directory}});
    }
    result["result"] = json::object{{"done", sum.done},
                                    {"deleted", sum.deleted},
                                    {"copied_bytes", sum.copied_bytes},
                                    {"cancelled", partition_id_rows(sum.cancelled)},
                                    {"reordered", partition_id_rows(sum.reordered)},
                                    {"failed", std::move(failed)},
                                    {"cordons_left", std::move(cordons)},
                                    {"throttles_left", string_array(throttles_left)},
                                    {"errors", string_array(errors)}};
    for (const std::string& key : throttles_left)
      session.note(
          fmt::format("warning: {} may still be set; a later --execute or `braid cluster cancel` removes it", key));
    TRY_DO(session.report(text + as_lines(lines), result));
    std::string message;
    for (const std::string& error : errors) message.append(message.empty() ? "" : "; ").append(error);
    if (message.empty()) return {};
    return Failure{message};
  }

  std::string text() const {
    std::string line =
        fmt::format("Changed {} and copied {}.", counted(sum.done, "partition"), byte_text(sum.copied_bytes));
    if (sum.deleted > 0) line += fmt::format(" Skipped {} of deleted topics.", counted(sum.deleted, "partition"));
    if (!sum.cancelled.empty()) line += fmt::format(" Cancelled {}.", counted(sum.cancelled.size(), "move"));
    return line + "\n";
  }
};

/// A command that shows a plan, and with --execute carries it out.
struct PlannedCommand {
  MakePlan make_plan = {};
  std::function<Outcome<>(const ClusterState&, MoveResults&)> prepare = {};  // the first change, if any
  bool plans_until_empty = false;
  std::string success = {};
};

MoveResults execute_plans(ClientSession& session, const MoveOptions& options, const PlannedCommand& command,
                          ClusterState state, Plan plan) {
  MoveResults results;
  client::catch_interrupts();
  const Outcome<> prepared = command.prepare ? command.prepare(state, results) : Outcome<>();
  if (prepared.has_error()) results.errors.push_back(prepared.error().message);
  for (int round = 1; results.errors.empty(); ++round) {
    Execution execution(std::move(plan.moves), options.execution, state);
    const Outcome<> driven = drive(session, execution, std::move(state));
    if (execution.stop_reason()) results.errors.push_back(*execution.stop_reason());
    results.add(execution, driven);
    if (!results.errors.empty() || !command.plans_until_empty) break;
    auto after = read_whole_cluster(session);
    auto next = after.has_value() ? command.make_plan(*after) : after.error();
    if (next.has_error()) {
      results.errors.push_back(next.error().message);
      break;
    }
    state = *std::move(after);
    plan = *std::move(next);
    if (plan.moves.empty()) {
      if (!plan.stranded.empty())
        results.errors.push_back("without a leader, these cannot move: " + some_partitions(plan.stranded));
      break;
    }
    if (round == kPlansMax)
      results.errors.emplace_back("partitions keep appearing that have to move; repeat the command");
  }
  return results;
}

Outcome<> run_planned(ClientSession& session, const MoveOptions& options, const PlannedCommand& command) {
  TRY(ClusterState state, read_whole_cluster(session));
  TRY(Plan plan, command.make_plan(state));
  json::object result{{"executed", options.execute},
                      {"copy_bytes", plan.copied_bytes()},
                      {"brokers", usage_rows(plan)},
                      {"warnings", string_array(plan.warnings)}};
  result["moves"] = session.options.json ? move_rows(plan.moves) : json::array();
  const std::string text = session.options.json ? "" : plan_text(plan, options);
  if (!options.execute) {
    const bool would_act = !plan.moves.empty() || command.prepare;
    return session.report(text + (would_act ? "Nothing was changed. Add --execute to carry it out.\n" : ""), result);
  }
  TRY_DO(broker::write_output(text));
  for (const std::string& warning : plan.warnings)
    if (session.options.json) session.note("warning: " + warning);
  const MoveResults results = execute_plans(session, options, command, std::move(state), std::move(plan));
  return results.report(session, results.text() + (results.errors.empty() ? command.success : ""), std::move(result));
}

Outcome<> cordon_for_drain(ClientSession& session, const ClusterState& state, const DrainScope& scope,
                           MoveResults& results) {
  for (const BrokerId id : scope.brokers) {
    const BrokerState& seen = state.brokers.at(id);
    if (!seen.alive || !seen.configs.values.contains(kCordonKey)) {
      session.note(fmt::format("warning: broker {} {}, so it cannot be cordoned and may get new partitions", id,
                               seen.alive ? "lacks cordoned.log.dirs" : "is down"));
      continue;
    }
    const Outcome<> cordoned = set_cordon(session, state, id, scope.directory, true);
    // Unless a broker has refused it, the change may have taken effect.
    if (cordoned.has_value() || cordoned.error().retriable || cordoned.error().code == protocol::ErrorCode::kNone)
      results.cordons_left.push_back({id, scope.directory});
    if (cordoned.has_error()) return cordoned.error();
    session.note(fmt::format("{}broker {} is cordoned", scope.directory.empty() ? "" : scope.directory + " of ", id));
  }
  return {};
}

}  // namespace

Outcome<> run_balance(ClientSession& session, const MoveOptions& options) {
  return run_planned(session, options, {.make_plan = plan_balance});
}

Outcome<> run_drain(ClientSession& session, const MoveOptions& options) {
  const DrainScope& scope = options.drained;
  const std::string emptied = scope.directory.empty() ? broker_text(scope.brokers) : scope.directory;
  bool has_planned = false;
  const auto make_plan = [&](const ClusterState& state) -> Outcome<Plan> {
    if (!std::exchange(has_planned, true)) return plan_drain(state, scope);
    // An unregistered broker vanishes with its last replica.
    DrainScope rest = scope;
    std::erase_if(rest.brokers, [&](BrokerId id) { return !state.brokers.contains(id); });
    return plan_drain(state, rest);
  };
  const auto cordon = [&](const ClusterState& state, MoveResults& results) {
    return cordon_for_drain(session, state, scope, results);
  };
  return run_planned(session, options,
                     {.make_plan = make_plan,
                      .prepare = cordon,
                      .plans_until_empty = true,
                      .success = as_lines({fmt::format("No replica is left on {}.", emptied)})});
}

Outcome<> run_replication_factor(ClientSession& session, const MoveOptions& options) {
  const auto make_plan = [&](const ClusterState& state) {
    return plan_replication_factor(state, options.topic, options.replication_factor);
  };
  return run_planned(session, options, {.make_plan = make_plan, .plans_until_empty = true});
}

Outcome<> run_cancel(ClientSession& session, const CancelOptions& /*options*/) {
  TRY(ClusterState state, read_whole_cluster(session));
  std::vector<std::string> lines;
  MoveResults results;
  for (const auto& [id, seen] : state.brokers) {
    if (!seen.alive && seen.registered)
      lines.push_back(fmt::format("Broker {} is down, so its throttles and its moves between directories remain.", id));
    if (seen.is_cordoned()) results.cordons_left.push_back({id});
    for (const DirectoryState& directory : seen.directories)
      if (directory.cordoned && !seen.is_cordoned()) results.cordons_left.push_back({id, directory.path});
  }
  Execution execution = Execution::cancelling(state);
  const Outcome<> driven = drive(session, execution, std::move(state));
  results.add(execution, driven);
  const json::object result{{"warnings", string_array(lines)}};
  const std::vector<PartitionId>& cancelled = results.sum.cancelled;
  lines.push_back(fmt::format("Cancelled {}{}{}.", counted(cancelled.size(), "move"), cancelled.empty() ? "" : ": ",
                              some_partitions(cancelled)));
  return results.report(session, as_lines(lines), result);
}

}  // namespace braid::rebalance
