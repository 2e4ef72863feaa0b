#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <span>

#include "broker/partition/partition_registry.h"
#include "broker/runtime/workers.h"
#include "broker/share/delivery/in_flight_records.h"
#include "protocol/base/recycled_memory.h"
#include "storage/log_store.h"

namespace braid::broker {

class Indexer;

/// Batches that were read for a share group, and the offsets in them that have a record to deliver.
struct ShareRead {
  storage::ReadBatches read = {};
  ReadOffsets offsets = {};

  /// The batches that hold an acquired record, back to back.
  protocol::RecycledBytes take_batches(std::span<const AcquiredRange> acquired);
};

/// Reads partitions and views for share groups. Lane only.
class ShareReader {
 public:
  /// All arguments must outlive this object.
  ShareReader(PartitionRegistry& registry, Workers& workers, Indexer& indexer)
      : registry_(registry), workers_(workers), indexer_(indexer) {}

  /// `view` is null for a stored topic. Markers, records outside the view and, with `committed_only`, aborted records
  /// are not to be delivered. Fails with stale_read if the partition changed meanwhile, and like read_batches().
  boost::asio::awaitable<protocol::Result<ShareRead>> read(const Partition& source, const ViewSettings* view,
                                                           storage::ReadRequest request, bool committed_only);

 private:
  boost::asio::awaitable<protocol::Result<storage::ReadBatches>> read_view(const Partition& source,
                                                                           const ViewSettings& view,
                                                                           storage::ReadRequest request);

  PartitionRegistry& registry_;
  Workers& workers_;
  Indexer& indexer_;
};

}  // namespace braid::broker
