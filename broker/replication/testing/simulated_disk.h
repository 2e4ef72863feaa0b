#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "broker/replication/protocol/safety_rules.h"
#include "broker/replication/testing/log_contents.h"
#include "storage/offsets/epoch_history.h"

namespace braid::broker {

inline constexpr std::size_t kSimulatedPartitions = 2;
inline constexpr std::int64_t kSimulatedEntryBytes = sizeof(BatchContent);

template <class Value>
using PerPartition = std::array<Value, kSimulatedPartitions>;

struct LogOperation {
  enum class Kind : std::uint8_t { kAppend, kAdvance, kTruncate, kReset, kTrim, kCompact, kInstallProducers, kRemove };

  Kind kind = Kind::kAppend;
  std::size_t partition = 0;
  storage::EpochStart at = {};
  SimulatedBatch batch = {};
  CompactionPass pass = {};
};

struct SimulatedLog {
  storage::Offset start;
  storage::Offset end;
  std::vector<SimulatedBatch> batches;
  storage::EpochHistory epochs;
  bool lacks_producers = false;  // it was reset, and has had no snapshot since
  bool has_gap = false;          // it skipped compacted batches, and has had no snapshot since
  storage::Offset compacted_end = {};

  void apply(const LogOperation& operation);
  ReplicaLogView view() const { return {start, end, epochs.starts(), compacted_end, true}; }
  /// Whether the record before `offset` is there, and was written in this epoch.
  bool has_record_before(storage::Offset offset, storage::LeaderEpoch epoch) const;
  /// The batches that end above `offset`.
  std::span<const SimulatedBatch> from(storage::Offset offset) const;
};

/// A broker's logs in three versions: with all operations, with the written ones, and with the fsynced ones. Each
/// operation takes kSimulatedEntryBytes.
class SimulatedDisk {
 public:
  struct Version {
    PerPartition<SimulatedLog> logs;
    storage::LogPosition position;
  };

  const Version& current() const { return current_; }
  const Version& written() const { return written_; }
  const Version& synced() const { return synced_; }

  storage::LogPosition submit(const LogOperation& operation);
  /// Each handles the next operation, and returns it.
  LogOperation write_one();
  LogOperation sync_one();
  void drop_unsynced();

 private:
  Version current_;
  Version written_;
  Version synced_;
  std::deque<LogOperation> unsynced_;
};

}  // namespace braid::broker
