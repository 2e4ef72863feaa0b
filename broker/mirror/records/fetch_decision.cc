#include "broker/mirror/records/fetch_decision.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "storage/consumequeue/consume_queue_format.h"

namespace braid::broker {
namespace {

MirrorError expiry_error(std::int64_t first, std::int64_t end, std::string_view remark) {
  return mirror_error(
      MirrorCause::kRecordsExpired,
      fmt::format("the source deleted offsets {} to {} before they were copied{}", first, end - 1, remark));
}

FetchDecision decide_out_of_range(const CopyState& copy, std::int64_t log_start) {
  const std::int64_t offset = copy.fetch_offset();
  if (log_start < 0 || (log_start <= offset && copy.is_skipping()))
    return {mirror_error(MirrorCause::kSourceUnavailable, fmt::format("offset {} is out of range", offset))};
  if (log_start <= offset)
    return {
        mirror_error(MirrorCause::kSourceTruncated,
                     fmt::format("the source's log no longer reaches offset {}, up to which it was copied", offset))};
  if (copy.stage == CopyStage::kCaughtUp) return {expiry_error(offset, log_start, "")};
  if (copy.stage == CopyStage::kUnknown)
    return {
        expiry_error(offset, log_start, ", and a copy that began before the upgrade of all brokers cannot skip them")};
  if (log_start - copy.end > kMirrorGapOffsetsMax || log_start >= storage::kQueueOffsetEnd - INT32_MAX)
    return {expiry_error(offset, log_start, ", and they are too many to skip")};
  return {.skip_to = log_start};
}

LogExtension refused_extension(const CopyState& copy, MirrorError error) {
  return {.begin = copy.end, .end = copy.end, .error = std::move(error)};
}

LogExtension admit_extension(const CopyState& copy, LogExtension extension, std::int64_t source_end,
                             std::int64_t now_ms) {
  if (!extension.error.empty()) return extension;
  extension.catches_up = copy.stage == CopyStage::kFirstCopy && source_end >= 0 && extension.end >= source_end;
  if (extension.empty()) return extension;
  if (copy.is_skipping()) {
    const std::int64_t gap_end = extension.batches.empty() ? extension.end : extension.batches.front().base_offset();
    const std::int64_t skipped = std::min(gap_end, copy.skip_to) - copy.end;
    extension.aborts_transactions = skipped > 0;
    if (skipped > 0 && std::cmp_less(skipped, copy.open_transactions))
      return refused_extension(
          copy, expiry_error(copy.end, copy.skip_to,
                             fmt::format(", and they leave no offsets to end the {} transactions that were open",
                                         copy.open_transactions)));
  }
  // A log without earlier records has no value that a tombstone would have to delete.
  extension.begins_log = copy.is_empty || copy.is_skipping();
  const std::int64_t behind_ms = now_ms - copy.complete_at_ms;
  if (!extension.begins_log && extension.was_compacted && copy.delete_retention_ms &&
      behind_ms > *copy.delete_retention_ms)
    return refused_extension(
        copy, mirror_error(MirrorCause::kTombstonesExpired,
                           fmt::format("the source compacted records after offset {} while the copy was {} ms behind, "
                                       "which exceeds delete.retention.ms",
                                       copy.end - 1, behind_ms)));
  return extension;
}

}  // namespace

FetchDecision decide_fetch(const CopyState& copy, const client::FetchedPartition& fetched, const SourceBatches& batches,
                           std::int64_t log_start, std::int64_t now_ms) {
  if (fetched.error_code == protocol::ErrorCode::kOffsetOutOfRange) return decide_out_of_range(copy, log_start);
  if (fetched.error_code != protocol::ErrorCode::kNone)
    return {source_error(client::require_no_error("fetch", fetched.error_code).error())};
  if (fetched.diverges_at >= 0)
    return {
        mirror_error(MirrorCause::kSourceTruncated,
                     fmt::format("the source's log was truncated to offset {} or below, after it was copied up to {}",
                                 fetched.diverges_at, copy.end))};
  LogExtension extension = extend_log(copy.end, batches);
  if (extension.empty() && extension.error.empty() && copy.is_skipping() && fetched.high_watermark == copy.skip_to)
    return {.extension = extend_to_source_end(copy, copy.skip_to, now_ms)};
  return {.extension = admit_extension(copy, std::move(extension), fetched.high_watermark, now_ms)};
}

LogExtension extend_to_source_end(const CopyState& copy, std::int64_t source_end, std::int64_t now_ms) {
  return admit_extension(copy, {copy.end, source_end, {}, {{-1, copy.end}}, true}, source_end, now_ms);
}

}  // namespace braid::broker
