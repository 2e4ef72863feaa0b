#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "broker/schedule/scheduler_ports.h"

namespace braid::broker {

struct ScheduleSettings;

/// Copies of the records of a round. They are collected in the order of their offsets, so that each stored batch is
/// read once, and leave in the order of delivery. A place is an index into the round's offsets.
class RoundRecords {
 public:
  /// Collects the records from the place `first` on.
  RoundRecords(std::span<const std::int64_t> offsets, std::size_t first);

  bool is_complete() const { return next_ == wanted_.size(); }
  /// The lowest offset that is still wanted.
  std::int64_t next_offset() const { return wanted_[next_].first; }
  ScheduleRead next_read() const;
  /// Gives up the wanted records below `offset`.
  void skip_below(std::int64_t offset);
  /// Copies the wanted records of a batch, and gives up those before it.
  void collect(const protocol::RecordBatch& batch, const ScheduleSettings& settings, protocol::RecordScanner& scanner);

  bool has(std::size_t place) const { return copies_[place].size_bytes > 0; }
  std::int64_t due_ms(std::size_t place) const { return copies_[place].due_ms; }

  struct BatchLimits {
    std::size_t records_max = 0;
    std::size_t bytes_max = 0;  // without compression; the first record is taken in any case
  };
  /// A batch of the consecutive records from `first` on, which must be there, with the codec in which that was stored.
  protocol::Bytes build(std::size_t first, BatchLimits limits, protocol::BatchProperties properties,
                        protocol::WallTime now, ScheduleTools& tools) const;

 private:
  struct Copy {
    std::size_t begin = 0;  // in bytes_
    std::size_t size_bytes = 0;
    std::int64_t due_ms = 0;
    protocol::Codec codec = protocol::Codec::kNone;
  };

  std::vector<std::pair<std::int64_t, std::size_t>> wanted_;  // offsets, ascending, with their places
  std::size_t next_ = 0;                                      // in wanted_
  std::vector<Copy> copies_;                                  // by place
  protocol::Bytes bytes_;                                     // the records as they were encoded
};

}  // namespace braid::broker
