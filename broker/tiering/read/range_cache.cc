#include "broker/tiering/read/range_cache.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "broker/tiering/read/limits.h"

namespace braid::broker {

std::size_t next_window_bytes(const CachedRange& entry, std::size_t bytes_max, protocol::Instant now) {
  if (now - entry.used_at >= kRemoteProtectionTime) return std::max<std::size_t>(1, entry.window_bytes / 2);
  return entry.is_awaited ? std::min(2 * std::max(entry.window_bytes, entry.bytes), bytes_max) : entry.window_bytes;
}

CachedRange* RangeCache::find_next(std::string_view name, storage::Offset offset) {
  const auto next = entries_.upper_bound(std::pair(name, offset));
  return next == entries_.end() || next->first.first != name ? nullptr : &next->second;
}

CachedRange* RangeCache::find(std::string_view name, storage::Offset offset) {
  CachedRange* const next = find_next(name, offset);
  return next != nullptr && next->content.begin <= offset ? next : nullptr;
}

CachedRange& RangeCache::add(std::string name, storage::BatchOffsets offsets, std::size_t bytes,
                             protocol::Instant now) {
  Entries::key_type key(std::move(name), offsets.end);
  const auto added = entries_.emplace(std::piecewise_construct, std::forward_as_tuple(std::move(key)), std::tuple());
  CachedRange& entry = added->second;
  entry.name = added->first.first;
  entry.content = {offsets.base, offsets.end};
  entry.bytes = bytes;
  entry.used_at = now;
  return entry;
}

bool RangeCache::make_room(std::size_t bytes, protocol::Instant now) {
  while (used_bytes_ > 0 && used_bytes_ + bytes > capacity_bytes_) {
    if (!spent_.empty()) {
      erase(spent_.front());
    } else if (!evict_unread(now - kRemoteProtectionTime)) {
      return false;
    }
  }
  return true;
}

bool RangeCache::make_room_ahead(std::size_t bytes, protocol::Instant now) {
  while (used_bytes_ - spent_bytes_ + bytes > capacity_bytes_ - capacity_bytes_ / 4)
    if (!evict_unread(now - kRemoteAheadProtectionTime)) return false;
  return make_room(bytes, now);
}

bool RangeCache::evict_unread(protocol::Instant used_until) {
  if (unread_.empty() || unread_.front().used_at > used_until) return false;
  erase(unread_.front());
  return true;
}

void RangeCache::reserve(CachedRange& entry) {
  if (!std::exchange(entry.is_reserved, true)) used_bytes_ += entry.bytes;
}

void RangeCache::release(CachedRange& entry) {
  if (std::exchange(entry.is_reserved, false)) used_bytes_ -= entry.bytes;
  if (std::exchange(entry.is_spent, false)) spent_bytes_ -= entry.bytes;
}

void RangeCache::fill(CachedRange& entry, RemoteContent content, protocol::Instant now) {
  auto node = entries_.extract(position_of(entry));
  node.key().second = content.end;
  entries_.insert(std::move(node));
  release(entry);
  entry.bytes = content.memory_bytes();
  entry.content = std::move(content);
  entry.state = CachedRange::State::kReady;
  reserve(entry);
  use(entry, false, now);
}

void RangeCache::fail(CachedRange& entry, ObjectErrorCause cause, protocol::Instant now) {
  release(entry);
  entry.state = CachedRange::State::kFailed;
  entry.failure = cause;
  entry.used_at = now;
}

void RangeCache::use(CachedRange& entry, bool is_spent, protocol::Instant now) {
  if (entry.is_spent) spent_bytes_ -= entry.bytes;
  if (is_spent) spent_bytes_ += entry.bytes;
  entry.is_spent = is_spent;
  entry.used_at = now;
  entry.unlink();
  (is_spent ? spent_ : unread_).push_back(entry);
}

RangeCache::Entries::iterator RangeCache::position_of(const CachedRange& entry) {
  auto position = entries_.lower_bound(std::pair(entry.name, entry.content.end));
  while (&position->second != &entry) ++position;
  return position;
}

void RangeCache::erase(CachedRange& entry) {
  release(entry);
  entries_.erase(position_of(entry));
}

void RangeCache::erase_if(const std::function<bool(CachedRange&)>& is_obsolete) {
  for (auto next = entries_.begin(); next != entries_.end();) {
    if (!is_obsolete(next->second)) {
      ++next;
      continue;
    }
    release(next->second);
    next = entries_.erase(next);
  }
}

}  // namespace braid::broker
