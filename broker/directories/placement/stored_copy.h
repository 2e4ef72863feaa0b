#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <string>

#include "broker/directories/placement/copy_rules.h"
#include "broker/directories/placement/placement_rules.h"

namespace braid::broker {

class HostedStore;

/// Reads one stored copy of a partition, whether or not it is open. The coroutines fail like a read, or with
/// unknown_partition once the copy is removed or its store has failed. Lane only.
class StoredCopy {
 public:
  /// The store must have the partition. The references must outlive this object.
  StoredCopy(boost::asio::io_context& loop, HostedStore& store, const PartitionName& key);

  /// As it was at the construction.
  const CopyExtent& extent() const { return extent_; }
  /// Compares the batches from `from` on with those of `other`. Returns the offset from which this copy has records of
  /// its own: its end if all batches match, and its start if none does. The matching ones are durable in `other`.
  boost::asio::awaitable<protocol::Result<storage::Offset>> find_own_records(const StoredCopy& other,
                                                                             storage::Offset from) const;

  struct SavedFile {
    std::string path = {};  // in the shard's directory; empty if there was no record to save
    storage::Offset end = {};
    std::uint64_t bytes = 0;
  };
  /// Durably saves batches from `from` on as one file of discarded records in the copy's own directory. The file may
  /// end before the copy does. Fails with disk_full, and leaves no file, unless there is space for all that remains.
  boost::asio::awaitable<protocol::Result<SavedFile>> save_file(storage::Offset from) const;

 private:
  bool exists() const;
  boost::asio::awaitable<protocol::Result<storage::ReadBatches>> read(storage::Offset from) const;
  /// Writes the partial file, whose path without a suffix is in `saved` afterwards.
  boost::asio::awaitable<protocol::Result<void>> write_batches(SavedFile& saved, std::uint32_t& checksum) const;
  std::uint64_t estimate_bytes(storage::Offset from) const;

  boost::asio::io_context& loop_;
  HostedStore& store_;
  const PartitionName key_;
  const storage::PartitionId stored_;
  const std::string topic_;
  const CopyExtent extent_;
  const std::int64_t size_bytes_;
};

}  // namespace braid::broker
