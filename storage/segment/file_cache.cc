#include "storage/segment/file_cache.h"

namespace braid::storage {

std::size_t FileCache::open_count() const {
  const std::lock_guard lock(mutex_);
  return slots_.size();
}

void FileCache::close_all() {
  std::list<Slot> closing;  // closed after the mutex is released
  const std::lock_guard lock(mutex_);
  for (const Slot& slot : slots_) slot.owner->slot_.reset();
  closing.swap(slots_);
}

Result<std::shared_ptr<File>> CachedFile::open() {
  auto& slots = cache_.slots_;
  std::shared_ptr<File> file;
  std::shared_ptr<File> evicted;  // closed after the mutex is released
  std::unique_lock lock(cache_.mutex_);
  if (slot_) {
    slots.splice(slots.begin(), slots, *slot_);
    return slots.front().file;
  }
  file = last_.lock();
  if (file == nullptr) {
    const std::uint64_t closes = closes_;
    lock.unlock();
    TRY(file, cache_.files_.open(path_, {.mode = cache_.mode_}));
    lock.lock();
    if (closes != closes_) return file;  // it may have been replaced, so only this caller gets it
    if (slot_) return (*slot_)->file;
    last_ = file;
  }
  slot_ = slots.insert(slots.begin(), {this, file});
  if (slots.size() > cache_.open_max_) {
    evicted = std::move(slots.back().file);
    slots.back().owner->slot_.reset();
    slots.pop_back();
  }
  return file;
}

void CachedFile::close() {
  std::list<FileCache::Slot> closing;  // closed after the mutex is released
  const std::lock_guard lock(cache_.mutex_);
  if (slot_) closing.splice(closing.end(), cache_.slots_, *slot_);
  slot_.reset();
  last_.reset();
  ++closes_;
}

}  // namespace braid::storage
