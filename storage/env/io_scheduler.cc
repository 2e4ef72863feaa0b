#include "storage/env/io_scheduler.h"

#include <algorithm>
#include <utility>

#include "storage/env/read_progress.h"

namespace braid::storage {
namespace {

/// Long enough to protect a producer that sends once a second.
constexpr std::chrono::seconds kPacingAfterWrite{2};

thread_local IoClass thread_io_class = IoClass::kBackground;
thread_local std::string_view thread_unpaced_reason;
thread_local bool thread_holds_permit = false;

}  // namespace

void IoScheduler::note_durable_write(protocol::Instant began) {
  const protocol::Instant now = clock_.now();
  paces_until_.store(now + kPacingAfterWrite, std::memory_order_relaxed);
  const std::lock_guard lock(mutex_);
  admission_.note_durable_write(began, now);
}

IoScheduler::Statistics IoScheduler::statistics() const {
  const std::lock_guard lock(mutex_);
  return {admission_.limit_bytes(), waited_};
}

IoAdmission::Request IoScheduler::acquire(IoClass io_class, std::int64_t wanted_bytes) {
  std::unique_lock lock(mutex_);
  protocol::Instant now = clock_.now();
  const IoAdmission::Request request = admission_.enqueue(io_class, wanted_bytes, now);
  changed_.notify_all();
  while (const std::optional<protocol::Instant> retry_at = admission_.try_admit(request, now)) {
    // The wait stays bounded with a clock that a test has stopped.
    if (changed_.wait_for(lock, *retry_at - now) == std::cv_status::timeout) now = *retry_at;
    now = std::max(now, clock_.now());
    ReadProgress::step();  // waiting for a turn is not a stalled disk
  }
  waited_ += now - request.queued_at;
  changed_.notify_all();
  return request;
}

void IoScheduler::release(const IoAdmission::Request& request) {
  const std::lock_guard lock(mutex_);
  admission_.release(request, clock_.now());
  changed_.notify_all();
}

IoScope::IoScope(IoClass io_class) : enclosing_(std::exchange(thread_io_class, io_class)) {}

IoScope::~IoScope() { thread_io_class = enclosing_; }

UnpacedIo::UnpacedIo(UnpacedReason why) : enclosing_(std::exchange(thread_unpaced_reason, why.text())) {}

UnpacedIo::~UnpacedIo() { thread_unpaced_reason = enclosing_; }

std::string_view UnpacedIo::reason() { return thread_unpaced_reason; }

bool IoPermit::is_needed(const IoScheduler* scheduler) {
  return scheduler != nullptr && thread_unpaced_reason.empty() && !thread_holds_permit && scheduler->is_pacing();
}

bool IoPermit::is_held() { return thread_holds_permit; }

IoPermit::IoPermit(IoScheduler* scheduler, std::int64_t wanted_bytes) : bytes_(wanted_bytes) {
  if (!is_needed(scheduler)) return;
  scheduler_ = scheduler;
  request_ = scheduler_->acquire(thread_io_class, wanted_bytes);
  thread_holds_permit = true;
  if (request_.bytes < wanted_bytes) bytes_ = request_.bytes / kIoPieceBytes * kIoPieceBytes;
}

IoPermit::~IoPermit() {
  if (scheduler_ == nullptr) return;
  thread_holds_permit = false;
  scheduler_->release(request_);
}

}  // namespace braid::storage
