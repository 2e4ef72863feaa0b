#pragma once

#include <boost/asio/awaitable.hpp>

#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"
#include "storage/log_store.h"

namespace braid::broker {

class HostedStore;
class Partition;

/// What the stores report to replication, for the partitions that are replicated. Called on the lane.
class ReplicationHooks {
 public:
  /// The leader appended a batch. `batch` does not have its offset and epoch yet, and is valid only during the call,
  /// unless there is a loan.
  virtual void appended(Partition& partition, protocol::ByteView batch, const storage::Appended& where,
                        const storage::BatchLoan* loan) = 0;
  /// The store has been written or fsynced further, or may have space again.
  virtual void progressed(HostedStore& store) = 0;
  /// The log start has moved durably.
  virtual void start_moved(Partition& partition) = 0;
  virtual void found_corrupt(const Partition& partition, storage::Offset offset) = 0;
  /// The partition has been opened. The metadata's listeners are called next, in the same turn.
  virtual void opened(const Partition& partition) = 0;
  /// The partition must not be used after this call.
  virtual void removed(Partition& partition) = 0;
  /// Whether messages of other brokers wait behind those that open sessions. More new replicas would add to them.
  virtual bool is_behind() const = 0;
  /// Succeeds only if no other broker had replaced this one as the partition's leader at the time of the call. Fails
  /// with not_leader, not_enough_replicas or commit_timed_out. Await it at once; the partition may then be removed.
  virtual boost::asio::awaitable<protocol::Result<void>> confirm_epoch(const Partition& partition,
                                                                       protocol::Instant deadline) = 0;

 protected:
  ~ReplicationHooks() = default;
};

}  // namespace braid::broker
