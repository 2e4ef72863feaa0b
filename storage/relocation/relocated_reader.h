#pragma once

#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "storage/relocation/relocation_table.h"

namespace braid::storage {

/// Sends each read to the relocated segments or to the wrapped store, and remembers where the latest reads met corrupt
/// batches, so that the lane can log the place without waiting for the disk. The threads are as in LogStore.
class RelocatedReader {
 public:
  using Observer = std::function<void(PartitionId, Offset)>;

  /// The arguments must outlive this object.
  RelocatedReader(const LayoutSpace& layout, const RelocationTable& table, RelocatedFiles& files)
      : layout_(layout), inner_(layout.store()), table_(table), files_(files) {}

  void observe_corrupt_reads(Observer observer) { on_corrupt_ = std::move(observer); }
  Result<ReadPlan> plan_read(PartitionId partition, const ReadRequest& request);
  bool is_in_segments(PartitionId partition, Offset offset) const;
  static bool is_relocated(const ReadPlan& plan);
  Result<ReadBatches> read(const ReadPlan& plan);
  /// Translates and reports the error of a read. read() does this by itself.
  void handle_error(const ReadPlan& plan, Result<ReadBatches>& failed);
  std::optional<FilePosition> find_damage(PartitionId partition, Offset from) const;
  std::optional<Offset> find_resume_offset(PartitionId partition, Offset from) const;

 private:
  struct Damage {
    PartitionId partition;
    Offset from;
    FilePosition place;
    std::optional<Offset> resume;  // the next readable offset, after damage to a segment
  };

  Result<ReadBatches> read_relocated(const ReadPlan& plan);

  const LayoutSpace& layout_;
  LogStore& inner_;
  const RelocationTable& table_;
  RelocatedFiles& files_;
  Observer on_corrupt_;
  mutable std::mutex mutex_;
  std::deque<Damage> damage_;  // under the mutex, newest first
};

}  // namespace braid::storage
