#include "broker/replication/testing/partial_failure.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "broker/replication/machine/limits.h"

namespace braid::broker {
namespace {

constexpr std::chrono::seconds kReactionTimeMax{10};
constexpr std::chrono::seconds kObservationTime{6};  // above the shortest time for which a slow replica stays out
constexpr std::chrono::seconds kCalmingTimeMax{60};
constexpr std::chrono::milliseconds kSlowDiskLatency{800};
constexpr std::chrono::milliseconds kBusyDiskLatency = kSlowLatencyMin + std::chrono::milliseconds(50);
constexpr std::chrono::milliseconds kTimePerEntry{12};  // the clients use a third of such a disk
constexpr std::size_t kLiveBytesMax = 400;              // what the clients write during the longest wait of such a disk
constexpr std::chrono::seconds kBacklogTime{30};
constexpr std::chrono::milliseconds kCommitPauseMax{1500};
constexpr protocol::Instant kForever = protocol::Instant::max();

bool holds_for_all_partitions(const auto& condition) {
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
    if (!condition(partition)) return false;
  return true;
}

/// The smallest ISR that the exclusion of a slow replica may leave.
std::ptrdiff_t smallest_isr(const PartitionState& state) {
  return std::max<std::ptrdiff_t>(state.min_isr, std::ssize(state.replicas) / 2 + 1);
}

class PartialFailure {
 public:
  explicit PartialFailure(SimulatedCluster& cluster) : cluster_(cluster) {}

  std::string_view run() {
    if (!cluster_.metadata().has_feature(FeatureLevel::kPartialFailures)) return {};
    // The short lag limit of the other faults would remove a slow replica too, and below the floor.
    world_.settings.lag_time_max = kCalmingTimeMax;
    for (SimulatedBroker& each : cluster_.brokers) each.reconfigure();
    let_pass(kObservationTime);  // until the latencies of earlier faults are forgotten
    if (!happens_within(kCalmingTimeMax, [&] { return is_calm(); })) return "the cluster did not calm down";
    victim_ = world_.random.percent(70) ? cluster_.state(0).leader : world_.random.pick(cluster_.brokers).id();
    affected_ = {victim_};
    constexpr std::array kFailures{&PartialFailure::slow_disk,
                                   &PartialFailure::all_disks_slow,
                                   &PartialFailure::busy_disks,
                                   &PartialFailure::copy_on_narrow_disks,
                                   &PartialFailure::full_write_buffer,
                                   &PartialFailure::stalled_disks,
                                   &PartialFailure::shutdown_beside_slow_disk,
                                   &PartialFailure::flapping_links,
                                   &PartialFailure::cut_link,
                                   &PartialFailure::cut_from_etcd,
                                   &PartialFailure::cut_from_all,
                                   &PartialFailure::etcd_outage,
                                   &PartialFailure::blocked_broker,
                                   &PartialFailure::silent_broker,
                                   &PartialFailure::hand_over_before_etcd_outage};
    const auto kind = world_.random.between<std::size_t>(0, kFailures.size() - 1);
    cluster_.trace("partial failure of kind", static_cast<BrokerId>(kind));
    cluster_.trace("partial failure of broker", victim_);
    const PerPartition<PartitionState> before = cluster_.metadata().partitions;
    const std::string_view failure = (this->*kFailures[kind])();
    repair();
    if (!failure.empty()) return failure;
    for (std::size_t partition = may_move_coordinator_ ? 1 : 0; partition < kSimulatedPartitions; ++partition) {
      const BrokerId leader = before[partition].leader;
      if (!has_broker(affected_, leader) && cluster_.state(partition).leader != leader)
        return "a healthy broker lost a leadership";
    }
    return happens_within(kCalmingTimeMax, [&] { return is_calm(); }) ? "" : "a repaired broker did not return";
  }

