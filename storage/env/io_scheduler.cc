#include "storage/env/io_scheduler.h"

#include <algorithm>
#include <utility>

#include "storage/env/read_progress.h"

namespace braid::storage {
namespace {

/// Long enough to protect a producer that sends once a second.
constexpr std::chrono::seconds kPacingAfterWrite{2};

thread_local const IoScope* innermost_scope = nullptr;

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

IoScope::IoScope(IoScheduler* scheduler, IoClass io_class)
    : enclosing_(std::exchange(innermost_scope, this)), scheduler_(scheduler), class_(io_class) {}

IoScope::IoScope(IoClass io_class)
    : IoScope(innermost_scope == nullptr ? nullptr : innermost_scope->scheduler_, io_class) {}

IoScope::~IoScope() { innermost_scope = enclosing_; }

bool IoScope::is_paced() {
  const IoScope* const scope = innermost_scope;
  return scope != nullptr && scope->class_ != IoClass::kUnpaced && scope->scheduler_ != nullptr &&
         scope->scheduler_->is_pacing();
}

IoPermit::IoPermit(std::int64_t wanted_bytes) : bytes_(wanted_bytes) {
  if (!IoScope::is_paced()) return;
  scheduler_ = innermost_scope->scheduler_;
  request_ = scheduler_->acquire(innermost_scope->class_, wanted_bytes);
  if (request_.bytes < wanted_bytes) bytes_ = request_.bytes / kIoPieceBytes * kIoPieceBytes;
}

IoPermit::~IoPermit() {
  if (scheduler_ != nullptr) scheduler_->release(request_);
}

}  // namespace braid::storage
