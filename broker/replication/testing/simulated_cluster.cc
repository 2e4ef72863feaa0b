#include "broker/replication/testing/simulated_cluster.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iostream>

#include "broker/cluster/controller/shutdown_rules.h"

namespace braid::broker {
namespace {

constexpr std::chrono::milliseconds kSimulationStep{20};
constexpr std::chrono::milliseconds kSimulatedProbeInterval{200};

void print_brokers(const char* name, const BrokerIds& ids) {
  if (!ids.empty()) std::cout << ' ' << name << '=';
  for (const BrokerId id : ids) std::cout << id;
}

}  // namespace

SimulatedCluster::SimulatedCluster(std::uint64_t seed, bool trace, bool is_tiered)
    : world{SeededRandom(seed)}, trace_(trace) {
  world.is_tiered = is_tiered;
  world.broker_count = world.random.percent(50) ? 3 : 5;
  world.settings = {.lag_time_max = std::chrono::milliseconds(world.random.between(400, 1200)),
                    .stream_timeout = std::chrono::milliseconds(world.random.between(800, 3000)),
                    .voter_wait = std::chrono::milliseconds(world.random.between(0, 1500)),
                    .silence_max = std::chrono::milliseconds(world.random.between(500, 900)),
                    .slow_time = std::chrono::milliseconds(world.random.between(400, 900)),
                    .leader_bytes_per_second = 4000,
                    .follower_bytes_per_second = 2000,
                    .unsent_bytes_max = world.random.between<std::size_t>(600, 4000),
                    .chunk_bytes_max = world.random.between<std::size_t>(64, 400),
                    .minor_bytes = 2 * kSimulatedEntryBytes};
  world.has_two_logs = world.random.percent(50);
  world.has_retention = world.random.percent(50);
  starts_at_level_0 = world.random.percent(15);
  world.metadata.emplace_back().level = starts_at_level_0 ? FeatureLevel::kInitial : kSupportedFeatureLevel;
  for (BrokerId id = 0; id < world.broker_count; ++id) brokers.emplace_back(world, id).start();
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    policies[partition] = random_policy();
    commit(partition, LeadershipChange{initial_partition_state(random_replicas(), policies[partition], metadata())});
  }
}

void SimulatedCluster::step() {
  world.now += kSimulationStep;
  reconnect();
  if (world.now.time_since_epoch() % kSimulatedProbeInterval == std::chrono::milliseconds(0)) probe();
  for (SimulatedBroker& each : brokers)
    if (each.is_responsive()) each.step(world.now >= std::max(etcd_down_until, lease_lost_until[each.id()]));
  if (world.now >= etcd_down_until) {
    for (SimulatedBroker& each : brokers) supervise(each);
    commit_proposals();
    for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
      if (world.now >= controller_down_until && world.random.percent(30))
        commit(partition, reconcile_partition(state(partition), policies[partition], metadata()));
  }
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) check_copies(partition);
}

void SimulatedCluster::commit(std::size_t partition, const LeadershipDecision& decision) {
  if (!decision) return;
  const PartitionState& before = state(partition);
  world.metadata.emplace_back(metadata()).partitions[partition] = decision->state;
  if (decision->election == ElectionKind::kLastResort || decision->election == ElectionKind::kUnclean)
    world.metadata.back().lossy_epochs[partition] = storage::LeaderEpoch{decision->state.leader_epoch};
  if (decision->election != ElectionKind::kNone) ++election_count;
  if (decision->election == ElectionKind::kUnclean && policies[partition].unclean_election)
    world.checkers[partition].excuse_loss();
  if (decision->election != ElectionKind::kNone) check_election(partition, before);
  const PartitionState& after = state(partition);
  world.checkers[partition].insist(after.refusal == LeaderRefusal{} || world.checkers[partition].had_rollback(),
                                   "a follower refused an intact leader");
  world.checkers[partition].insist(
      metadata().has_feature(FeatureLevel::kFaultRecovery) || (after.unverified.empty() && after.purge_end < 0),
      "the metadata uses a feature above its level");
  // The real controller does not look at a partition again merely because its state changed.
  world.checkers[partition].require(!reconcile_partition(state(partition), policies[partition], metadata()),
                                    "a decision left work for the controller");
  if (trace_) trace_state(partition);
}

void SimulatedCluster::hang_disk(BrokerId id, protocol::Instant until) {
  SimulatedBroker::Stalls& stalls = broker(id).stalls();
  stalls.writes = stalls.fsyncs = stalls.metadata = lease_lost_until[id] = until;
}

void SimulatedCluster::cut(const BrokerIds& side, protocol::Instant until) {
  for (const BrokerId inside : side)
    for (BrokerId other = 0; other < world.broker_count; ++other)
      if (!has_broker(side, other)) world.links[inside][other].cut_until = world.links[other][inside].cut_until = until;
}

