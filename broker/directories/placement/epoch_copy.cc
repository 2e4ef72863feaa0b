#include "broker/directories/placement/epoch_copy.h"

#include <algorithm>

namespace braid::broker {

protocol::Result<storage::LogPosition> copy_gap_and_epochs(storage::LogStore& log, storage::PartitionId copy,
                                                           std::span<const storage::EpochStart> epochs,
                                                           storage::Offset end, const storage::Batch& next,
                                                           storage::Purpose purpose) {
  // This runs for each batch, so it must not visit all epochs of an old partition.
  auto first = epochs.begin();
  if (const auto known = log.view(copy).epochs; !known.empty())
    first = std::ranges::upper_bound(epochs, known.back().epoch, {}, &storage::EpochStart::epoch);
  storage::LogPosition position{0};
  for (const storage::EpochStart& epoch : std::span(first, epochs.end())) {
    if (epoch.start > end) break;
    // A gap belongs to the epoch before it. The first epoch has none before it, and so includes its gap: a trim of the
    // original moves that epoch's start at once, but the log start only after an fsync.
    if (const storage::PartitionView copied = log.view(copy); !copied.epochs.empty() && epoch.start > copied.end)
      TRY_DO(log.skip_to(copy, epoch.start, next, purpose));
    TRY(position, log.start_epoch(copy, epoch.epoch));
  }
  TRY(const storage::LogPosition gap_end, log.skip_to(copy, end, next, purpose));
  return std::max(position, gap_end);
}

}  // namespace braid::broker
