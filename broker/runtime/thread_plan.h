#pragma once

#include <algorithm>
#include <cstddef>

namespace braid::broker {

/// How a broker divides its work among threads. The first loop runs the lane.
struct ThreadPlan {
  /// From this many loops on, the others can carry all connections and the lane is what limits the broker.
  static constexpr std::size_t kDedicatedLaneLoopsMin = 4;
  /// Reads in flight that keep a solid-state disk busy. It also keeps one long job from delaying all others.
  static constexpr std::size_t kWorkersMin = 4;
  /// Each worker may keep some tens of MiB for decompression and reads.
  static constexpr std::size_t kWorkersMax = 64;

  /// By default there is one loop per CPU but one, which is left to the storage threads.
  static constexpr std::size_t loop_count(std::size_t configured, std::size_t cpus) {
    return configured > 0 ? configured : std::max<std::size_t>(cpus, 2) - 1;
  }
  /// Workers validate batches and render metrics.
  static constexpr std::size_t worker_count(std::size_t cpus) { return std::clamp(cpus, kWorkersMin, kWorkersMax); }
  /// The reader threads of each data directory wait for its disk, and verify batches.
  static constexpr std::size_t reader_count(std::size_t cpus, std::size_t disks) {
    return worker_count(cpus / std::max<std::size_t>(disks, 1));
  }
  /// The loop of the n-th client connection.
  static constexpr std::size_t connection_loop(std::size_t n, std::size_t loops) {
    return loops >= kDedicatedLaneLoopsMin ? other_loop(n, loops) : n % loops;
  }
  /// The n-th choice among the loops without the lane, if there are any.
  static constexpr std::size_t other_loop(std::size_t n, std::size_t loops) {
    return loops == 1 ? 0 : 1 + n % (loops - 1);
  }
};

}  // namespace braid::broker
