#pragma once

#include <cstdint>

#include "broker/cluster/model/partition_state.h"

namespace braid::broker {

/// An election that may have lost acknowledged records.
struct LossyElection {
  std::int32_t leader_epoch = -1;  // that it started; -1: there was none
  std::int64_t end_offset = -1;    // of the elected log
  bool unclean = false;            // false: every replica voted, but none was known to be complete
  bool operator==(const LossyElection&) const = default;
};

/// What the metadata log holds about a partition of a cluster.
struct PartitionImage {
  PartitionState state = {};
  LossyElection last_lossy_election = {};
  bool operator==(const PartitionImage&) const = default;
};

}  // namespace braid::broker