 private:
  std::string_view slow_disk() {
    cluster_.broker(victim_).slowness() = {kForever, kSlowDiskLatency, true};
    // Only the first partition has enough traffic for every second to have a slow wait.
    const PartitionState busy = cluster_.state(0);
    if (!has_broker(busy.replicas, victim_) || busy.replicas.size() == 1) return {};
    bool kept_floor = true;
    bool stayed_listed = true;
    const auto is_excluded = [&] {
      const PartitionState& state = cluster_.state(0);
      kept_floor = kept_floor && std::ssize(state.isr) >= smallest_isr(state);
      stayed_listed = stayed_listed && cluster_.broker(victim_).health().freshness != Freshness::kOutdated;
      const bool is_needed = std::ssize(state.replicas) == smallest_isr(state);
      return state.leader != victim_ && state.phase == PartitionPhase::kServing &&
             has_broker(state.isr, victim_) == is_needed && cluster_.metadata().brokers[victim_].impaired;
    };
    if (!happens_within(kReactionTimeMax, is_excluded)) return "a slow replica kept its leadership or its place";
    if (!kept_floor) return "a slow replica took the ISR below its floor";
    if (!stayed_listed) return "a broker that handed over left the metadata";
    if (!is_stable(0)) return "a slow replica flapped";
    cluster_.broker(victim_).slowness().until = world_.now;
    if (happens_within(4 * world_.settings.slow_time, [&] { return !is_excluded(); }))
      return "a slow replica returned at once";
    return {};
  }

  std::string_view all_disks_slow() {
    const bool delays_writes = world_.random.percent(50);
    for (SimulatedBroker& each : cluster_.brokers) each.slowness() = {kForever, kSlowDiskLatency, delays_writes};
    return changes_nothing() ? "" : "something moved although all disks were slow";
  }

  /// The disks that hold the busy partition are saturated by it, and the others are as quick as ever.
  std::string_view busy_disks() {
    const BrokerIds busy = cluster_.state(0).replicas;
    for (const BrokerId id : busy)
      cluster_.broker(id).slowness() = {kForever, kBusyDiskLatency, !cluster_.state(0).fsync};
    const auto is_slow = [&](BrokerId id) { return cluster_.broker(id).health().is_slow; };
    if (happens_within(kReactionTimeMax, [&] { return std::ranges::any_of(busy, is_slow); }))
      return "a disk counted as slow because it was busier than others";
    return {};
  }

  /// The victim gets a new replica of the busy partition, which it could receive much faster than it can write.
  std::string_view copy_on_narrow_disks() {
    const PartitionState before = cluster_.state(0);
    if (victim_ == before.leader) affected_ = {victim_ = before.replicas.back()};
    if (victim_ == before.leader) return {};
    BrokerIds target = before.replicas;
    std::erase(target, victim_);
    const auto reassign = [&] {
      cluster_.commit(0, request_reassignment(cluster_.state(0), target, cluster_.policies[0], cluster_.metadata()));
    };
    reassign();
    let_pass(kBacklogTime);
    for (SimulatedBroker& each : cluster_.brokers) each.slowness() = {kForever, {}, true, kTimePerEntry};
    const PartitionState unrelated = cluster_.state(1);
    target.push_back(victim_);
    reassign();
    const SimulatedDisk& disk = cluster_.broker(victim_).disk();
    std::int64_t queued_bytes = 0;
    const auto has_ended = [&] {
      queued_bytes = std::max(queued_bytes, disk.current().position.value - disk.written().position.value);
      return cluster_.state(0).adding.empty() || cluster_.broker(victim_).health().is_slow;
    };
    if (!happens_within(10 * kCalmingTimeMax, has_ended)) return "a copy did not end";
    if (cluster_.broker(victim_).health().is_slow) return "a broker took its own copy for a slow disk";
    if (std::cmp_greater(queued_bytes, (kCopyWindowMax + 2) * world_.settings.chunk_bytes_max + kLiveBytesMax))
      return "a copy built a queue";
    return is_unchanged(1, unrelated) ? "" : "a copy changed an unrelated partition";
  }

