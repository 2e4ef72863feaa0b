#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "storage/env/split_mix.h"
#include "tools/bench/sample/traffic_sample.h"
#include "tools/bench/workload/workload.h"

namespace braid::bench {

/// An endless sequence of a sample's batches, in which each partition has its share of a mix. It is the same in every
/// run. The sample must outlive this object.
class ReplaySchedule {
 public:
  struct Entry {
    std::size_t topic;
    std::int32_t partition;
    const ReplayableBatch* batch;
  };

  ReplaySchedule(const TrafficSample& sample, Mix mix);
  Entry next();

 private:
  const std::vector<PartitionShare> shares_;
  std::vector<double> batches_up_to_;  // the running total of the shares
  storage::SplitMix random_{1};
};

struct ReplayShape {
  Mix mix = Mix::kTraffic;
  std::size_t in_flight = 1;  // on each of 64 connections
  double seconds = kNever;    // the first of these two limits ends the replay
  std::uint64_t batches = 1;
};

/// Writes the sample to a single broker, one batch per request, and enters the batches in the ledgers of `topics`,
/// which has one element for each topic of the sample.
Outcome<Transfer> replay_sample(const TrafficSample& sample, const ReplayShape& shape, std::span<Traffic> topics,
                                const Deadline& deadline);

}  // namespace braid::bench
