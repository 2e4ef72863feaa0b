#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <vector>

#include "broker/partition/partition_registry.h"

namespace braid::broker {

/// The remote reads that a request waits for before it reads anything. A slow consumer with a local backlog is
/// otherwise answered at once each time, and returns only after its remote records have left the cache:
/// docs/internals/decisions/remote_reads.md. Lane only.
class RemoteTurns {
 public:
  /// The registry must outlive this object.
  explicit RemoteTurns(PartitionRegistry& registry) : registry_(registry) {}

  /// Called for the reads of a request, in the order in which they fill the response.
  void consider(const Partition& partition, const storage::ReadRequest& request) {
    if (partition.settings().remote != nullptr) consider_tiered(partition, request);
  }
  bool empty() const { return turns_.empty(); }
  /// Takes a few seconds at most. Anything may change meanwhile.
  boost::asio::awaitable<void> wait();

 private:
  struct Turn {
    storage::TopicId topic;
    std::int32_t partition = 0;
    storage::ReadRequest request;
    protocol::Instant deadline;
    protocol::Instant previous_at;
  };

  void consider_tiered(const Partition& partition, const storage::ReadRequest& request);

  PartitionRegistry& registry_;
  // The first overdue read, which a small response reaches, and among the others the one that has waited longest.
  std::vector<Turn> turns_;
};

}  // namespace braid::broker