void SimulatedCluster::trace(const char* event, BrokerId id) const {
  if (trace_) std::cout << world.now.time_since_epoch() / kSimulationStep << ": " << event << ' ' << id << '\n';
}

bool SimulatedCluster::is_known(std::size_t partition, BrokerId id) {
  return broker(id).is_running() && state(partition).broker_epoch >= metadata().brokers[id].epoch;
}

std::string_view SimulatedCluster::violation() const {
  for (const SafetyChecker& checker : world.checkers)
    if (!checker.violation().empty()) return checker.violation();
  return {};
}

ReplicationPolicy SimulatedCluster::random_policy() {
  return {.mode = static_cast<ReplicationMode>(world.random.between(0, 2)),
          .min_isr = world.random.between(1, 3),
          .fsync = world.random.percent(60),
          .unclean_election = world.random.percent(world.is_tiered ? 30 : 5)};
}

BrokerIds SimulatedCluster::random_replicas() {
  const int count = world.random.between(world.random.percent(80) ? 3 : 1, world.broker_count);
  BrokerIds replicas;
  while (std::ssize(replicas) < count) {
    const BrokerId id = world.random.pick(brokers).id();
    if (!has_broker(replicas, id)) replicas.push_back(id);
  }
  return replicas;
}

void SimulatedCluster::supervise(SimulatedBroker& each) {
  const BrokerId id = each.id();
  const BrokerStatus status = metadata().brokers[id];
  const bool has_lease = each.is_responsive() && world.now >= lease_lost_until[id];
  const auto delays = [&](const PartitionState& partition) { return delays_shutdown(partition, id, metadata()); };
  if (!each.is_running() && world.now >= each.stalls().process) {
    trace("start of broker", id);
    each.start();
  } else if (status.alive != has_lease && world.random.percent(25)) {
    trace(has_lease ? "new lease for broker" : "lease expired for broker", id);
    change_status(id).alive = has_lease;
  } else if (has_lease && status.isolated != each.is_isolated()) {
    trace(status.isolated ? "end of isolation for broker" : "isolation noticed by broker", id);
    change_status(id).isolated = each.is_isolated();
  } else if (has_lease && status.impaired != each.health().is_impaired) {
    trace(status.impaired ? "end of impairment for broker" : "impairment noticed by broker", id);
    change_status(id).impaired = each.health().is_impaired;
  } else if (has_lease && (each.is_full() ? !status.stopping : status.disk_full) && world.random.percent(25)) {
    trace(each.is_full() ? "full disk noticed by broker" : "free space noticed by broker", id);
    BrokerStatus& changed = change_status(id);
    changed.stopping = changed.disk_full = each.is_full();
  } else if (status.stopping && !status.disk_full && has_lease && std::ranges::none_of(metadata().partitions, delays)) {
    trace("clean exit of broker", id);
    each.exit(SimulatedBroker::Exit::kClean);
  }
}

bool SimulatedCluster::can_connect(BrokerId caller, BrokerId callee) {
  const SimulatedLink& out = world.links[caller][callee];
  return world.now >= std::max({out.cut_until, out.blocked_until, world.links[callee][caller].cut_until}) &&
         broker(callee).is_responsive();
}

/// As PeerStreams does, while there is a stream.
void SimulatedCluster::probe() {
  for (SimulatedBroker& caller : brokers) {
    for (BrokerId callee = 0; callee < world.broker_count; ++callee)
      if (caller.is_responsive() && world.links[caller.id()][callee].open)
        caller.probed(callee, can_connect(caller.id(), callee));
  }
}

void SimulatedCluster::reconnect() {
  for (BrokerId first = 0; first < world.broker_count; ++first) {
    for (BrokerId second = first + 1; second < world.broker_count; ++second) {
      if (world.links[first][second].open || !broker(first).is_responsive()) continue;
      if (!can_connect(first, second) || !world.random.percent(40)) continue;
      broker(first).connect(broker(second));
      broker(second).connect(broker(first));
    }
  }
}

void SimulatedCluster::commit_proposals() {
  for (auto& due = world.proposals; !due.empty() && due.begin()->first <= world.now; due.erase(due.begin())) {
    const ReplicaProposal& proposal = due.begin()->second;
    const auto partition = static_cast<std::size_t>(proposal.key.index);
    const PartitionState& before = state(partition);
    commit(partition, apply_proposal(before, proposal, policies[partition], metadata()));
    for (const BrokerId id : state(partition).isr) {
      if (has_broker(before.isr, id) || id == state(partition).leader || !is_known(partition, id)) continue;
      check_join(partition, id);
    }
  }
}

