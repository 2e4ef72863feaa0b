#pragma once

#include <cstdint>
#include <vector>

namespace braid::bench {

/// A histogram of durations from a microsecond to several hours, with a relative error of at most 1 %.
class Latencies {
 public:
  void add(double seconds);
  std::uint64_t count() const { return count_; }
  /// The duration that `percent` of all do not exceed. The 100th percentile is exact. 0 if the histogram is empty.
  double percentile_ms(double percent) const;

 private:
  std::vector<std::uint64_t> buckets_;
  std::uint64_t count_ = 0;
  double seconds_max_ = 0;
};

}  // namespace braid::bench
