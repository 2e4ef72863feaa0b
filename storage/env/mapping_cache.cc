#include "storage/env/mapping_cache.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <set>
#include <vector>

#include "storage/env/mapping_limits.h"
#include "storage/env/mapping_registry.h"

namespace braid::storage {

std::shared_ptr<MappedFile> MappingCache::find(const std::shared_ptr<File>& file, ReadPattern pattern,
                                               std::size_t bytes_min, std::size_t bytes_max) {
  if (file->descriptor() < 0) return nullptr;
  const Key key(file.get(), pattern);
  const protocol::Instant time = now();
  std::unique_lock lock(mutex_);
  if (const auto [begin, end] = entries_.equal_range(key); begin != end) {
    Entry& newest = std::prev(end)->second;
    if (time < newest.mapped_at + kMappingLifetime && newest.mapping->valid_bytes() >= bytes_min) {
      newest.used_at = time;
      newest.has_pages = true;
      return newest.mapping;
    }
  }
  lock.unlock();
  const std::size_t bytes = std::max(bytes_min, bytes_max);
  if (!make_room(bytes)) return nullptr;
  std::shared_ptr<MappedFile> mapping = MappedFile::map(file, bytes, pattern, disk_);
  if (mapping == nullptr) {
    MappingRegistry::shared().release(bytes);
    return nullptr;
  }
  lock.lock();
  entries_.emplace(key, Entry{mapping, time, time});
  return mapping;
}

bool MappingCache::make_room(std::size_t bytes) {
  while (true) {
    const AddressSpace space = AddressSpace::of_this_process();
    if (MappingRegistry::shared().reserve(bytes, mappings_max_, space)) return true;
    if (bytes > space.mapped_bytes_max() || evict().empty()) return false;
  }
}

MappingCache::Entries::node_type MappingCache::evict() {
  const std::lock_guard lock(mutex_);
  auto oldest = entries_.end();
  for (auto each = entries_.begin(); each != entries_.end(); ++each) {
    if (each->second.mapping.use_count() > 1) continue;
    if (oldest == entries_.end() || each->second.used_at < oldest->second.used_at) oldest = each;
  }
  return oldest == entries_.end() ? Entries::node_type() : entries_.extract(oldest);
}

std::map<FileId, std::uint64_t> MappingCache::inspect_files(protocol::Instant time) {
  std::vector<std::shared_ptr<MappedFile>> idle;
  std::vector<std::shared_ptr<MappedFile>> all;
  std::unique_lock lock(mutex_);
  for (auto& [key, entry] : entries_) {
    entry.is_releasing = time >= entry.used_at + kMappingIdleTime && std::exchange(entry.has_pages, false);
    if (entry.is_releasing) idle.push_back(entry.mapping);
    all.push_back(entry.mapping);
  }
  lock.unlock();

  for (const std::shared_ptr<MappedFile>& mapping : idle) mapping->release_pages();
  std::map<FileId, std::uint64_t> deleted;
  for (const std::shared_ptr<MappedFile>& mapping : all)
    if (const std::optional<std::uint64_t> bytes = mapping->deleted_bytes()) deleted.emplace(mapping->id(), *bytes);
  return deleted;
}

MappingCache::Held MappingCache::sweep(const DeletedFileLimits& limits) {
  const protocol::Instant time = now();
  const std::map<FileId, std::uint64_t> deleted = inspect_files(time);
  std::map<FileId, DeletedFile> kept;
  std::vector<Entries::node_type> dropped;  // unmapped after the mutex is released
  const std::lock_guard lock(mutex_);
  for (auto next = entries_.begin(); next != entries_.end();) {
    const auto each = next++;
    Entry& entry = each->second;
    entry.is_releasing = false;
    const auto size = deleted.find(entry.mapping->id());
    const bool is_deleted = size != deleted.end();
    if (entry.mapping.use_count() == 1 && (is_deleted || time >= entry.mapped_at + kMappingLifetime)) {
      dropped.push_back(entries_.extract(each));
    } else if (is_deleted) {
      entry.deleted_at = entry.deleted_at.value_or(time);
      DeletedFile& file = kept[size->first];
      file = {size->second,
              std::max(file.age, std::chrono::floor<std::chrono::milliseconds>(time - *entry.deleted_at))};
    } else {
      entry.deleted_at.reset();  // a new file had the inode of one that was closed during the last sweep
    }
  }

  const std::set<FileId> abandoned = select_abandoned(kept, limits);
  Held held;
  for (const auto& [id, file] : kept) held.bytes += file.bytes;
  for (const auto& [key, entry] : entries_) {
    if (abandoned.contains(entry.mapping->id())) entry.mapping->abandon();
    if (entry.mapping->is_abandoned()) held.abandoned.push_back(entry.mapping->bytes());
  }
  return held;
}

std::size_t MappingCache::active_count() const {
  const std::lock_guard lock(mutex_);
  const auto has_pages = [](const auto& each) { return each.second.has_pages || each.second.is_releasing; };
  return static_cast<std::size_t>(std::ranges::count_if(entries_, has_pages));
}

std::size_t MappingCache::size() const {
  const std::lock_guard lock(mutex_);
  return entries_.size();
}

}  // namespace braid::storage
