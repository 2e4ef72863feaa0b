#include "broker/replication/testing/fault_injector.h"

#include <algorithm>
#include <chrono>

namespace braid::broker {

FaultInjector::FaultInjector(SimulatedCluster& cluster)
    : cluster_(cluster), random_(cluster.world.random), destroys_last_copies_(random_.percent(10)) {
  while (faults_.empty()) {
    for (const std::vector<Fault>& group : {process_faults(), restores(), network_faults(), operator_actions()})
      for (const Fault& fault : group)
        if (random_.percent(60)) faults_.insert(faults_.end(), static_cast<std::size_t>(fault.weight), fault);
  }
}

void FaultInjector::inject() {
  const auto partition = random_.between<std::size_t>(0, kSimulatedPartitions - 1);
  const BrokerId leader = cluster_.state(partition).leader;
  SimulatedBroker& broker =
      leader != kNoBroker && random_.percent(30) ? cluster_.broker(leader) : random_.pick(cluster_.brokers);
  const std::chrono::milliseconds duration{random_.between(0, random_.percent(50) ? 300 : 2500)};
  const Fault& fault = random_.pick(faults_);
  cluster_.trace(fault.name, broker.id());
  fault.inject(*this, {broker, partition, cluster_.world.now + duration});
}

std::vector<FaultInjector::Fault> FaultInjector::process_faults() {
  using Exit = SimulatedBroker::Exit;
  return {
      {"kill", 3, [](FaultInjector& self, const Target& t) { self.crash(t.broker, Exit::kKill, t.until); }},
      {"power loss", 4, [](FaultInjector& self, const Target& t) { self.crash(t.broker, Exit::kPowerLoss, t.until); }},
      {"disk loss", 3, [](FaultInjector& self, const Target& t) { self.crash(t.broker, Exit::kDiskLoss, t.until); }},
      {"disk loss of the leader while a replica recovers", 2,
       [](FaultInjector& self, const Target& t) {
         const PartitionState& state = self.cluster_.state(t.partition);
         if (state.leader != kNoBroker && !state.recovering.empty())
           self.crash(self.cluster_.broker(state.leader), Exit::kDiskLoss, t.until);
       }},
      {"power loss everywhere", 1,
       [](FaultInjector& self, const Target& t) {
         for (SimulatedBroker& each : self.cluster_.brokers)
           self.crash(each, Exit::kPowerLoss, self.random_.percent(50) ? t.until : self.cluster_.world.now);
       }},
      {"pause", 3, [](FaultInjector&, const Target& t) { t.broker.stalls().process = t.until; }},
      {"slow writes", 1, [](FaultInjector&, const Target& t) { t.broker.stalls().writes = t.until; }},
      {"slow fsyncs", 2, [](FaultInjector&, const Target& t) { t.broker.stalls().fsyncs = t.until; }},
      {"slow disk", 3,
       [](FaultInjector& self, const Target& t) {
         t.broker.slowness() = {self.cluster_.world.now + std::chrono::milliseconds(self.random_.between(1200, 2000)),
                                std::chrono::milliseconds(self.random_.between(300, 500)), self.random_.percent(50)};
       }},
      {"full disk", 2, [](FaultInjector&, const Target& t) { t.broker.stalls().batches = t.until; }},
      {"full write buffer", 2,
       [](FaultInjector&, const Target& t) { t.broker.stalls().buffers[t.partition] = t.until; }},
      {"hung disk", 1, [](FaultInjector& self, const Target& t) { self.cluster_.hang_disk(t.broker.id(), t.until); }},
      {"corrupt batch", 3,
       [](FaultInjector& self, const Target& t) {
         if (!self.may_have_hidden_loss(t.partition)) t.broker.damage(t.partition);
       }},
  };
}

std::vector<FaultInjector::Fault> FaultInjector::restores() {
  return {
      {"restore from a backup", 3, [](FaultInjector& self, const Target& t) { self.restore(t.broker, t.until); }},
      {"crash everywhere, and a restore", 1,
       [](FaultInjector& self, const Target& t) {
         self.restore(t.broker, self.cluster_.world.now);
         for (SimulatedBroker& each : self.cluster_.brokers)
           self.crash(each, SimulatedBroker::Exit::kKill, self.random_.percent(70) ? t.until : self.cluster_.world.now);
       }},
  };
}

std::vector<FaultInjector::Fault> FaultInjector::network_faults() {
  return {
      {"network partition", 3,
       [](FaultInjector& self, const Target& t) {
         self.cluster_.cut({t.broker.id(), self.random_.pick(self.cluster_.brokers).id()}, t.until);
       }},
      {"isolation from brokers and etcd", 3,
       [](FaultInjector& self, const Target& t) {
         self.cluster_.cut({t.broker.id()}, t.until);
         t.broker.stalls().metadata = self.cluster_.lease_lost_until[t.broker.id()] = t.until;
       }},
      {"isolation from brokers", 2,
       [](FaultInjector& self, const Target& t) { self.cluster_.cut({t.broker.id()}, t.until); }},
      {"one-way partition", 2,
       [](FaultInjector& self, const Target& t) {
         self.cluster_.world.links[t.broker.id()][self.random_.pick(self.cluster_.brokers).id()].cut_until = t.until;
       }},
      {"blocked connections", 2,
       [](FaultInjector& self, const Target& t) {
         for (const SimulatedBroker& caller : self.cluster_.brokers)
           if (self.random_.percent(70)) self.cluster_.world.links[caller.id()][t.broker.id()].blocked_until = t.until;
       }},
      {"cut link", 2,
       [](FaultInjector& self, const Target& t) {
         const BrokerId other = self.random_.pick(self.cluster_.brokers).id();
         auto& links = self.cluster_.world.links;
         links[t.broker.id()][other].cut_until = links[other][t.broker.id()].cut_until = t.until;
       }},
      {"isolation from etcd", 2,
       [](FaultInjector& self, const Target& t) {
         t.broker.stalls().metadata = self.cluster_.lease_lost_until[t.broker.id()] = t.until;
       }},
      {"broken stream", 2,
       [](FaultInjector& self, const Target& t) {
         t.broker.disconnect(self.random_.pick(self.cluster_.brokers).id());
       }},
      {"delayed metadata", 4, [](FaultInjector&, const Target& t) { t.broker.stalls().metadata = t.until; }},
      {"lost lease", 4,
       [](FaultInjector& self, const Target& t) { self.cluster_.lease_lost_until[t.broker.id()] = t.until; }},
      {"etcd outage", 1, [](FaultInjector& self, const Target& t) { self.cluster_.etcd_down_until = t.until; }},
      {"no controller", 1, [](FaultInjector& self, const Target& t) { self.cluster_.controller_down_until = t.until; }},
  };
}

std::vector<FaultInjector::Fault> FaultInjector::operator_actions() {
  return {
      {"controlled shutdown", 2,
       [](FaultInjector& self, const Target& t) { self.cluster_.change_status(t.broker.id()).stopping = true; }},
      {"end of a rolling upgrade", 1,
       [](FaultInjector& self, const Target& /*target*/) {
         self.cluster_.world.metadata.emplace_back(self.cluster_.metadata()).level = kSupportedFeatureLevel;
       }},
      {"configuration change", 2,
       [](FaultInjector& self, const Target& t) {
         self.cluster_.policies[t.partition] = self.cluster_.random_policy();
       }},
      {"hand-over", 3,
       [](FaultInjector& self, const Target& t) {
         SimulatedCluster& cluster = self.cluster_;
         cluster.commit(t.partition, request_hand_over(cluster.state(t.partition), t.broker.id(),
                                                       cluster.policies[t.partition], cluster.metadata()));
       }},
      {"reassignment", 4,
       [](FaultInjector& self, const Target& t) {
         SimulatedCluster& cluster = self.cluster_;
         if (self.may_have_hidden_loss(t.partition)) return;
         const PartitionState& state = cluster.state(t.partition);
         const bool cancels = !state.adding.empty() && self.random_.percent(50);
         const BrokerIds target = cancels ? original_replicas(state) : cluster.random_replicas();
         cluster.commit(t.partition,
                        request_reassignment(state, target, cluster.policies[t.partition], cluster.metadata()));
       }},
  };
}

void FaultInjector::crash(SimulatedBroker& victim, SimulatedBroker::Exit how, protocol::Instant until) {
  using Exit = SimulatedBroker::Exit;
  if (!victim.is_running()) return;
  std::vector<std::size_t> losing;
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
    if (how >= Exit::kDiskLoss || (how == Exit::kPowerLoss && !cluster_.state(partition).fsync))
      losing.push_back(partition);
  const auto survives = [&](std::size_t partition) { return has_other_copy(partition, victim.id()); };
  if (!destroys_last_copies_ && !std::ranges::all_of(losing, survives)) {
    cluster_.trace("only a kill, because of a last copy on broker", victim.id());
    how = Exit::kKill;
    losing.clear();
  }
  for (const std::size_t partition : losing) {
    cluster_.world.checkers[partition].excuse_async_loss();
    if (how == Exit::kRestore && victim.backup_is_of_last_run()) cluster_.world.checkers[partition].note_rollback();
    if (!survives(partition)) cluster_.world.checkers[partition].excuse_loss();
  }
  victim.exit(how);
  victim.stalls().process = until;
}

void FaultInjector::restore(SimulatedBroker& victim, protocol::Instant until) {
  // Level 0 makes no promise about a snapshot of the last run.
  if (!victim.has_backup() || (victim.backup_is_of_last_run() && cluster_.starts_at_level_0)) return;
  crash(victim, SimulatedBroker::Exit::kRestore, until);
}

bool FaultInjector::has_other_copy(std::size_t partition, BrokerId victim) {
  const PartitionState& state = cluster_.state(partition);
  const SafetyChecker& checker = cluster_.world.checkers[partition];
  return !has_broker(state.replicas, victim) || std::ranges::any_of(state.replicas, [&](BrokerId id) {
    const SimulatedBroker& other = cluster_.broker(id);
    if (id == victim || has_broker(state.adding, id) || has_broker(state.removing, id) || other.is_damaged(partition))
      return false;
    const SimulatedDisk::Version& durable = state.fsync ? other.disk().synced() : other.disk().written();
    return checker.is_full_copy(durable.logs[partition]) && checker.is_full_copy(other.log(partition));
  });
}

bool FaultInjector::may_have_hidden_loss(std::size_t partition) {
  return std::ranges::any_of(cluster_.state(partition).replicas,
                             [&](BrokerId id) { return cluster_.broker(id).is_down_with_loss(); });
}

}  // namespace braid::broker
