#include "storage/env/io_admission.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"

namespace braid::storage {
namespace {

/// A durable write is slow if it takes twice the undisturbed time plus this.
constexpr std::chrono::nanoseconds kSlowWriteMargin = std::chrono::milliseconds(2);
/// A cloud volume hides overload for a while with its burst credit, so the limit needs about this long to double.
constexpr std::chrono::nanoseconds kLimitDoublingTime = std::chrono::milliseconds(100);
/// Bursts that the credit covers would otherwise raise the limit step by step, until a long read floods the disk.
constexpr std::chrono::nanoseconds kLimitDecayTime = std::chrono::seconds(1);
constexpr int kAveragedWrites = 16;
constexpr int kRecentWrites = 4;
/// A sequential reader issues its next request within this time.
constexpr std::chrono::milliseconds kNextRequestTime{2};

/// How long later requests of a higher class may overtake this one. That gives each class a minimum share: for
/// background work, about a sixth of a cloud volume.
std::chrono::nanoseconds overtaking_time(IoClass io_class, std::int64_t bytes) {
  constexpr std::chrono::nanoseconds kForegroundPerPiece = std::chrono::milliseconds(4);
  constexpr std::chrono::nanoseconds kBackgroundPerPiece = std::chrono::milliseconds(12);
  if (io_class < IoClass::kForeground) return {};
  return (io_class == IoClass::kForeground ? kForegroundPerPiece : kBackgroundPerPiece) *
         std::min(bytes, kIoPieceBytes) / kIoPieceBytes;
}

}  // namespace

IoAdmission::Request IoAdmission::enqueue(IoClass io_class, std::int64_t wanted_bytes, protocol::Instant now) {
  const std::int64_t bytes = std::clamp(wanted_bytes, kIoOperationBytes, limit_bytes_);
  if (in_flight_bytes_ + wanted_bytes > limit_bytes_) was_limited_ = true;
  const Request request{++last_id_, io_class, bytes, now, now + overtaking_time(io_class, bytes)};
  waiting_.insert(std::ranges::upper_bound(waiting_, request.due_at, {}, &Request::due_at), request);
  return request;
}

std::optional<protocol::Instant> IoAdmission::try_admit(const Request& request, protocol::Instant now) {
  const auto queued = std::ranges::find(waiting_, request.id, &Request::id);
  protocol::check(queued != waiting_.end(), "a request is admitted once");
  for (Admitted& admitted : in_flight_)
    if (now - admitted.at >= kIoWaitMax) in_flight_bytes_ -= std::exchange(admitted.bytes, 0);
  if (const protocol::Instant latest = request.queued_at + kIoWaitMax; now < latest) {
    const std::int64_t free_bytes = limit_bytes_ - in_flight_bytes_ - request.bytes;
    if (queued != waiting_.begin() || (in_flight_bytes_ > 0 && free_bytes < 0)) return latest;
    // Otherwise a job and a single consumer would take turns, and the job would get half of the disk.
    const protocol::Instant free_at = std::min(reserved_until_, request.due_at);
    const bool yields = request.io_class == IoClass::kBackground && waiting_.size() == 1 && free_bytes < kIoPieceBytes;
    if (yields && now < free_at) return free_at;
  }
  waiting_.erase(queued);
  in_flight_.push_back({request.id, request.bytes, now});
  in_flight_bytes_ += request.bytes;
  return std::nullopt;
}

void IoAdmission::release(const Request& request, protocol::Instant now) {
  const auto admitted = std::ranges::find(in_flight_, request.id, &Admitted::id);
  protocol::check(admitted != in_flight_.end(), "only admitted requests are released");
  in_flight_bytes_ -= admitted->bytes;
  in_flight_.erase(admitted);
  last_release_at_ = now;
  if (request.io_class == IoClass::kForeground) reserved_until_ = now + kNextRequestTime;
}

void IoAdmission::note_durable_write(protocol::Instant began, protocol::Instant now) {
  const std::chrono::nanoseconds took = now - began;
  const std::chrono::nanoseconds slow = 2 * undisturbed_ + kSlowWriteMargin;
  const std::chrono::nanoseconds elapsed = now - std::exchange(last_write_at_, now);
  const bool was_limited = std::exchange(was_limited_, false);
  if (in_flight_.empty() && last_release_at_ <= began) {
    undisturbed_ += (std::min(took, slow) - undisturbed_) / kAveragedWrites;
    if (!was_limited)
      limit_bytes_ -= (limit_bytes_ - kIoPieceBytes) * std::min(elapsed, kLimitDecayTime) / kLimitDecayTime;
  } else if (took > slow) {
    limit_bytes_ = std::max(limit_bytes_ / 2, kIoPieceBytes);
  } else if (was_limited) {  // a limit that is not used proves nothing about the disk
    limit_bytes_ += limit_bytes_ * std::min(elapsed, kLimitDoublingTime) / kLimitDoublingTime;
    limit_bytes_ = std::min(limit_bytes_, kIoLimitBytesMax);
  }
  // Another program's I/O inflates the undisturbed time, and beside a busy reader no write would measure it again.
  recent_ += (took - recent_) / kRecentWrites;
  undisturbed_ = std::min(undisturbed_, recent_);
}

}  // namespace braid::storage
