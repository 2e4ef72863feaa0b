#pragma once

#include <optional>
#include <string>
#include <utility>

#include "broker/runtime/backoff.h"
#include "broker/schedule/limits.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "storage/errors.h"

namespace braid::broker {

/// The back-off of one kind of operation, and the reason for it.
class ScheduleRetry {
 public:
  void failed(protocol::Instant now, std::string cause) {
    at_ = now + backoff_.next();
    since_ = since_.value_or(now);
    cause_ = std::move(cause);
  }
  /// The same for a read. Returns true instead if its first batch has been corrupt for so long that it must be skipped.
  bool read_failed(protocol::Instant now, const boost::system::error_code& error) {
    const bool is_corrupt = error == make_error_code(storage::StorageErrc::corrupt);
    corrupt_since_ = is_corrupt ? std::optional(corrupt_since_.value_or(now)) : std::nullopt;
    if (is_corrupt && now - *corrupt_since_ >= kScheduleRepairWaitMax) return true;
    failed(now, "cannot read the schedule partition: " + (error ? error.message() : "no batch was returned"));
    return false;
  }
  void succeeded() { *this = ScheduleRetry(); }

  /// The earliest time for the next attempt.
  protocol::Instant at() const { return at_; }
  /// Empty unless the failures have lasted for a while.
  std::string problem(protocol::Instant now) const {
    return since_ && now - *since_ >= kScheduleProblemAfter ? cause_ : std::string();
  }

 private:
  Backoff backoff_{kScheduleBackoffMin, kScheduleBackoffMax};
  protocol::Instant at_{};
  std::optional<protocol::Instant> since_;
  std::optional<protocol::Instant> corrupt_since_;
  std::string cause_;
};

}  // namespace braid::broker
