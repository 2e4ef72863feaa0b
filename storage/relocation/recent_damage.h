#pragma once

#include <deque>
#include <mutex>
#include <optional>
#include <utility>

#include "storage/file_position.h"
#include "storage/relocation/limits.h"
#include "storage/types.h"

namespace braid::storage {

/// Where the latest reads met corrupt batches. The reader finds the place, so that the lane can log it without waiting
/// for the disk. Any thread.
class RecentDamage {
 public:
  void add(PartitionId partition, Offset from, FilePosition place) {
    const std::lock_guard lock(mutex_);
    if (reads_.size() >= kRecentDamageMax) reads_.pop_back();
    reads_.push_front({partition, from, std::move(place)});
  }

  std::optional<FilePosition> find(PartitionId partition, Offset from) const {
    const std::lock_guard lock(mutex_);
    for (const Read& read : reads_)
      if (read.partition == partition && read.from == from) return read.place;
    return std::nullopt;
  }

 private:
  struct Read {
    PartitionId partition;
    Offset from;
    FilePosition place;
  };

  mutable std::mutex mutex_;
  std::deque<Read> reads_;  // newest first
};

}  // namespace braid::storage
