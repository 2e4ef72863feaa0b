#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/replication/testing/simulated_bucket.h"
#include "broker/replication/testing/simulated_cluster.h"
#include "broker/tiering/rules/bucket_tasks.h"

namespace braid::broker {

/// Gives the leaders of a SimulatedCluster the real TieringMachine and the real bucket tasks. Tasks run some time after
/// they were planned, commits come late or time out, and replaced leaders carry on until they notice.
class SimulatedTiering {
 public:
  /// The cluster must outlive this object.
  explicit SimulatedTiering(SimulatedCluster& cluster);

  void step();
  /// Whether the partition's leader has uploaded its whole log, and has nothing left to delete.
  bool is_uploaded(std::size_t partition);
  /// Ends the generation and deletes its objects. Returns a violation, or an empty string.
  std::string_view delete_topics();

  std::uint64_t upload_count() const { return upload_count_; }
  std::uint64_t deleted_count() const { return deleted_count_; }

 private:
  struct Leader {
    BrokerEpoch process = 0;
    storage::LeaderEpoch epoch;
    TieringMachine machine;
    std::optional<UpdatePlan> update = {};
    std::optional<RemotePartition> sweep = {};
    storage::Offset planned_log_end = {};
    std::optional<std::size_t> committed_version = {};
    TieringMachine::Task due = TieringMachine::Task::kNone;
  };

  std::int64_t now_ms() const;
  const RemotePartition& known_state(const SimulatedBroker& broker, std::size_t partition) const;
  void step_replica(SimulatedBroker& broker, std::size_t partition);
  void observe(const SimulatedBroker& broker, std::size_t partition, Leader& leader);
  void update(const SimulatedBroker& broker, std::size_t partition, Leader& leader);
  ObjectResult<SweepResult> sweep(std::size_t partition, const RemotePartition& state);
  void commit(const SimulatedBroker& broker, std::size_t partition, Leader& leader);
  bool may_commit(const SimulatedBroker& broker, std::size_t partition, const Leader& leader) const;
  void set_state(std::size_t partition, const RemotePartition& state);

  SimulatedCluster& cluster_;
  SimulatedWorld& world_ = cluster_.world;
  SeededRandom& random_ = world_.random;
  SimulatedBucket bucket_{world_};
  TieringSettings settings_;
  RemoteRetention retention_;
  RemoteWriters writers_;
  PerBroker<PerPartition<std::optional<Leader>>> leaders_;
  std::vector<std::pair<std::size_t, RemotePartition>> late_sweeps_;  // of leaders that have been replaced
  std::uint64_t upload_count_ = 0;
  std::uint64_t deleted_count_ = 0;
};

}  // namespace braid::broker
