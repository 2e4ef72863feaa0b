#pragma once

#include <cstdint>
#include <optional>

namespace braid::broker {

/// The lag of a group on several partitions, of which some may be unknown.
struct LagSum {
  std::optional<std::int64_t> known = {};
  std::int64_t unknown_partitions = 0;
  /// Those of the unknown partitions for which an active group has no offset only because nothing has arrived there.
  std::int64_t idle_partitions = 0;

  void add(std::optional<std::int64_t> lag) {
    if (lag) {
      known = known.value_or(0) + *lag;
    } else {
      ++unknown_partitions;
    }
  }

  /// A lower bound if some partitions are unknown. It is 0 only if the group has caught up with all but the idle ones.
  std::optional<std::int64_t> total() const {
    return has_unexplained_partitions() && known == 0 ? std::nullopt : known;
  }
  bool has_unexplained_partitions() const { return unknown_partitions > idle_partitions; }
};

}  // namespace braid::broker
