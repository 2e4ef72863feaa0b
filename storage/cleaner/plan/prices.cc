#include "storage/cleaner/plan/prices.h"

#include <algorithm>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/planner_rules.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/env/io_admission.h"
#include "storage/relocation/slice_spans.h"
#include "storage/segment/segment.h"

namespace braid::storage {
namespace {

/// A hole takes the write of its placeholder and a change of the file's extents.
constexpr std::int64_t kOperationsPerHole = 2;
/// Dead runs that are short on average may still lie together. Finding out may cost this share of the move.
constexpr std::int64_t kMoveOperationsPerDoubtfulOperation = 4;

}  // namespace

std::int64_t MoveCost::overhead_bytes() const {
  // The two indexes of a segment take no block until they get their first entries.
  const std::int64_t indexed = std::min(new_partitions, bytes / kIndexIntervalBytes);
  return (partitions + 3 * new_partitions + 4 * indexed) * (kBlockBytes / 2);
}

bool MoveCost::fits(std::int64_t room_bytes, const DiskPressure& disk) const {
  constexpr std::uint64_t kInodesPerNewPartition = 4;
  constexpr std::uint64_t kSparedInodesMax = 50'000;
  const std::uint64_t inodes = kInodesPerNewPartition * static_cast<std::uint64_t>(new_partitions);
  const bool has_inodes = disk.total_inodes == 0 || inodes == 0 ||
                          inodes + std::min(disk.total_inodes / 20, kSparedInodesMax) <= disk.available_inodes;
  return has_inodes && space_bytes() <= room_bytes;
}

MoveCost cost_of(const Survey& survey, const Boundaries& wanted, const Boundaries& planned, std::int64_t bytes_max) {
  MoveCost cost;
  for (const auto& [index, boundary] : wanted) {
    const SurveyedPartition& partition = survey[index];
    const auto earlier = planned.find(index);
    const Offset from = earlier != planned.end() ? earlier->second : partition.entry.boundary;
    if (boundary <= from) continue;
    if (earlier == planned.end()) cost = cost + MoveCost{0, 1, partition.entry.segments.empty() ? 1 : 0};
    for (const Span& span : spans_between(partition, from, boundary)) {
      if (cost.bytes > bytes_max) break;
      cost.bytes += part_of(span, from, boundary).bytes;
    }
  }
  return cost;
}

// Nothing says where the dead entries lie until their headers have been read, so each live one may end a run.
bool are_holes_cheaper(const FileUse& use, const MoveCost& moves) {
  const std::int64_t file_reads = use.file.disk_bytes() / kIoOperationBytes;
  const std::int64_t runs = use.framing_bytes / framing_bytes_of(1) + 1;
  const std::int64_t holes = std::min(runs, use.unpunched_bytes() / (2 * kBlockBytes));
  const std::int64_t punching = file_reads + kOperationsPerHole * holes + kOperationsPerKeptFile;

  const std::int64_t sweeps = moves.partitions / std::int64_t{kSweptPartitionsMax} + 1;
  const std::int64_t move_reads = std::max(std::min(runs, sweeps * file_reads), moves.bytes / kIoOperationBytes);
  const std::int64_t moving = move_reads + moves.bytes / kIoOperationBytes + moves.partition_operations();
  return punching * (holes < runs ? kMoveOperationsPerDoubtfulOperation : 1) < moving;
}

}  // namespace braid::storage
