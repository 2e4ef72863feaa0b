#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/env/io_class.h"

namespace braid::storage {

/// A smaller operation is charged this much: a volume with 3,000 IOPS and 125 MiB/s transfers it in the same time.
inline constexpr std::int64_t kIoOperationBytes = std::int64_t{40} << 10;
/// The largest single operation of a cloud volume, and the lowest limit. One of them in flight nearly saturates it.
inline constexpr std::int64_t kIoPieceBytes = std::int64_t{256} << 10;
/// Enough to saturate a local NVMe disk.
inline constexpr std::int64_t kIoLimitBytesMax = std::int64_t{16} << 20;
/// A request is admitted after this time whatever is in flight, and counts against the limit for no longer, so that a
/// stalled call does not hold up other work.
inline constexpr std::chrono::milliseconds kIoWaitMax{250};

/// Decides how much I/O may be in flight beside a directory's log, and which request goes next. It has no clock, no
/// lock and no disk. See docs/internals/decisions/disk_scheduling.md.
class IoAdmission {
 public:
  struct Request {
    std::uint64_t id = 0;
    IoClass io_class = IoClass::kForeground;
    std::int64_t bytes = 0;
    protocol::Instant queued_at = {};
    protocol::Instant due_at = {};  // requests are admitted in this order
  };

  /// Queues a request for as much of `wanted_bytes` as the limit allows.
  Request enqueue(IoClass io_class, std::int64_t wanted_bytes, protocol::Instant now);
  /// Admits the request, or returns when to try again if no other request is admitted or released before.
  std::optional<protocol::Instant> try_admit(const Request& request, protocol::Instant now);
  /// The I/O of an admitted request has completed.
  void release(const Request& request, protocol::Instant now);
  /// A write and its fsync took from `began` to `now`.
  void note_durable_write(protocol::Instant began, protocol::Instant now);

  std::int64_t limit_bytes() const { return limit_bytes_; }
  std::int64_t in_flight_bytes() const { return in_flight_bytes_; }

 private:
  struct Admitted {
    std::uint64_t id = 0;
    std::int64_t bytes = 0;  // 0 once it has stalled
    protocol::Instant at = {};
  };

  std::vector<Request> waiting_;     // by due time; at most one per thread
  std::vector<Admitted> in_flight_;  // at most one per thread
  std::uint64_t last_id_ = 0;
  std::int64_t limit_bytes_ = kIoPieceBytes;
  std::int64_t in_flight_bytes_ = 0;
  bool was_limited_ = false;                 // since the last durable write
  std::chrono::nanoseconds undisturbed_{0};  // the average durable write with nothing else in flight
  std::chrono::nanoseconds recent_{0};       // the average of the last few durable writes
  protocol::Instant last_write_at_ = {};
  protocol::Instant last_release_at_ = {};
  protocol::Instant reserved_until_ = {};  // for the next request of a reader that has just completed one
};

}  // namespace braid::storage