  /// A follower's directory takes no batches of the busy partition, and the other partition shares its stream.
  std::string_view full_write_buffer() {
    if (!world_.has_two_logs) return {};
    const PartitionState unrelated = cluster_.state(1);
    const bool has_one_leader = unrelated.leader == cluster_.state(0).leader;
    affected_ = {victim_ = has_one_leader ? world_.random.pick(unrelated.replicas) : unrelated.leader};
    cluster_.broker(victim_).stalls().buffers[0] = kForever;
    const SimulatedBroker& leader = cluster_.broker(unrelated.leader);
    for (const protocol::Instant end = world_.now + kReactionTimeMax; world_.now < end; cluster_.step()) {
      const storage::Offset appended = leader.log(1).end;
      if (!happens_within(kCommitPauseMax, [&] { return leader.watermarks(1).high_watermark >= appended; }))
        return "a slow directory stalled a partition in another one";
    }
    return is_unchanged(1, unrelated) ? "" : "a slow directory changed a partition in another one";
  }

  /// Some of the brokers have no replica with traffic, so only their probes show that they are stalled too.
  std::string_view stalled_disks() {
    affected_ = {victim_ = cluster_.state(0).leader};
    const auto stall_until = [&](SimulatedBroker& each, protocol::Instant end) {
      each.stalls().writes = each.stalls().fsyncs = end;
    };
    const auto gives_way = [](const SimulatedBroker& each) { return each.health().stalls_alone; };
    const protocol::Instant end = world_.now + kObservationTime;
    for (SimulatedBroker& each : cluster_.brokers)
      stall_until(each, end + std::chrono::milliseconds(world_.random.between(0, 100)));
    let_pass(2 * world_.settings.silence_max);  // the watchdog's timeout
    if (happens_within(kObservationTime, [&] { return std::ranges::any_of(cluster_.brokers, gives_way); }))
      return "a broker gave way although all disks were stalled";
    stall_until(cluster_.broker(victim_), kForever);
    const bool has_noticed =
        happens_within(2 * world_.settings.silence_max, [&] { return gives_way(cluster_.broker(victim_)); });
    stall_until(cluster_.broker(victim_), world_.now);
    return has_noticed ? "" : "a broker did not notice that only its disk was stalled";
  }

  std::string_view shutdown_beside_slow_disk() {
    cluster_.broker(victim_).slowness() = {kForever, kSlowDiskLatency, true};
    const auto is_evicted = [&] { return !has_broker(cluster_.state(0).isr, victim_); };
    if (!has_broker(cluster_.state(0).replicas, victim_) || !happens_within(kReactionTimeMax, is_evicted)) return {};
    const BrokerId stopping = world_.random.pick(cluster_.state(0).isr);
    affected_.push_back(stopping);
    cluster_.change_status(stopping).stopping = true;
    bool kept_minimum = true;
    const auto has_left = [&] {
      kept_minimum = kept_minimum && has_enough_replicas(cluster_.state(0));
      return !has_broker(cluster_.state(0).isr, stopping);
    };
    if (!happens_within(2 * kReactionTimeMax, has_left)) return "a slow replica did not replace a stopping one";
    return kept_minimum ? "" : "a shutdown took an ISR below its minimum";
  }

  /// The coordinator's link recovers, and that of its successor fails. The hold-down must not keep it there.
  std::string_view flapping_links() {
    may_move_coordinator_ = true;
    affected_ = {victim_ = cluster_.state(0).leader};
    const BrokerId other = cluster_.state(1).leader;
    if (other == victim_) return {};
    world_.links[victim_][other].blocked_until = kForever;
    if (!happens_within(kReactionTimeMax, [&] { return cluster_.state(0).leader != victim_; })) return {};
    world_.links[victim_][other].blocked_until = world_.now;
    const BrokerId successor = cluster_.state(0).leader;
    world_.links[successor][other].blocked_until = kForever;
    const auto has_moved = [&] { return cluster_.state(0).leader != successor; };
    return happens_within(kRouteHoldDown * world_.settings.silence_max * 3 / 4, has_moved)
               ? ""
               : "a hold-down kept a coordinator where it cannot reach a leader";
  }

