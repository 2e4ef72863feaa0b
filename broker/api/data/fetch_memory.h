#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "broker/api/node.h"
#include "broker/api/reply.h"
#include "broker/limits.h"
#include "broker/partition/limits.h"
#include "broker/partition/read/fetched_batches.h"
#include "broker/partition/read/mapped_reads.h"

/// How Fetch and ShareFetch obtain the memory for a response, and pass it on to the reply. Lane only.
namespace braid::broker {

/// Adds up to `wanted` bytes of fetch.memory.bytes to `share`. Returns false if the share is still empty.
///
/// The first fetch may take half of the memory. The fraction shrinks with what is left, so that many concurrent or
/// stalled consumers make responses smaller long before anyone has to queue. A fetch that is `expected` to need only
/// the smallest share passes the queue if that much is free, so it does not wait behind a burst of large batches.
inline bool take_fetch_memory(ByteBudget& budget, std::size_t wanted, std::size_t expected, ByteShare& share) {
  const auto left = static_cast<double>(budget.limit_bytes() - std::min(budget.limit_bytes(), budget.used_bytes()));
  const auto fair = static_cast<std::size_t>(left * left / (2 * static_cast<double>(budget.limit_bytes())));
  if (share.bytes() == 0) share = ByteShare(budget, 0);
  share.add(budget.take_up_to(std::clamp<std::size_t>(wanted, 1, std::max(kFetchShareBytesMin, fair))));
  if (share.bytes() == 0 && expected <= kFetchShareBytesMin && left >= kFetchShareBytesMin)
    share.become(kFetchShareBytesMin);
  return share.bytes() > 0;
}

/// Queues for memory, and later calls `granted` with a ByteShare on the lane. Returns false if the queue is full.
template <class Granted>
bool queue_for_fetch_memory(Node& node, Granted granted) {
  ByteBudget& budget = node.fetch_bytes;
  if (budget.waiting_count() >= kFetchesInLineMax) return false;
  // Slow consumers may keep the other half.
  const std::size_t bytes = std::min(kFetchQueuedShareBytes, budget.limit_bytes() / 2);
  budget.wait(bytes, 0, node.lane.loop(),
              [&budget, bytes, use = std::move(granted)] { use(ByteShare(budget, bytes)); });
  return true;
}

/// Moves the `batches` of each partition into a reply that was encoded with their field(), in the same order.
template <class Partitions>
void attach_batches(Node& node, Reply& reply, Partitions& partitions) {
  std::size_t range_count = 0;
  for (const auto& each : partitions) range_count += each.batches.mapped.size();
  if (range_count > 0) {
    std::vector<protocol::Hole> holes;
    holes.reserve(reply.holes.size() + range_count);
    auto encoded = reply.holes.begin();  // one for each partition that has records
    for (const auto& each : partitions) {
      if (each.batches.bytes() == 0) continue;
      if (each.batches.mapped.empty()) holes.push_back(*encoded);
      for (const protocol::ByteView range : each.batches.mapped) holes.push_back({encoded->at, range});
      reply.files.add(each.batches.files);
      ++encoded;
    }
    reply.holes = std::move(holes);
  }
  std::size_t copied_bytes = 0;
  for (auto& each : partitions) {
    copied_bytes += each.batches.copied.size();
    if (!each.batches.copied.empty()) reply.memory.push_back(std::move(each.batches.copied));
  }
  node.mapped_reads.fetch_bytes().add(SendPath::kCopy, copied_bytes);
}

}  // namespace braid::broker
