#include "tools/bench/client/latencies.h"

#include <algorithm>
#include <cmath>
#include <cstddef>

#include "tools/bench/host/units.h"

namespace braid::bench {
namespace {

// Bucket i ends at kFirstBucketSeconds * kBucketGrowth^i.
constexpr double kFirstBucketSeconds = 1e-6;
constexpr double kBucketGrowth = 1.01;
constexpr std::size_t kBucketCount = 2400;

}  // namespace

void Latencies::add(double seconds) {
  const double bucket = std::ceil(std::log(std::max(seconds / kFirstBucketSeconds, 1.0)) / std::log(kBucketGrowth));
  buckets_.resize(kBucketCount);
  ++buckets_[std::min(static_cast<std::size_t>(bucket), kBucketCount - 1)];
  ++count_;
  seconds_max_ = std::max(seconds_max_, seconds);
}

double Latencies::percentile_ms(double percent) const {
  const double rank = static_cast<double>(count_) * percent / 100;
  std::uint64_t seen = 0;
  for (std::size_t i = 0; i + 1 < buckets_.size(); ++i) {
    seen += buckets_[i];
    if (static_cast<double>(seen) >= rank)
      return std::min(seconds_max_, kFirstBucketSeconds * std::pow(kBucketGrowth, static_cast<double>(i))) *
             kMillisecondsPerSecond;
  }
  return seconds_max_ * kMillisecondsPerSecond;
}

}  // namespace braid::bench
