#pragma once

#include <boost/asio/awaitable.hpp>
#include <span>
#include <vector>

#include "broker/mirror/records/led_partitions.h"
#include "broker/mirror/records/source_position.h"

namespace braid::broker {

/// What one response of the source adds to one partition.
struct MirrorWrite {
  LedPartitions::Pointer led;
  std::uint64_t run = 0;
  LogExtension extension;
};

/// Appends the responses of one fetcher, in order. The batches take the path of produced ones, so replication, flush
/// modes and transaction state need nothing special. Lane only.
class MirrorWriter {
 public:
  /// Both must outlive this object.
  MirrorWriter(const MirrorContext& context, LedPartitions& led) : context_(context), led_(led) {}

  /// Pauses the partitions that it cannot extend. One call at a time.
  boost::asio::awaitable<void> write(std::span<const MirrorWrite> writes);

 private:
  struct Uncommitted {
    LedPartitions::Pointer led;
    storage::Offset end;
  };

  Partition* target_of(const MirrorWrite& write) const;
  boost::asio::awaitable<void> await_followers();
  /// Notes the producers of the batches, and keeps Braid's producer ids above them.
  boost::asio::awaitable<void> follow_producers(std::span<const MirrorWrite> writes);
  boost::asio::awaitable<void> record_positions(std::span<const MirrorWrite> writes);
  boost::asio::awaitable<void> append(const MirrorWrite& write);
  /// Appends the batch at `next`, or a marker or gap batch that precedes it. Returns its size.
  protocol::Result<std::size_t> append_one(Partition& partition, const LogExtension& extension, std::size_t& next);

  const MirrorContext& context_;
  LedPartitions& led_;
  std::vector<Uncommitted> uncommitted_;  // of the previous response, in partitions with followers
  std::size_t turn_bytes_ = 0;
};

}  // namespace braid::broker
