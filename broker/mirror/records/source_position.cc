#include "broker/mirror/records/source_position.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker {

LogExtension extend_log(std::int64_t end, const SourceBatches& fetched) {
  LogExtension extension{.begin = end, .end = end};
  MirrorError error = fetched.error;
  for (const protocol::RecordBatch& batch : fetched.batches) {
    const std::int64_t base = batch.base_offset();
    if (batch.next_offset() <= extension.end) continue;
    // The replicas of a Braid cover removed offsets with gap batches whose bounds differ.
    const bool is_gap = batch.record_count() == 0 && !batch.has_producer_id();
    if (base < extension.end && !is_gap) {
      error = mirror_error(
          MirrorCause::kSourceTruncated,
          fmt::format("the source's batch at offset {} overlaps the copy, which ends at {}", base, extension.end));
      break;
    }
    if (base - extension.end > kMirrorGapOffsetsMax) {
      error =
          mirror_error(MirrorCause::kInvalidBatch, fmt::format("offset {} is followed by {}", extension.end - 1, base));
      break;
    }
    const std::int32_t epoch = std::max(batch.partition_leader_epoch(), -1);
    if (extension.epochs.empty() || extension.epochs.back().epoch != epoch) {
      // The local log can end after a gap batch, and the source may know such an offset under either epoch.
      if (base > extension.end && !extension.epochs.empty()) extension.epochs.push_back({-1, extension.end});
      extension.epochs.push_back({epoch, std::max(base, extension.end)});
    }
    extension.was_compacted = extension.was_compacted || base > extension.end || is_sparse(batch);
    if (base >= extension.end) extension.batches.push_back(batch);
    extension.end = batch.next_offset();
  }
  if (extension.empty()) extension.error = std::move(error);
  return extension;
}

std::int32_t source_epoch_before(std::span<const SourceEpoch> history, std::int64_t end) {
  const auto next = std::ranges::lower_bound(history, end, {}, &SourceEpoch::start);
  return next == history.begin() ? -1 : std::prev(next)->epoch;
}

std::vector<SourceEpoch> extended_history(std::span<const SourceEpoch> history, const LogExtension& extension) {
  std::vector<SourceEpoch> extended(history.begin(),
                                    std::ranges::lower_bound(history, extension.begin, {}, &SourceEpoch::start));
  for (const SourceEpoch& next : extension.epochs) {
    if (!extended.empty() && extended.back().epoch == next.epoch) continue;
    if (&next == &extension.epochs.front() && next.start > extension.begin && !extended.empty())
      extended.push_back({-1, extension.begin});
    extended.push_back(next);
  }
  if (extended.size() > kMirrorEpochsKept) extended.erase(extended.begin(), extended.end() - kMirrorEpochsKept);
  return extended;
}

}  // namespace braid::broker
