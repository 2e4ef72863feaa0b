#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/types.h"

namespace braid::storage {

/// The log positions at which the latest readers of one partition will continue. They let the lane order reads by
/// position without reading the queue's files. A hint may be missing or wrong, which costs only time. Any thread.
class ReadHints {
 public:
  /// A read from `from` has ended before `next`, whose batch is at `position`.
  void note(Offset from, Offset next, LogPosition position) {
    std::size_t slot = slot_of(from);
    if (slot == slots_.size()) slot = slot_of(next);
    if (slot == slots_.size()) {
      const auto load = [](const std::atomic<std::uint64_t>& each) { return each.load(std::memory_order_relaxed); };
      slot = static_cast<std::size_t>(std::ranges::min_element(slots_, {}, load) - slots_.begin());
    }
    const std::uint64_t page = static_cast<std::uint64_t>(position.value) >> kPageBits;
    slots_.at(slot).store(page << kOffsetBits | low_bits(next), std::memory_order_relaxed);
  }

  /// The position is rounded down to a page.
  std::optional<LogPosition> find(Offset offset) const {
    const std::size_t slot = slot_of(offset);
    if (slot == slots_.size()) return std::nullopt;
    const std::uint64_t page = slots_.at(slot).load(std::memory_order_relaxed) >> kOffsetBits;
    return LogPosition{static_cast<std::int64_t>(page << kPageBits)};
  }

 private:
  static constexpr unsigned kPageBits = 12;
  static constexpr unsigned kOffsetBits = 20;
  static constexpr std::uint64_t kOffsetMask = (std::uint64_t{1} << kOffsetBits) - 1;

  static std::uint64_t low_bits(Offset offset) { return static_cast<std::uint64_t>(offset.value) & kOffsetMask; }
  std::size_t slot_of(Offset offset) const {
    const auto matches = [&](const std::atomic<std::uint64_t>& each) {
      const std::uint64_t hint = each.load(std::memory_order_relaxed);
      return hint != 0 && (hint & kOffsetMask) == low_bits(offset);
    };
    return static_cast<std::size_t>(std::ranges::find_if(slots_, matches) - slots_.begin());
  }

  std::array<std::atomic<std::uint64_t>, 4> slots_ = {};  // one for each lagging group; 0 is unused
};

}  // namespace braid::storage
