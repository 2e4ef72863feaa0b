#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <span>
#include <vector>

#include "broker/metadata/stored_metadata.h"
#include "broker/partition/partition_registry.h"
#include "protocol/records/compression.h"

namespace braid::broker {

/// The internal partition that holds this broker's metadata records. Runs on the lane.
class MetadataPartition {
 public:
  using Records = std::span<const StoredMetadataRecord>;

  /// The registry must outlive this object.
  explicit MetadataPartition(PartitionRegistry& registry);

  /// Replays the partition into `stored`, or creates it.
  boost::asio::awaitable<protocol::Result<void>> open(StoredMetadata& stored);
  const Partition& partition() const { return *partition_; }

  /// Appends one batch. Fails like HostedStore::reserve().
  protocol::Result<storage::LogPosition> append(Records records, storage::Purpose purpose);
  /// Appends as many batches as needed and waits for the fsync. Fails with disk_full or failed.
  boost::asio::awaitable<protocol::Result<void>> write(Records records);

  bool needs_compaction() const;
  bool has_space_to_compact();
  /// Appends the live records and drops all earlier ones. If space runs out, the earlier ones stay. It yields between
  /// the batches of a large snapshot, and nothing else may be appended until it returns.
  boost::asio::awaitable<void> compact(std::vector<StoredMetadataRecord> records);
  std::int64_t live_bytes() const { return compacted_bytes_ + bytes_since_compaction_; }

 private:
  protocol::Result<void> replay(StoredMetadata& stored);
  Records first_batch(Records records) const;

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  HostedStore& store_;
  Partition* partition_ = nullptr;
  protocol::Compressor compressor_;
  std::int64_t bytes_since_compaction_ = 0;
  std::int64_t compacted_bytes_ = 0;
};

}  // namespace braid::broker
