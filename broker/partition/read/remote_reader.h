#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/system/error_code.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/metrics/remote_read_statistics.h"
#include "broker/partition/epoch_end.h"
#include "broker/partition/partition_registry.h"
#include "storage/offsets/aborted_transaction.h"

namespace braid::broker {

/// Whether the local log of a tiered partition has dropped the offset, or is dropping it.
bool has_left_local_log(const Partition& partition, storage::Offset offset);
/// Whether a read of this offset, which is not below the log start, goes to the RemoteReader.
inline bool is_remote(const Partition& partition, storage::Offset offset) {
  return partition.settings().remote != nullptr && has_left_local_log(partition, offset);
}

struct RemoteReadRequest {
  storage::ReadRequest read;
  storage::Offset ahead_end = {};  // the reader is expected to continue up to here
  std::size_t earlier_bytes = 0;   // of `read.bytes_max`, which earlier steps have returned
};

/// One step of a remote read: batches of one object, progress over offsets without batches, or an error.
struct RemoteBatches {
  boost::system::error_code error = {};
  storage::Offset next = {};  // all batches below it have been returned or passed over
  protocol::RecycledVector<protocol::ByteView> batches = {};
  std::shared_ptr<const void> memory = {};                // keeps the batches alive; any thread may drop it
  std::vector<storage::AbortedTransaction> aborted = {};  // those that overlap the batches, from the same object
  bool is_limited = false;                                // the next batch exceeds a byte limit
};

/// A read that was pending, and whose reader has been away for so long that the loaded records may be evicted again.
struct OverdueRead {
  protocol::Instant deadline;  // until which the reader should wait for them
  protocol::Instant turn_at;   // when it last did so, or first asked
};

/// Reads the remote part of tiered partitions: docs/internals/decisions/remote_reads.md.
///
/// Only load_overdue() waits for the object store. What is not cached is requested, and the call fails with
/// remote_pending. The partition's followers are woken when it is worth calling again. An outage only prolongs this,
/// whereas remote_missing and remote_damaged are logged with the object's key. Lane only.
///
/// broker/tiering/read implements it. Handlers use the other headers of this folder, which cover both tiers.
class RemoteReader {
 public:
  virtual ~RemoteReader() = default;

  /// Takes the next step of a read whose range is not empty and begins at a remote offset, and charges the budget.
  virtual RemoteBatches read(const Partition& partition, const RemoteReadRequest& request,
                             storage::ReadBudget& budget) = 0;
  /// The end of an epoch that precedes the last epoch of the partition's remote records.
  virtual protocol::Result<EpochEnd> find_epoch_end(const Partition& partition, std::int32_t epoch) = 0;

  // See remote_turns.h.
  virtual void note_pending(const Partition& partition, storage::Offset from) = 0;
  virtual std::optional<OverdueRead> find_overdue(const Partition& partition, storage::Offset from) const = 0;
  /// Loads the first batches of the read before those of other readers. Returns once they are cached, the load has
  /// failed, the partition is closed, or the deadline has passed.
  virtual boost::asio::awaitable<void> load_overdue(Partition& partition, storage::ReadRequest request,
                                                    protocol::Instant deadline) = 0;

  // See tier_status.h.
  virtual std::chrono::milliseconds fetch_wait() const = 0;
  virtual std::chrono::milliseconds list_offsets_timeout() const = 0;
  virtual std::string last_failure(const storage::TopicId& topic) const = 0;
  virtual RemoteReadStatistics statistics() const = 0;
};

/// Like RemoteReader::read(), but waits until the deadline while the result is pending. Fails with unknown_partition if
/// the partition is closed meanwhile, and with stale_read if the offset is no longer remote.
boost::asio::awaitable<RemoteBatches> await_remote_read(PartitionRegistry& registry, Partition& partition,
                                                        RemoteReadRequest request, protocol::Instant deadline);

}  // namespace braid::broker
