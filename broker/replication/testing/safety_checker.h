#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "broker/replication/machine/ports.h"
#include "broker/replication/testing/simulated_disk.h"

namespace braid::broker {

inline constexpr std::size_t kSimulatedBrokersMax = 5;

/// Remembers what one partition has promised to its clients, and checks every replica against that. It uses none of
/// the safety rules itself.
class SafetyChecker {
 public:
  /// The first promise that was broken; empty if none was.
  std::string_view violation() const { return violation_; }
  std::size_t committed_count() const { return committed_.size(); }
  storage::Offset committed_end() const { return committed_.empty() ? storage::Offset{} : committed_.back().batch.end; }
  void require(bool condition, std::string_view otherwise);
  /// The same for what must hold even after a loss.
  void insist(bool condition, std::string_view otherwise);

  /// The faults exceeded what any mode survives, so that only progress and final agreement remain to be checked.
  void excuse_loss() { excused_ = true; }
  /// `async` makes no promise about records above the high watermark if a disk loses them.
  void excuse_async_loss() { acknowledged_.clear(); }

  /// A replica returned from a snapshot, and the metadata cannot tell.
  void note_rollback() { had_rollback_ = true; }
  bool had_rollback() const { return had_rollback_; }

  std::uint32_t new_batch_id();
  void note_compacted(std::uint32_t batch_id) { copies_[batch_id].compacted = true; }
  /// Whether some replica's compaction has removed the batch.
  bool is_compacted(const SimulatedBatch& batch) const { return copies_[batch.content.id].compacted; }
  void stored(BrokerId broker, const LogOperation& operation, bool synced);
  void acknowledged_by_leader_alone(const SimulatedBatch& batch, storage::LeaderEpoch epoch);
  void became_leader(const SimulatedLog& log, storage::LeaderEpoch epoch, BrokerEpoch process);
  /// A leader's watermarks moved.
  void committed(const SimulatedLog& log, const PartitionState& state, const ReplicaWatermarks& watermarks);
  /// A replica serves these offsets to consumers.
  void exposed(const SimulatedLog& log, storage::Offset begin, storage::Offset end);
  /// The records below `start` were rewritten somewhere below `high_watermark`.
  void leader_trimmed(storage::Offset start, storage::Offset high_watermark);
  void follower_trimmed(storage::Offset start, const SimulatedLog& log);
  /// A full copy must give consumers what the committed records would, however it has been compacted.
  void check_view(const SimulatedLog& log);

  /// Whether the log has the batch, or was entitled to delete it.
  bool covers(const SimulatedLog& log, const SimulatedBatch& batch) const;
  bool is_committed(const SimulatedBatch& batch) const;
  bool has_all_committed(const SimulatedLog& log) const;
  /// Whether the log has all committed records, and the epoch in which the last of them was committed.
  bool is_full_copy(const SimulatedLog& log) const;

 private:
  struct Promise {
    SimulatedBatch batch;
    storage::LeaderEpoch epoch;  // of the leader that made it
  };
  struct Copies {
    std::bitset<kSimulatedBrokersMax> written;
    std::bitset<kSimulatedBrokersMax> synced;
    bool compacted = false;
  };

  std::vector<Promise> committed_;
  std::vector<Promise> acknowledged_;
  std::vector<Copies> copies_;  // by batch id
  std::map<BrokerId, storage::Offset> highest_ends_;
  std::map<storage::LeaderEpoch, BrokerEpoch> leaders_;
  std::map<storage::Offset, storage::Offset> rewritten_below_;  // by log start
  storage::LeaderEpoch commit_epoch_{-1};
  std::string_view violation_;
  bool excused_ = false;
  bool had_rollback_ = false;
};

}  // namespace braid::broker