void SimulatedCluster::check_join(std::size_t partition, BrokerId id) {
  const SimulatedLog& log = broker(id).log(partition);
  SafetyChecker& checker = world.checkers[partition];
  checker.require(!log.lacks_producers, "a replica joined the ISR without producer state");
  // In `majority`, a member may skip batches too. That is safe, because compaction keeps each producer's last batch.
  const auto is_majority = [&](const auto& version) {
    return version.partitions[partition].mode == ReplicationMode::kMajority;
  };
  checker.require(!log.has_gap || std::ranges::any_of(world.metadata, is_majority),
                  "a replica that skipped batches joined the ISR without a producer snapshot");
}

/// A replica that returned from a snapshot may win only while every full copy is away.
void SimulatedCluster::check_election(std::size_t partition, const PartitionState& before) {
  SafetyChecker& checker = world.checkers[partition];
  const BrokerId leader = state(partition).leader;
  // A winner that has exited cleanly since its vote still has the log that it voted with.
  if (!checker.had_rollback() || !(is_known(partition, leader) || broker(leader).has_exited_cleanly())) return;
  const SimulatedLog& elected = broker(leader).log(partition);
  const auto is_present = [&](BrokerId id) { return metadata().brokers[id].alive && is_known(partition, id); };

  const storage::Offset lost_end{before.refusal.lost_end};
  const storage::LeaderEpoch lost_epoch{before.refusal.lost_epoch};
  for (const ReplicaVote& vote : before.votes) {
    if (is_present(vote.broker) && broker(vote.broker).log(partition).has_record_before(lost_end, lost_epoch))
      checker.insist(elected.start >= lost_end || elected.has_record_before(lost_end, lost_epoch),
                     "the election after a refusal lost the same records again");
  }

  if (checker.has_all_committed(elected)) return;
  for (const BrokerId id : before.replicas) {
    checker.require(!is_present(id) || has_broker(state(partition).recovering, id) ||
                        !checker.is_full_copy(broker(id).log(partition)),
                    "a disk snapshot won an election against an intact copy");
  }
  checker.excuse_loss();
}

void SimulatedCluster::check_copies(std::size_t partition) {
  const PartitionState& current = state(partition);
  SafetyChecker& checker = world.checkers[partition];
  const auto is_behind = [&](BrokerId id) {
    return broker(id).log(partition).end < checker.committed_end() && is_known(partition, id) &&
           !has_broker(current.unverified, id);
  };
  if (const BrokerId id = world.random.pick(current.replicas); world.random.percent(5) && has_broker(current.isr, id))
    checker.check_view(broker(id).log(partition));
  if (current.mode != ReplicationMode::kMajority) {
    checker.require(std::ranges::none_of(current.isr, is_behind), "an in-sync replica lacks a committed record");
    checker.require(std::ranges::none_of(current.eligible, is_behind), "an eligible replica lacks a committed record");
    return;
  }
  const auto behind = std::ranges::count_if(current.replicas, [&](BrokerId id) {
    return is_behind(id) && !has_broker(current.adding, id) && !has_broker(current.recovering, id);
  });
  checker.require(2 * behind <= std::ssize(current.replicas) - std::ssize(current.adding),
                  "a majority of voters lacks a committed record");
}

void SimulatedCluster::trace_state(std::size_t partition) {
  constexpr std::array kModes{"sync", "async", "majority"};
  constexpr std::array kPhases{"serving", "handing over", "reconfiguring", "electing"};
  const PartitionState& current = state(partition);
  std::cout << world.now.time_since_epoch() / kSimulationStep << ": partition " << partition << ' '
            << kModes[static_cast<std::size_t>(current.mode)] << ' ' << kPhases[static_cast<std::size_t>(current.phase)]
            << " fsync=" << current.fsync << " min_isr=" << current.min_isr << " leader=" << current.leader
            << " epoch=" << current.leader_epoch;
  print_brokers("isr", current.isr);
  print_brokers("eligible", current.eligible);
  print_brokers("recovering", current.recovering);
  print_brokers("unverified", current.unverified);
  print_brokers("adding", current.adding);
  print_brokers("removing", current.removing);
  if (current.refusal.divergent_epoch >= 0) std::cout << " divergent_epoch=" << current.refusal.divergent_epoch;
  std::cout << " purge_end=" << current.purge_end << " committed=" << world.checkers[partition].committed_end().value;
  if (world.is_tiered) std::cout << " remote_end=" << metadata().remote[partition].end.value;
  for (const BrokerId id : current.replicas) {
    const SimulatedLog& log = broker(id).log(partition);
    std::cout << ' ' << id << ":[" << log.start.value << ',' << log.end.value << ")@" << log.epochs.last().value;
  }
  std::cout << '\n';
}

}  // namespace braid::broker
