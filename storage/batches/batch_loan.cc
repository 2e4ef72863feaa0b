#include "storage/batches/batch_loan.h"

#include <cstring>
#include <utility>

namespace braid::storage {

void CopyQueue::add(std::byte* to, protocol::ByteView from, std::shared_ptr<const void> owner) {
  const std::lock_guard lock(queued_mutex_);
  queued_.push_back({to, from, std::move(owner)});
}

void CopyQueue::help() {
  const std::unique_lock lock(running_mutex_, std::try_to_lock);
  if (lock.owns_lock()) run();
}

void CopyQueue::finish() {
  const std::lock_guard lock(running_mutex_);
  run();
}

void CopyQueue::run() {
  {
    const std::lock_guard lock(queued_mutex_);
    running_.swap(queued_);
  }
  for (const Copy& copy : running_) std::memcpy(copy.to, copy.from.data(), copy.from.size());
  running_.clear();
}

}  // namespace braid::storage
