#include "broker/runtime/large_block_pool.h"

#include <algorithm>
#include <iterator>
#include <new>

#include "protocol/base/block_source.h"

namespace braid::broker {

LargeBlockPool& LargeBlockPool::shared() {
  static LargeBlockPool pool;
  return pool;
}

void LargeBlockPool::install() {
  protocol::set_block_source({[](std::size_t bytes) { return shared().take(bytes); },
                              [](void* block, std::size_t bytes) noexcept { shared().give(block, bytes); }});
}

LargeBlockPool::~LargeBlockPool() {
  for (const Block& block : free_) ::operator delete(block.memory);
}

void* LargeBlockPool::take(std::size_t bytes) {
  if (is_pooled(bytes)) {
    const std::lock_guard lock(mutex_);
    const auto newest = std::ranges::find(free_.rbegin(), free_.rend(), bytes, &Block::bytes);
    if (newest != free_.rend()) {
      void* const memory = newest->memory;
      free_.erase(std::prev(newest.base()));
      free_bytes_ -= bytes;
      return memory;
    }
    const std::size_t before = free_bytes_;
    while (free_bytes_ > kMismatchedBytesMax && before - free_bytes_ < bytes) release_oldest();
  }
  return ::operator new(bytes);
}

void LargeBlockPool::give(void* memory, std::size_t bytes) noexcept {
  if (!is_pooled(bytes)) return ::operator delete(memory);
  const std::lock_guard lock(mutex_);
  while (free_bytes_ + bytes > kBytesMax) release_oldest();
  free_.push_back({memory, bytes, now_});
  free_bytes_ += bytes;
}

void LargeBlockPool::release_idle(protocol::Instant now) {
  const std::lock_guard lock(mutex_);
  now_ = now;
  while (!free_.empty() && now - free_.front().freed_at >= kIdleTimeMax) release_oldest();
}

std::size_t LargeBlockPool::free_bytes() const {
  const std::lock_guard lock(mutex_);
  return free_bytes_;
}

void LargeBlockPool::release_oldest() {
  ::operator delete(free_.front().memory);
  free_bytes_ -= free_.front().bytes;
  free_.erase(free_.begin());
}

}  // namespace braid::broker