  std::string_view cut_link() {
    const BrokerId other =
        world_.random.percent(70) ? cluster_.state(1).leader : world_.random.pick(cluster_.brokers).id();
    if (other == victim_) return {};
    const PerPartition<PartitionState> before = cluster_.metadata().partitions;
    const bool keeps_stream = world_.random.percent(40);
    (keeps_stream ? world_.links[victim_][other].blocked_until : world_.links[victim_][other].cut_until) = kForever;
    if (!keeps_stream && world_.random.percent(50)) world_.links[other][victim_].cut_until = kForever;
    affected_.push_back(other);
    const auto is_endpoint = [&](BrokerId id) { return has_broker(affected_, id); };
    const bool is_split =
        is_endpoint(before[0].leader) && is_endpoint(before[1].leader) && before[0].leader != before[1].leader;
    const bool must_move = is_split && !std::ranges::all_of(before[0].replicas, is_endpoint);
    const auto has_moved = [&] { return cluster_.state(0).leader != before[0].leader; };
    if (happens_within(2 * world_.settings.silence_max, [&] { return presumption_count() > 0; }))
      return "a broken link was taken for a dead broker";
    if (happens_within(kReactionTimeMax, has_moved) != must_move)
      return must_move ? "a coordinator stayed where it cannot reach a leader" : "a coordinator moved without a gain";
    if (cluster_.state(1).leader != before[1].leader) return "a partition without a coordinator moved";
    if (keeps_stream && cluster_.state(1).isr != before[1].isr) return "failing requests changed an ISR";
    if (!must_move) return {};
    if (is_endpoint(cluster_.state(0).leader)) return "a coordinator moved across the broken link";
    let_pass(kReactionTimeMax);  // until the ISR has grown, and both ends have noticed a one-way cut
    return is_stable(0) ? "" : "a coordinator flapped";
  }

  /// Nobody can connect to the victim, which keeps the streams that it has opened itself.
  std::string_view blocked_broker() {
    if (victim_ == world_.broker_count - 1) return {};  // it opens none, so it is isolated
    may_move_coordinator_ = true;
    const PerPartition<PartitionState> before = cluster_.metadata().partitions;
    for (SimulatedBroker& caller : cluster_.brokers) {
      world_.links[caller.id()][victim_].blocked_until = kForever;
      if (caller.id() < victim_) caller.disconnect(victim_);
    }
    const auto is_settled = [&](std::size_t partition) {
      const PartitionState& state = cluster_.state(partition);
      const bool has_successor = std::ranges::max(state.replicas) > victim_;
      return state.phase == PartitionPhase::kServing && (state.leader != victim_ || !has_successor);
    };
    if (!happens_within(kReactionTimeMax, [&] { return holds_for_all_partitions(is_settled); }))
      return "a broker that nobody can call kept a leadership";
    let_pass(kObservationTime);  // until the ISRs have followed
    if (before[1].leader != victim_ && cluster_.state(1).leader != before[1].leader)
      return "a partition left a reachable broker";
    return is_stable(0) && is_stable(1) ? "" : "a partition returned to a broker that nobody can call";
  }

  /// A node dies, and etcd is too busy with its own election to let the lease expire.
  std::string_view silent_broker() {
    cluster_.etcd_down_until = cluster_.broker(victim_).stalls().process = kForever;
    const auto all_know = [&] { return presumption_count() == world_.broker_count - 1; };
    if (!happens_within(2 * world_.settings.silence_max, all_know)) return "a silent broker was not presumed dead";
    let_pass(kPresumedDeadTimeMax + world_.settings.silence_max);
    return presumption_count() == 0 ? "" : "a presumption outlasted its limit";
  }

