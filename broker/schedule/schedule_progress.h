#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// The order of delivery.
struct DueKey {
  std::int64_t due_ms = 0;
  std::int64_t offset = 0;

  auto operator<=>(const DueKey&) const = default;
};

/// An end offset with the leader epoch of the record before it, which tells later whether the log still has it.
struct EpochedEnd {
  std::int64_t end = 0;
  std::int32_t epoch = 0;

  bool operator==(const EpochedEnd&) const = default;
};

/// Records whose delivery is decided. Each has a fixed number, from which its producer epoch and sequence follow.
struct ScheduleRound {
  /// Replaces an offset that the schedule partition has lost.
  static constexpr std::int64_t kLostOffset = -1;

  std::int64_t first_number = 0;
  std::int64_t due_ms_min = 0;
  std::int64_t due_ms_max = 0;
  std::vector<std::int64_t> offsets = {};  // in the order of delivery

  std::int64_t end_number() const { return first_number + static_cast<std::int64_t>(offsets.size()); }
  bool operator==(const ScheduleRound&) const = default;
};

/// What has become of the records of one schedule partition: docs/internals/formats/schedule.md. A value.
struct ScheduleProgress {
  /// No record below `end` whose key is at most `last` is waiting.
  struct Pair {
    std::int64_t end = 0;
    DueKey last = {};

    bool operator==(const Pair&) const = default;
  };

  EpochedEnd scanned = {};        // no other field names a later offset
  std::int64_t floor = 0;         // no record below it is needed any more
  std::int64_t acknowledged = 0;  // the target has reported this as its next number
  std::vector<Pair> pairs = {};   // by rising end and falling key
  ScheduleRound round = {};       // the last one, which may be unfinished

  /// Whether the record has stopped waiting.
  bool covers(const DueKey& key) const;
  /// Adds a pair whose end is not below that of any other, and drops the pairs that it dominates.
  void add(const Pair& pair);
  void raise_floor(std::int64_t offset);
  /// Forgets the offsets from `valid.end` on, which the log has lost and will assign again.
  void rewind(const EpochedEnd& valid);

  protocol::Bytes encode() const;
  /// Empty bytes are the initial progress. Fails with malformed.
  static protocol::Result<ScheduleProgress> decode(protocol::ByteView bytes);
  bool operator==(const ScheduleProgress&) const = default;
};

}  // namespace braid::broker
