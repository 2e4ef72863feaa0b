#include "storage/commitlog/read/read_ahead.h"

#include <algorithm>

#include "storage/limits.h"

namespace braid::storage {

Stretch ReadAhead::next(Stretch span, std::int64_t bytes) {
  // Entries that lie close together are read ahead by the kernel, which sees them follow each other.
  is_shared_ = false;
  if (Demand{span, bytes}.density() == Density::kContiguous) return {};
  Round& round = round_of(span);
  round.read_bytes += bytes;
  is_shared_ = round.follows || round.reads_all();
  if (!is_shared_) return {};
  const std::int64_t ahead_bytes = std::min(2 * span.bytes(), kReadAheadBytesMax);
  const LogPosition begin = std::max(round.asked, span.begin);
  const LogPosition end{std::min(begin.value + kReadAheadFactor * bytes, span.begin.value + ahead_bytes)};
  if (begin >= end) return {};
  round.asked = end;
  return {begin, end};
}

ReadAhead::Round& ReadAhead::round_of(Stretch span) {
  const LogPosition middle{span.begin.value + span.bytes() / 2};
  const auto is_here = [&](const Round& round) { return round.span.begin <= middle && middle < round.span.end; };
  Round* const here = std::ranges::find_if(rounds_, is_here);
  if (here != rounds_.end()) {
    here->last_use = ++uses_;
    return *here;
  }
  Round made;
  made.span = span;
  made.last_use = ++uses_;
  // It begins where another one ends, give or take what the partitions differ by.
  for (const Round& round : rounds_) {
    const std::int64_t gap = span.begin.value - round.span.end.value;
    if (!round.reads_all() || std::abs(gap) > round.span.bytes() / 2) continue;
    made.follows = true;
    made.asked = round.asked;
  }
  return *std::ranges::min_element(rounds_, {}, &Round::last_use) = made;
}

}  // namespace braid::storage
