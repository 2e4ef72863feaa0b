#include "storage/consumequeue/compact_file.h"

#include <algorithm>
#include <span>

namespace braid::storage {

CompactFile::CompactFile(File& file, const CompactFileId& id, std::uint64_t size_bytes)
    : file_(file),
      id_(id),
      count_(static_cast<std::int64_t>(std::min<std::uint64_t>(size_bytes / kCompactEntryBytes, kCompactFileOffsets))) {
}

Result<std::optional<CompactEntry>> CompactFile::load(std::int64_t index) {
  if (index < 0 || index >= count_) return std::optional<CompactEntry>();
  if (index < window_begin_ || index >= window_end_) TRY_DO(move_window(index));
  return in_window(index);
}

Result<std::int64_t> CompactFile::count_below(Offset limit, Offset end_hint) {
  constexpr std::int64_t kEntriesBeforeGuess = kCompactWindowEntries / 8;  // readers go on behind the guess
  std::int64_t low = 0;
  std::int64_t high = count_;
  Offset low_offset = id_.begin;
  Offset high_offset = std::min(end_hint, id_.end());
  for (int probe = 0; low < high; ++probe) {
    const std::int64_t offsets = std::max<std::int64_t>(1, high_offset.value - low_offset.value);
    const std::int64_t below = std::clamp<std::int64_t>(limit.value - low_offset.value, 0, offsets);
    const std::int64_t guess =
        low + (probe < kCompactInterpolationsMax ? (high - low) * below / offsets : (high - low) / 2);
    const std::int64_t begin = std::max(low, std::min(guess - kEntriesBeforeGuess, high - kCompactWindowEntries));
    TRY_DO(move_window(begin));
    const std::int64_t end = std::min(high, window_end_);
    const std::int64_t found = bisect_window(begin, end, limit);
    if (found == begin && begin > low) {
      high = begin;
      if (const auto entry = in_window(begin)) high_offset = entry->first;
    } else if (found == end && end < high) {
      low = end;
      if (const auto entry = in_window(end - 1)) low_offset = entry->end;
    } else {
      return found;
    }
  }
  return low;
}

Result<void> CompactFile::move_window(std::int64_t index) {
  const std::int64_t count = std::min(kCompactWindowEntries, count_ - index);
  window_end_ = window_begin_;
  TRY(window_bytes_, file_.read(static_cast<std::uint64_t>(index) * kCompactEntryBytes,
                                std::span(window_).first(static_cast<std::size_t>(count) * kCompactEntryBytes)));
  window_begin_ = index;
  window_end_ = index + count;
  return protocol::ok();
}

std::optional<CompactEntry> CompactFile::in_window(std::int64_t index) const {
  const std::size_t at = static_cast<std::size_t>(index - window_begin_) * kCompactEntryBytes;
  if (at + kCompactEntryBytes > window_bytes_) return std::nullopt;
  return decode_compact(std::span(window_).subspan(at).first<kCompactEntryBytes>(), id_, index);
}

std::int64_t CompactFile::bisect_window(std::int64_t low, std::int64_t high, Offset limit) const {
  while (low < high) {
    const std::int64_t middle = low + (high - low) / 2;
    if (const auto entry = in_window(middle); entry && entry->first < limit) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

}  // namespace braid::storage