  std::string_view hand_over_before_etcd_outage() {
    const PartitionState before = cluster_.state(1);
    if (before.isr.size() < 2) return {};
    affected_ = {victim_ = before.leader};
    SimulatedBroker& victim = cluster_.broker(victim_);
    const BrokerId successor = before.isr[before.isr.front() == victim_ ? 1 : 0];
    cluster_.commit(1, request_hand_over(before, successor, cluster_.policies[1], cluster_.metadata()));
    if (!happens_within(kReactionTimeMax, [&] { return cluster_.state(1).leader == successor; }))
      return "a hand-over did not end";
    cluster_.etcd_down_until = victim.stalls().metadata = kForever;
    const std::uint64_t reconnects = victim.health().reconnect_count;
    let_pass(kObservationTime);
    if (victim.health().freshness != Freshness::kAmended || victim.health().reconnect_count != reconnects)
      return "an outage of etcd made a former leader send its clients away";
    const std::vector<ReportedLeader> leaders = victim.reported_leaders();
    const bool knows_successor = leaders.size() == 1 && leaders[0].leader == successor &&
                                 leaders[0].leader_epoch == cluster_.state(1).leader_epoch;
    return knows_successor && !victim.duty(1).leads ? "" : "a former leader did not learn its successor";
  }

  std::string_view cut_from_etcd() {
    SimulatedBroker& victim = cluster_.broker(victim_);
    victim.stalls().metadata = cluster_.lease_lost_until[victim_] = kForever;
    const std::uint64_t reconnects = victim.health().reconnect_count;
    const auto has_stepped_down = [&] {
      return victim.health().freshness == Freshness::kOutdated && victim.health().reconnect_count > reconnects &&
             holds_for_all_partitions([&](std::size_t partition) { return !victim.duty(partition).leads; });
    };
    if (!happens_within(kReactionTimeMax, has_stepped_down)) return "a fenced broker kept its clients";
    return happens_within(kObservationTime, [&] { return !has_stepped_down(); }) ? "a fenced broker led again" : "";
  }

  std::string_view cut_from_all() {
    SimulatedBroker& victim = cluster_.broker(victim_);
    const PerPartition<PartitionState> before = cluster_.metadata().partitions;
    victim.stalls().metadata = cluster_.lease_lost_until[victim_] = kForever;
    cluster_.cut({victim_}, kForever);
    const auto serves_without_delay = [&](std::size_t partition) {
      const PartitionState& state = before[partition];
      const bool acknowledges_alone = state.mode == ReplicationMode::kAsync || state.replicas.size() == 1;
      const ReplicaDuty& duty = victim.duty(partition);
      return state.leader != victim_ || (duty.writable && duty.enough_replicas == acknowledges_alone);
    };
    const std::uint64_t reconnects = victim.health().reconnect_count;
    const auto has_noticed = [&] {
      return victim.health().freshness == Freshness::kUnknown && victim.health().reconnect_count > reconnects &&
             holds_for_all_partitions(serves_without_delay);
    };
    return happens_within(kReactionTimeMax, has_noticed) ? "" : "an isolated broker did not notice, or stopped serving";
  }

  std::string_view etcd_outage() {
    cluster_.etcd_down_until = kForever;
    if (world_.random.percent(50)) cluster_.broker(victim_).slowness() = {kForever, kSlowDiskLatency, true};
    const auto is_writable = [&](std::size_t partition) {
      const ReplicaDuty& duty = cluster_.broker(cluster_.state(partition).leader).duty(partition);
      return duty.writable && duty.enough_replicas;
    };
    const auto has_stopped = [&] {
      const auto is_current = [](const SimulatedBroker& each) {
        return each.health().freshness == Freshness::kCurrent;
      };
      return !holds_for_all_partitions(is_writable) || !std::ranges::all_of(cluster_.brokers, is_current);
    };
    if (happens_within(kObservationTime, has_stopped)) return "an outage of etcd stopped a broker";
    const storage::Offset end = world_.checkers.front().committed_end();
    const auto commits = [&] { return world_.checkers.front().committed_end() > end; };
    return happens_within(kReactionTimeMax, commits) ? "" : "an outage of etcd stopped a partition";
  }

