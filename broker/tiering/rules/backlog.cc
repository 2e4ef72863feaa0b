#include "broker/tiering/rules/backlog.h"

#include <algorithm>

namespace braid::broker {

void Backlog::measure(std::span<const storage::Span> spans, storage::Offset begin, std::int64_t appended_bytes,
                      std::int64_t now_ms) {
  begin_ = begin;
  counted_bytes_ = appended_bytes;
  doubtful_bytes_ = 0;
  for (const storage::Span& span : spans) {
    if (span.end <= begin) continue;
    const double share = span.begin >= begin ? 1
                                             : static_cast<double>(span.end.value - begin.value) /
                                                   static_cast<double>(span.end.value - span.begin.value);
    const auto estimate = static_cast<std::int64_t>(share * static_cast<double>(span.bytes));
    counted_bytes_ -= estimate;
    if (span.begin < begin || !span.dead_bytes) doubtful_bytes_ += estimate;
    // Otherwise frequent restarts or elections could postpone an upload for ever.
    if (span.timestamp_max >= 0) waiting_since_ms_ = std::min({waiting_since_ms_, span.timestamp_max, now_ms});
  }
}

void Backlog::observe(storage::Offset stable_end, storage::Offset end, std::int64_t appended_bytes,
                      std::int64_t now_ms) {
  if (end <= begin_) correct(appended_bytes);
  waiting_since_ms_ = stable_end <= begin_ ? INT64_MAX : std::min(waiting_since_ms_, now_ms);
}

void Backlog::uploaded(storage::Offset end, std::int64_t bytes, bool is_complete, std::int64_t planned_ms) {
  begin_ = end;
  counted_bytes_ += bytes;
  if (is_complete) waiting_since_ms_ = planned_ms;
}

void Backlog::correct(std::int64_t appended_bytes) {
  counted_bytes_ = appended_bytes;
  doubtful_bytes_ = 0;
}

std::int64_t Backlog::bytes(std::int64_t appended_bytes) const {
  return std::max<std::int64_t>(appended_bytes - counted_bytes_, 0);
}

std::int64_t Backlog::bytes_min(std::int64_t appended_bytes) const {
  return std::max<std::int64_t>(appended_bytes - counted_bytes_ - doubtful_bytes_, 0);
}

std::int64_t Backlog::waited_ms(std::int64_t now_ms) const {
  return waiting_since_ms_ == INT64_MAX ? -1 : std::max<std::int64_t>(now_ms - waiting_since_ms_, 0);
}

}  // namespace braid::broker
