#include "broker/partition/read/visibility.h"

#include <algorithm>
#include <utility>

#include "broker/partition/read/remote_reader.h"

namespace braid::broker {
namespace {

std::optional<std::vector<storage::AbortedTransaction>> list_local_aborted(const Partition& partition,
                                                                           LogVersion version, storage::Offset begin,
                                                                           storage::Offset end) {
  const storage::PartitionView view = partition.view();
  const bool was_compacted = std::max(begin, version.compacted_end) < std::min(end, view.compacted_end);
  if (begin < view.start || was_compacted || partition.leader_epoch() != version.epoch) return std::nullopt;
  // If a listed transaction has lost its marker to compaction, consumers skip its producer's committed records.
  return partition.producers().find_aborted(std::max(begin, view.compacted_end), end);
}

/// Several objects and the local log may list one transaction. A consumer that is told twice skips the next one too.
void remove_repeated_aborts(std::vector<storage::AbortedTransaction>& aborted) {
  std::ranges::sort(aborted, {}, [](const auto& each) { return std::pair(each.marker, each.first); });
  aborted.erase(std::ranges::unique(aborted, {}, &storage::AbortedTransaction::marker).begin(), aborted.end());
  std::ranges::sort(aborted, {}, &storage::AbortedTransaction::first);
}

}  // namespace

storage::Offset visible_end(const Partition& partition, Isolation isolation) {
  const storage::Offset high_watermark = partition.high_watermark();
  const storage::Offset end = isolation == Isolation::kReadCommitted ? partition.last_stable_offset() : high_watermark;
  if (end == high_watermark) return end;
  return std::clamp(std::max(partition.view().start, partition.log_start()), end, high_watermark);
}

void RemoteAborts::add(const RemoteBatches& step) {
  end = step.next;
  aborted.insert(aborted.end(), step.aborted.begin(), step.aborted.end());
}

std::optional<std::vector<storage::AbortedTransaction>> list_aborted(const Partition& partition, LogVersion version,
                                                                     storage::Offset begin, storage::Offset end,
                                                                     const RemoteAborts& remote) {
  if (begin >= remote.end) return list_local_aborted(partition, version, begin, end);
  std::optional<std::vector<storage::AbortedTransaction>> aborted(std::in_place);
  if (end > remote.end) aborted = list_local_aborted(partition, version, remote.end, end);
  if (!aborted) return std::nullopt;
  for (const storage::AbortedTransaction& each : remote.aborted)
    if (each.first < end && each.marker >= begin) aborted->push_back(each);
  remove_repeated_aborts(*aborted);
  return aborted;
}

}  // namespace braid::broker
