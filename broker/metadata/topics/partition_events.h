#pragma once

#include <cstdint>

namespace braid::broker {

struct MetadataChange;

/// Logs and counts the changes of partitions, as a listener of the metadata log. Each event is counted by one broker,
/// so that the sum over a cluster is right.
struct PartitionEvents {
  std::uint64_t isr_shrinks = 0;  // of the partitions that this broker leads
  std::uint64_t isr_expansions = 0;
  std::uint64_t leader_elections = 0;  // while this broker is the controller
  std::uint64_t unclean_elections = 0;

  void observe(const MetadataChange& change);
};

}  // namespace braid::broker