  void repair() {
    cluster_.etcd_down_until = cluster_.lease_lost_until[victim_] = cluster_.broker(victim_).stalls().metadata =
        world_.now;
    cluster_.cut({victim_}, world_.now);
    cluster_.broker(victim_).stalls().process = world_.now;
    for (SimulatedBroker& each : cluster_.brokers) {
      each.slowness().until = each.stalls().buffers[0] = world_.now;
      for (SimulatedLink& link : world_.links[each.id()].values) link.blocked_until = world_.now;
    }
  }

  /// How many brokers presume another one dead.
  std::ptrdiff_t presumption_count() const {
    return std::ranges::count_if(cluster_.brokers,
                                 [](const SimulatedBroker& each) { return !each.health().presumed_dead.empty(); });
  }

  bool is_calm() {
    const auto is_normal = [&](const SimulatedBroker& each) {
      const ReplicatorHealth health = each.health();
      return each.is_responsive() && each.version() + 1 == world_.metadata.size() &&
             cluster_.metadata().brokers[each.id()].alive && health.freshness == Freshness::kCurrent &&
             !health.is_slow && !health.is_impaired;
    };
    return world_.proposals.empty() && std::ranges::all_of(cluster_.brokers, is_normal) &&
           holds_for_all_partitions([&](std::size_t partition) {
             const PartitionState& state = cluster_.state(partition);
             return state.phase == PartitionPhase::kServing && state.isr.size() == state.replicas.size() &&
                    state.unverified.empty() && cluster_.broker(state.leader).duty(partition).writable;
           });
  }

  bool changes_nothing() {
    const PerPartition<PartitionState> before = cluster_.metadata().partitions;
    return !happens_within(kReactionTimeMax, [&] {
      return !holds_for_all_partitions(
          [&](std::size_t partition) { return is_unchanged(partition, before[partition]); });
    });
  }

  bool is_stable(std::size_t partition) {
    const PartitionState before = cluster_.state(partition);
    // Any other preferred replica is free to take the partition back.
    const bool is_tempted = has_broker(affected_, before.replicas.front());
    return !happens_within(kObservationTime, [&] {
      if (is_tempted)
        cluster_.commit(partition, restore_preferred_leader(cluster_.state(partition), cluster_.policies[partition],
                                                            cluster_.metadata()));
      return !is_unchanged(partition, before);
    });
  }

  bool is_unchanged(std::size_t partition, const PartitionState& before) const {
    const PartitionState& state = cluster_.state(partition);
    return state.leader_epoch == before.leader_epoch && state.phase == before.phase && state.isr == before.isr;
  }

  bool happens_within(std::chrono::milliseconds time, const auto& condition) {
    for (const protocol::Instant end = world_.now + time; world_.now < end && cluster_.violation().empty();
         cluster_.step())
      if (condition()) return true;
    return false;
  }

  void let_pass(std::chrono::milliseconds time) {
    happens_within(time, [] { return false; });
  }

  SimulatedCluster& cluster_;
  SimulatedWorld& world_ = cluster_.world;
  BrokerId victim_ = kNoBroker;
  BrokerIds affected_;
  bool may_move_coordinator_ = false;  // a healthy broker may be at the other end of a broken link
};

}  // namespace

std::string_view survive_partial_failure(SimulatedCluster& cluster) { return PartialFailure(cluster).run(); }

}  // namespace braid::broker
