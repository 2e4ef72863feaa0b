#include "storage/cleaner/relocation.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"

namespace braid::storage {
namespace {

/// A pass takes fewer partitions rather than less than this of each, so that segments are not fragmented.
constexpr std::int64_t kPassBytesPerPartitionMin = std::int64_t{128} << 10;

}  // namespace

void RelocationJob::schedule(const Survey& survey, const RelocationPlan& plan) {
  cancel();
  std::int64_t planned_bytes = 0;
  for (const auto& [index, boundary] : plan.boundaries) planned_bytes += survey[index].unmoved_bytes(boundary);
  const std::int64_t passes = 1 + planned_bytes / access_.range_bytes();
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    if (const auto planned = plan.boundaries.find(index); planned != plan.boundaries.end()) {
      const std::int64_t bytes = partition.unmoved_bytes(planned->second);
      planned_.put(partition);
      targets_[partition.id] = {planned->second,
                                1 + bytes / std::clamp<std::int64_t>(bytes / kPassBytesPerPartitionMin, 1, passes)};
    } else if (partition.policy.relocate_after_ms >= 0 && partition.is_in_shared_files()) {
      by_age_.put(partition);
    }
  }
}

Result<void> RelocationJob::step(std::int64_t now_ms, std::optional<PartitionId> excluded) {
  const bool is_planned = has_planned_work();
  if (is_planned && pass_.empty()) TRY_DO(begin_pass(excluded));
  while (!scans_.empty()) {
    TRY_DO(access_.advance_scans(scans_, "relocation"));
    if (access_.step_is_over()) return protocol::ok();
  }
  RelocationRun run(access_, now_ms);
  TRY_DO(is_planned ? copy_pass(run, excluded) : copy_by_age(run, excluded));
  const Result<void> committed = run.commit();
  if (committed.has_error()) cancel();
  return committed;
}

Result<void> RelocationJob::begin_pass(std::optional<PartitionId> excluded) {
  std::vector<PartitionMove*> moves;
  for (std::int64_t bytes = 0;
       !planned_.empty() && bytes < access_.range_bytes() && moves.size() < kRelocatedPerCommit;) {
    SurveyedPartition partition = planned_.take();
    if (partition.id == excluded) continue;
    const Target& target = targets_.at(partition.id);
    bytes += target.pass_bytes;
    moves.push_back(&pass_.emplace_back(PartitionMove{std::move(partition), target.boundary}));
  }
  TRY_DO(access_.visit_each(moves.size(), [&](std::size_t index) {
    PartitionMove& move = *moves[index];
    move.is_readable = access_.is_current(move.partition);
    if (move.is_readable) access_.refresh(move.partition);
  }));
  for (PartitionMove& move : pass_)
    if (move.is_readable) begin_reading(move, targets_.at(move.partition.id).pass_bytes);
  return protocol::ok();
}

void RelocationJob::begin_reading(PartitionMove& move, std::int64_t bytes) {
  // The size is an estimate. The margin saves a further pass for a few batches.
  const auto bytes_max = std::max(static_cast<std::size_t>(bytes + bytes / 8), kCleanerReadBytesMin);
  const auto reads = 1 + static_cast<std::size_t>(access_.range_bytes() - 1) / kJointReadBytesMax;
  move.read_end = move.partition.entry.boundary;
  move.batches.reserve(bytes_max);
  const auto keep = [&move, bytes_max](const protocol::RecordBatch& batch) {
    if (batch.next_offset() > move.boundary.value) {
      move.boundary = move.read_end;  // a follower's high watermark can lie inside a gap batch
      return ScanStep::kStop;
    }
    if (!move.batches.empty() && move.batches.size() + batch.bytes().size() > bytes_max) return ScanStep::kStop;
    move.batches.insert(move.batches.end(), batch.bytes().begin(), batch.bytes().end());
    move.read_end = Offset{batch.next_offset()};
    return ScanStep::kContinue;
  };
  const auto give_up = [this, &move](const boost::system::error_code& error) {
    move.is_readable = false;
    if (error == make_error_code(StorageErrc::corrupt)) failed_.push_back(move.partition.id);
  };
  const std::size_t read_bytes = std::min(bytes_max / reads + kCleanerReadBytesMin, kCleanerReadBytesMax);
  scans_.push_back({&move.partition, move.read_end, move.boundary, keep, read_bytes, give_up});
}

Result<Work> RelocationJob::copy(RelocationRun& run, PartitionMove& move) {
  const Result<Work> work = run.copy(move);
  if (work.has_value()) return work;
  move.is_readable = false;
  if (is_disk_full(work)) cancel();
  failed_.push_back(move.partition.id);
  TRY_DO(access_.contain(work.error(), "relocation", move.partition));
  return Work::kDone;
}

Result<void> RelocationJob::copy_pass(RelocationRun& run, std::optional<PartitionId> excluded) {
  while (!pass_.empty()) {
    PartitionMove move = std::move(pass_.front());
    pass_.pop_front();
    if (move.partition.id == excluded) continue;
    TRY(const Work work, copy(run, move));
    if (work == Work::kRemains && move.partition.entry.boundary < move.read_end) {
      pass_.push_back(std::move(move));
    } else if (work == Work::kRemains) {
      by_age_.put(move.partition);
    } else if (move.is_readable && move.read_end < move.boundary) {
      planned_.put(move.partition);
    }
    if (work == Work::kRemains || access_.step_is_over()) break;
  }
  return protocol::ok();
}

Result<void> RelocationJob::copy_by_age(RelocationRun& run, std::optional<PartitionId> excluded) {
  for (std::size_t count = 0; count < kRelocatedPerCommit && !by_age_.empty(); ++count) {
    PartitionMove move{by_age_.take()};
    if (move.partition.id == excluded) continue;
    TRY(const Work work, copy(run, move));
    if (work == Work::kRemains) by_age_.put(move.partition);
    if (work == Work::kRemains || access_.step_is_over()) break;
  }
  return protocol::ok();
}

void RelocationJob::cancel() {
  planned_.clear();
  targets_.clear();
  scans_.clear();
  pass_.clear();
  by_age_.clear();
}

Result<void> rewrite_catalog(StoreAccess& access) {
  RelocatingStore& store = access.store();
  std::optional<PartitionId> catalog;
  std::vector<PartitionId> partitions;
  Cut cut;
  const auto begin = [&] {
    catalog = store.catalog().partition();
    if (!catalog) return;
    cut.offset = store.view(*catalog).end;
    partitions = store.partitions();
  };
  TRY_DO(access.host().on_lane(begin));
  if (!catalog) return protocol::ok();
  TRY_DO(access.change_each(partitions.size(),
                            [&](std::size_t index) { return store.catalog().rewrite(partitions[index]); }));
  TRY_DO(access.sync());
  return access.change_each(1, [&](std::size_t) { return store.expire(*catalog, cut); });
}

}  // namespace braid::storage
