#include "storage/env/verified_ranges.h"

#include <algorithm>
#include <iterator>

#include "storage/env/mapping_limits.h"

namespace braid::storage {

std::int64_t VerifiedRanges::end_of(std::uint64_t key, std::int64_t from) const {
  const std::lock_guard lock(mutex_);
  const auto next = ends_.upper_bound({key, from});
  if (next == ends_.begin() || std::prev(next)->first.first != key) return from;
  return std::max(from, std::prev(next)->second);
}

void VerifiedRanges::add(std::uint64_t key, std::int64_t begin, std::int64_t end) {
  const std::lock_guard lock(mutex_);
  auto next = ends_.upper_bound({key, begin});
  while (next != ends_.end() && next->first.first == key && next->first.second <= end) {
    end = std::max(end, next->second);
    next = ends_.erase(next);
  }
  if (next != ends_.begin() && std::prev(next)->first.first == key && std::prev(next)->second >= begin) {
    std::prev(next)->second = std::max(std::prev(next)->second, end);
  } else if (ends_.size() < kVerifiedRangesMax) {
    ends_.emplace_hint(next, std::pair(key, begin), end);
  }
}

void VerifiedRanges::clear() {
  const std::lock_guard lock(mutex_);
  ends_.clear();
}

}  // namespace braid::storage
