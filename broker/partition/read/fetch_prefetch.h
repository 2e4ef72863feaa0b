#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "broker/partition/read/visible_reader.h"
#include "broker/runtime/byte_budget.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

/// Loads and verifies the response that a lagging consumer is expected to ask for next, while it receives the current
/// one. The result is dropped after kFetchPrefetchLifetime. Owned through shared_ptr, on the lane.
class FetchPrefetch : public std::enable_shared_from_this<FetchPrefetch> {
 public:
  /// The references must outlive this object. `share` is the fetch memory that it may fill.
  FetchPrefetch(PartitionRegistry& registry, MappedReads& mapped, ByteShare share);

  /// For adding the expected reads before start(). While it runs, only VisibleReader::begins_like() may be given it.
  VisibleReader& reader() { return reader_; }
  void start();
  /// Calls `use` when the read has finished, possibly before returning.
  void when_finished(std::function<void(VisibleReader&)> use);

 private:
  void finish();

  VisibleReader reader_;
  ByteShare share_;
  bool is_running_ = false;
  std::function<void(VisibleReader&)> waiter_;
  Timer expiry_;
};

/// Whether a FetchPrefetch helps a read from this offset. Remote records have their own read-ahead.
bool can_prefetch(const Partition& partition, storage::Offset offset);

}  // namespace braid::broker
