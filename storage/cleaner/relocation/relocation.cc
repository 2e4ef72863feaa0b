#include "storage/cleaner/relocation/relocation.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"

namespace braid::storage {

void RelocationJob::schedule(const Survey& survey, const Plan& plan) {
  cancel();
  bytes_left_ = plan.moved_bytes_max;
  moves_part_of_file_ = plan.moved_bytes_max < INT64_MAX;
  needs_reserve_ = plan.needs_reserve;
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    if (const auto planned = plan.boundaries.find(index); planned != plan.boundaries.end()) {
      planned_.put(partition);
      targets_[partition.id] = {planned->second, 1 + partition.unmoved_bytes(planned->second)};
    } else if (partition.policy.relocate_after_ms >= 0 && partition.is_in_shared_files()) {
      by_age_.put(partition);
    }
  }
}

Result<void> RelocationJob::step(std::int64_t now_ms) {
  // The store restores its reserve as soon as there is room, even if the running moves count on that space.
  if (needs_reserve_ && access_.disk_pressure().available_bytes < access_.range_bytes() + kRelocationSlackBytes)
    TRY_DO(access_.contain(access_.store().layout().release_reserve(), activity()));
  const bool is_planned = has_planned_work();
  if (is_planned && sweep_.empty()) TRY_DO(begin_sweep());
  while (!scans_.empty() && held_bytes() < held_bytes_max_) {
    TRY_DO(read_further());
    if (access_.step_is_over()) return protocol::ok();
  }
  RelocationRun run(access_, now_ms);
  TRY_DO(is_planned ? copy_fullest(run) : copy_by_age(run));
  const Result<void> committed = run.commit();
  if (std::exchange(found_disk_full_, false) || committed.has_error()) cancel();
  return committed;
}

Result<void> RelocationJob::begin_sweep() {
  std::vector<PartitionMove*> moves;
  sweep_bytes_ = 0;
  // Holes can follow a part of a file only if all of its partitions have moved up to the same position.
  const std::int64_t memory_bytes = access_.memory_bytes() + access_.memory_bytes() / 2;
  std::int64_t needed_bytes = 0;
  while (!planned_.empty() &&
         (moves_part_of_file_ || (moves.size() < kSweptPartitionsMax && needed_bytes < memory_bytes))) {
    SurveyedPartition partition = planned_.take();
    if (partition.id == compaction_.moved_partition()) continue;
    const Target& target = targets_.at(partition.id);
    sweep_bytes_ += target.bytes;
    needed_bytes += std::min(target.bytes, kHeldBytesPerPartition / 2);
    moves.push_back(&sweep_.emplace_back(PartitionMove{std::move(partition), target.boundary, target.bytes}));
  }
  held_bytes_max_ = std::clamp(std::ssize(moves) * kHeldBytesPerPartition, access_.range_bytes(), memory_bytes);
  TRY_DO(access_.visit_each(moves.size(), [&](std::size_t index) {
    PartitionMove& move = *moves[index];
    move.is_readable = access_.is_current(move.partition);
    if (move.is_readable) access_.refresh(move.partition);
  }));
  for (PartitionMove& move : sweep_)
    if (move.is_readable) begin_reading(move);
  return protocol::ok();
}

void RelocationJob::begin_reading(PartitionMove& move) {
  move.read_end = move.partition.entry.boundary;
  const auto keep = [this, &move](const protocol::RecordBatch& batch) {
    if (!move.is_readable) return ScanStep::kStop;
    if (batch.next_offset() > move.boundary.value) {
      move.boundary = move.read_end;  // a follower's high watermark can lie inside a gap batch
      return ScanStep::kStop;
    }
    move.hold(batch);
    bytes_left_ -= std::ssize(batch.bytes());
    return ScanStep::kContinue;
  };
  const auto give_up = [this, &move](const boost::system::error_code& error) {
    move.is_readable = false;
    if (error == make_error_code(StorageErrc::corrupt)) failed_.push_back(move.partition.id);
  };
  scans_.push_back({&move.partition, move.read_end, move.boundary, keep, 0, give_up});
}

std::int64_t RelocationJob::held_bytes() const {
  std::int64_t bytes = 0;
  for (const PartitionMove& move : sweep_) bytes += move.held_bytes;
  return bytes;
}

// In shared files, each partition asks for more than it is likely to get, and the store ends all reads at one position.
Result<void> RelocationJob::read_further() {
  const auto window_bytes = static_cast<std::size_t>(std::min(1 + held_bytes_max_ / 4, bytes_left_));
  const bool is_shared = access_.store().layout().tail_bytes() > 0;
  for (StoreAccess::JointScan& scan : scans_) {
    const double share = static_cast<double>(targets_.at(scan.partition->id).bytes) / static_cast<double>(sweep_bytes_);
    const auto likely_bytes = static_cast<std::size_t>(share * static_cast<double>(window_bytes));
    const std::size_t ample_bytes = 2 * (std::max(likely_bytes, scan.found_bytes) + kCleanerReadBytesMin);
    scan.read_bytes = std::min(is_shared ? ample_bytes : likely_bytes + kCleanerReadBytesMin, window_bytes);
  }
  TRY_DO(access_.advance_scans(scans_, "relocation", is_shared ? window_bytes : 0));
  if (bytes_left_ < std::int64_t{kCleanerReadBytesMin}) scans_.clear();
  return protocol::ok();
}

Result<Work> RelocationJob::copy(RelocationRun& run, PartitionMove& move) {
  const Result<Work> work = run.copy(move);
  if (work.has_value()) return work;
  move.is_readable = false;
  found_disk_full_ = is_disk_full(work);
  failed_.push_back(move.partition.id);
  TRY_DO(access_.contain(work.error(), "relocation", move.partition));
  return Work::kDone;
}

Result<void> RelocationJob::copy_fullest(RelocationRun& run) {
  sweep_.sort([](const PartitionMove& left, const PartitionMove& right) { return left.held_bytes > right.held_bytes; });
  std::int64_t left_bytes = held_bytes();
  for (auto move = sweep_.begin(); !run.is_full() && move != sweep_.end();) {
    if (!scans_.empty() && left_bytes < held_bytes_max_) break;
    left_bytes -= move->held_bytes;
    Work work = Work::kDone;
    if (move->partition.id == compaction_.moved_partition()) {
      move->is_readable = false;
    } else {
      TRY(work, copy(run, *move));
    }
    if (work == Work::kRemains && !move->batches.empty()) break;
    if (work == Work::kRemains) by_age_.put(move->partition);
    move->release();
    move = scans_.empty() ? sweep_.erase(move) : std::next(move);
    if (found_disk_full_ || access_.step_is_over()) break;
  }
  return protocol::ok();
}

Result<void> RelocationJob::copy_by_age(RelocationRun& run) {
  while (!run.is_full() && !by_age_.empty()) {
    PartitionMove move{by_age_.take()};
    if (move.partition.id == compaction_.moved_partition()) continue;
    TRY(const Work work, copy(run, move));
    if (work == Work::kRemains) by_age_.put(move.partition);
    if (work == Work::kRemains || found_disk_full_ || access_.step_is_over()) break;
  }
  return protocol::ok();
}

void RelocationJob::cancel() {
  planned_.clear();
  targets_.clear();
  scans_.clear();
  sweep_.clear();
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
