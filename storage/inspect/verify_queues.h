#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "storage/commitlog/recovery/shard_reading.h"
#include "storage/consumequeue/consume_queue_format.h"
#include "storage/env/file_system.h"
#include "storage/env/open_files.h"
#include "storage/inspect/inspect.h"
#include "storage/inspect/log_source.h"

namespace braid::storage {

struct QueueCounts {
  std::uint64_t queues = 0;
  std::uint64_t units = 0;
  std::uint64_t times = 0;
};

/// Checks queues, in files and in the checkpoint, against the entries' headers. One thread.
class QueueVerification {
 public:
  /// All outlive it. `shard` is the shard's directory in `files`.
  QueueVerification(FileSystem& files, const LogSource& source, const std::string& shard, InspectOutput& out);

  void run(const ShardReading& reading);
  const QueueCounts& counts() const { return counts_; }

 private:
  using Findings = std::vector<InspectFinding>;

  Findings check_queue(const ShardPartition& partition);
  /// Whether the batch has a header that tag.header may name now, or may have named earlier.
  bool may_have_tags(const QueueUnit& unit);
  void check_units(const ShardPartition& partition, Findings& findings);
  void check_batches(const ShardPartition& partition, Findings& findings);
  void check_times(const ShardPartition& partition, Findings& findings);
  void check_memory(const ShardPartition& partition, Findings& findings);
  bool check_owner(const ShardPartition& partition, Findings& findings);
  /// What is wrong with units [begin, end) that say the same; empty: nothing.
  std::string entry_fault(const PartitionIdentity& identity, Offset begin, Offset end, const QueueUnit& unit,
                          std::optional<std::int64_t> timestamp_max = std::nullopt);
  std::string compare_with_entry(const PartitionIdentity& identity, Offset begin, Offset end, const QueueUnit& unit,
                                 std::optional<std::int64_t> timestamp_max);
  void note_stale_directories(const ShardState& state);
  std::string queue_path(const PartitionIdentity& identity) const;

  FileSystem& files_;
  const LogSource& source_;
  const std::string queues_;  // the directory of all queues
  InspectOutput& out_;
  OpenFiles log_files_;
  QueueCounts counts_;
};

}  // namespace braid::storage
