#include "storage/cleaner/retention/expiry.h"

#include <algorithm>

#include "protocol/base/check.h"
#include "storage/cleaner/limits.h"

namespace braid::storage {
namespace {

/// Retention waits for an open transaction only while that holds back little. Kafka does not wait at all.
Offset deletable_end(const SurveyedPartition& partition) {
  std::int64_t held_bytes = 0;
  for (const Span& span : partition.spans)
    if (span.begin >= partition.stable_end && span.dead_bytes) held_bytes += span.bytes;
  return std::min(partition.retained_from,
                  held_bytes > kHeldByTransactionBytesMax ? partition.high_watermark : partition.stable_end);
}

}  // namespace

Expiry::Expiry(const SurveyedPartition& partition, std::int64_t now_ms, RetentionStep step, Offset earlier_end,
               std::int64_t earlier_ms)
    : partition_(partition),
      now_ms_(now_ms),
      earlier_end_(earlier_end),
      earlier_ms_(earlier_ms),
      end_(deletable_end(partition)),
      step_(step),
      left_bytes_(partition.live_bytes()),
      cut_{.offset = partition.entry.start} {
  for (const Span& span : partition.spans)
    if (!span.dead_bytes) unmeasured_end_ = span.end;
}

const Span* Expiry::take_spans() {
  const std::int64_t limit = partition_.policy.retention.bytes;
  while (current_ < partition_.spans.size() && offered_ != current_) {
    const Span& span = partition_.spans[current_];
    // A size that is only an upper bound must not delete anything that precedes it.
    const bool is_excess = limit >= 0 && span.end >= unmeasured_end_ && left_bytes_ - span.bytes - step_.bytes >= limit;
    if (take(span, partition_.whole_age_from_ms(span, partition_.policy.retention.ms, now_ms_), is_excess)) continue;
    offered_ = current_;
    return span.begin < end_ && (partition_.policy.retention.ms >= 0 || excess_bytes() > 0) ? &span : nullptr;
  }
  return nullptr;
}

bool Expiry::is_due(const Span& batch) const {
  return batch.end <= end_ &&
         (batch.bytes <= excess_bytes() ||
          is_expired(partition_.age_from_ms(batch.end, batch.timestamp_max, now_ms_), now_ms_ - step_.ms));
}

std::int64_t Expiry::late_ms(const Span& batch) const {
  if (batch.bytes <= excess_bytes()) return INT64_MAX;
  return now_ms_ - partition_.due_ms(partition_.age_from_ms(batch.end, batch.timestamp_max, now_ms_),
                                     partition_.policy.retention.ms);
}

bool Expiry::take_batch(const Span& batch) {
  return offered_ == current_ &&
         take(batch, partition_.age_from_ms(batch.end, batch.timestamp_max, now_ms_), batch.bytes <= excess_bytes());
}

// An index takes a batch without a timestamp for an old one, so the part must end with a batch that has one.
void Expiry::take_older(const Span& part) {
  if (offered_ == current_ && part.end > cut_.offset && part.timestamp_max >= 0)
    take(part, partition_.age_from_ms(part, now_ms_), false);
}

void Expiry::take_excess(const Span& part) {
  if (offered_ == current_ && part.end > cut_.offset) take(part, INT64_MAX, part.bytes <= excess_bytes());
}

std::optional<std::int64_t> Expiry::timestamp_min() const {
  const std::int64_t retention_ms = partition_.policy.retention.ms;
  const std::int64_t cutoff_ms = retention_ms >= 0 ? partition_.cutoff_ms(retention_ms, now_ms_) : 0;
  return cutoff_ms > 0 ? std::optional(cutoff_ms) : std::nullopt;
}

std::int64_t Expiry::excess_bytes() const {
  const std::int64_t limit = partition_.policy.retention.bytes;
  if (limit < 0 || current_ == partition_.spans.size() || partition_.spans[current_].end <= unmeasured_end_) return 0;
  return std::max<std::int64_t>(left_bytes_ - taken_bytes_ - step_.bytes, limit) - limit;
}

bool Expiry::is_expired(std::int64_t age_from_ms, std::int64_t at_ms) const {
  return partition_.policy.retention.ms >= 0 && partition_.due_ms(age_from_ms, partition_.policy.retention.ms) < at_ms;
}

bool Expiry::take(const Span& records, std::int64_t age_from_ms, bool is_excess) {
  const bool is_old = is_expired(age_from_ms, now_ms_ - step_.ms);
  const Span& span = partition_.spans[current_];
  if (records.end > std::min(end_, span.end) || !(is_old || is_excess)) return false;
  protocol::check(records.end > cut_.offset, "records are offered in offset order");
  step_ = {};
  (is_old ? reasons_.time : reasons_.size) = true;
  if (records.end > earlier_end_ && is_expired(age_from_ms, earlier_ms_)) reasons_.expired_on_arrival = true;

  const bool ends_span = records.end == span.end;
  taken_bytes_ = ends_span ? span.bytes : std::min(taken_bytes_ + records.bytes, span.bytes);
  cut_ = {.offset = records.end};
  if (ends_span || span.dead_bytes) cut_.dead_bytes = span.dead_bytes.value_or(0) + taken_bytes_;
  if (!ends_span) return true;
  left_bytes_ -= span.bytes;
  taken_bytes_ = 0;
  ++current_;
  return true;
}

}  // namespace braid::storage
