#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "broker/directories/placement/placement_rules.h"
#include "broker/partition/partition_registry.h"

namespace braid::broker {

/// The copy that will replace a replica when its move completes.
struct FutureReplica {
  const HostedStore* store = nullptr;
  std::int64_t size_bytes = 0;
  std::int64_t lag = 0;  // in offsets
};

/// Copies a partition that is in use into another store, with its offsets, leader epochs and producer state. The
/// coroutines fail with stale_read if records were truncated, compacted or deleted meanwhile, so that the copy must
/// begin again; with unknown_partition if the partition was closed; or like a read or an append. Lane only.
class PartitionCopy {
 public:
  /// The registry must outlive this object.
  PartitionCopy(PartitionRegistry& registry, const Partition& original, HostedStore& destination);

  const PartitionName& key() const { return key_; }
  HostedStore& target() const { return target_; }
  /// Null if the partition is no longer served from its original place.
  Partition* source() const;
  /// Whether the last step reached the end that the log had when the step began.
  bool has_caught_up() const { return caught_up_; }
  FutureReplica progress() const;

  /// Copies the next records, and returns their size.
  boost::asio::awaitable<protocol::Result<std::size_t>> step();
  /// Waits until what has been copied is fsynced.
  boost::asio::awaitable<protocol::Result<void>> sync();
  /// The partition must be paused. Copies the rest, and waits until both logs are fsynced.
  boost::asio::awaitable<protocol::Result<void>> complete();
  /// After complete(): serves the partition from the copy.
  void switch_over(Partition& partition);

 private:
  using Change = protocol::Result<void> (PartitionCopy::*)(const Partition&);
  using Revision = std::pair<std::uint32_t, std::uint32_t>;

  Revision revision() const;
  protocol::Result<const Partition*> unchanged_source() const;
  /// Repeats the change while it fails with not_yet.
  boost::asio::awaitable<protocol::Result<void>> apply(Change change);
  protocol::Result<void> append_read(const Partition& original);
  protocol::Result<void> copy_state(const Partition& original);
  protocol::Result<void> create(const Partition& original, storage::Offset start);
  protocol::Result<void> note(const protocol::Result<storage::LogPosition>& position);

  PartitionRegistry& registry_;
  const PartitionName key_;
  HostedStore& origin_;
  const storage::PartitionId original_;
  HostedStore& target_;
  const Revision revision_;
  std::optional<storage::PartitionId> copy_;
  storage::Offset next_;
  storage::LogPosition copied_to_;  // in the target
  storage::ReadBatches read_;
  bool is_marked_ = false;  // as unfinished
  bool caught_up_ = false;
};

}  // namespace braid::broker
