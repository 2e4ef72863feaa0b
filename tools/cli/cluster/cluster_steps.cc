#include "tools/cli/cluster/cluster_steps.h"

#include <fmt/core.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "broker/config/value.h"
#include "tools/rebalance/plan/wording.h"
#include "tools/rebalance/requests/change_requests.h"
#include "tools/rebalance/requests/observation.h"

namespace braid::rebalance {
namespace {

constexpr double kStepPauseSecondsMin = 0.02;
constexpr double kStepPauseSecondsMax = 1;
constexpr double kProgressLineSeconds = 5;

/// The value of cordoned.log.dirs after the change. None deletes the key.
std::optional<std::string> cordon_value(const BrokerState& seen, const DirectoryState* changed, bool cordoned) {
  const std::string before = seen.configs.in_force(kCordonKey);
  if (cordoned && (changed == nullptr || broker::trimmed(before) == "*")) return "*";
  std::vector<std::string_view> paths;
  for (const DirectoryState& directory : seen.directories)
    if (changed != nullptr && (&directory == changed ? cordoned : directory.cordoned)) paths.push_back(directory.path);
  // An empty value overrides the configuration file.
  if (paths.empty() && seen.configs.find(kCordonKey).inherited.value_or("").empty()) return std::nullopt;
  return broker::join_list(paths);
}

/// The broker as if it had the directories of its cordoned.log.dirs, which may have been removed from log.dirs.
BrokerState listed_cordons(const BrokerState& seen) {
  const std::string value = seen.configs.in_force(kCordonKey);
  BrokerState listed;
  for (const std::string_view path : broker::split_list(value))
    if (path != "*") listed.directories.push_back({.path = std::string(path)});
  return listed;
}

void stop_on_interrupt(ClientSession& session, Execution& execution, bool& interrupted) {
  if (interrupted || client::interrupt_signal() == 0) return;
  interrupted = true;
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, SIG_DFL);
  session.note("cancelling the running moves and removing their throttles; a second Ctrl-C leaves them");
  execution.stop("interrupted");
}

void note_progress(ClientSession& session, const Progress& progress) {
  session.note(fmt::format("{} of {} done, {} running; {} of {} copied", progress.done + progress.deleted,
                           counted(progress.total, "partition"), progress.active, byte_text(progress.copied_bytes),
                           byte_text(progress.total_bytes)));
}

}  // namespace

Outcome<ClusterState> read_cluster(ClientSession& session) {
  const client::Deadline deadline = session.deadline();
  return session.cluster.retry(deadline, [&] { return observe_cluster(session.cluster, deadline); });
}

Outcome<ClusterState> read_whole_cluster(ClientSession& session) {
  const client::Deadline deadline = session.deadline();
  return session.cluster.retry(deadline, [&] -> Outcome<ClusterState> {
    TRY(ClusterState state, observe_cluster(session.cluster, deadline));
    if (state.gaps.empty()) return state;
    return state.gaps.front();
  });
}

Outcome<> set_cordon(ClientSession& session, const ClusterState& state, BrokerId id, const std::string& path,
                     bool cordoned) {
  if (!state.brokers.contains(id)) return Failure{fmt::format("the cluster has no broker {}", id)};
  const BrokerState& seen = state.brokers.at(id);
  if (!seen.alive) return Failure{fmt::format("broker {} is down, and only it can change its directories", id)};
  if (!seen.configs.values.contains(kCordonKey))
    return Failure{fmt::format("broker {} does not support {}", id, kCordonKey)};
  const DirectoryState* directory = path.empty() ? nullptr : seen.find_directory(path);
  const BrokerState listed = listed_cordons(seen);
  if (!path.empty() && directory == nullptr && !cordoned) directory = listed.find_directory(path);
  if (!path.empty() && directory == nullptr) return Failure{fmt::format("broker {} has no directory {}", id, path)};
  const ConfigChange change{{id, "", kCordonKey}, cordon_value(seen, directory, cordoned)};
  const client::Deadline deadline = session.deadline();
  TRY_DO(session.cluster.retry(deadline, [&] { return change_config(session.cluster, change, deadline); }));
  return session.cluster.retry(deadline, [&] -> Outcome<> {
    TRY(ClusterState after, observe_topics(session.cluster, {}, deadline));
    const auto shows_change = [&](const DirectoryState& each) {
      return !each.online || each.cordoned == cordoned || (directory != nullptr && each.path != directory->path);
    };
    if (after.is_reachable(id) && std::ranges::all_of(after.brokers[id].directories, shows_change)) return {};
    return Failure{fmt::format("broker {} does not show its new {}", id, kCordonKey), true};
  });
}

Outcome<> drive(ClientSession& session, Execution& execution, ClusterState state) {
  client::catch_interrupts();
  bool interrupted = false;
  double pause_seconds = kStepPauseSecondsMin;
  double noted_at = client::seconds_now();
  std::size_t done = 0;
  while (true) {
    const Actions actions = execution.step(state, client::seconds_now());
    // A request that Ctrl-C had cut short could still take effect after its cancellation.
    if (!execution.is_finished()) perform(session.cluster, actions, execution, session.deadline().uninterruptible());
    for (const std::string& notice : execution.take_notices()) session.note(notice);
    if (execution.is_finished()) return {};
    const Progress progress = execution.progress();
    if (client::seconds_now() - noted_at >= kProgressLineSeconds) {
      note_progress(session, progress);
      noted_at = client::seconds_now();
    }
    if (std::exchange(done, progress.done) != progress.done) pause_seconds = kStepPauseSecondsMin;
    client::wait_for_events(-1, 0, pause_seconds);
    pause_seconds = std::min(pause_seconds * 1.3, kStepPauseSecondsMax);
    for (bool is_observed = false; !is_observed;) {
      const bool was_interrupted = interrupted;
      stop_on_interrupt(session, execution, interrupted);
      if (interrupted != was_interrupted) pause_seconds = kStepPauseSecondsMin;
      const client::Deadline deadline = interrupted ? session.deadline().uninterruptible() : session.deadline();
      const std::set<std::string> topics = execution.watched_topics();
      auto seen = session.cluster.retry(deadline, [&] { return observe_topics(session.cluster, topics, deadline); });
      if (!interrupted && client::interrupt_signal() != 0) continue;
      if (seen.has_error())
        return Failure{seen.error().message +
                       "; moves and throttles may remain, so repeat the command or run `braid cluster cancel`"};
      state = *std::move(seen);
      is_observed = true;
    }
  }
}

}  // namespace braid::rebalance
