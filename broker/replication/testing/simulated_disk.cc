#include "broker/replication/testing/simulated_disk.h"

#include <algorithm>
#include <utility>

#include "protocol/base/check.h"

namespace braid::broker {
namespace {

void apply_to(SimulatedDisk::Version& version, const LogOperation& operation) {
  version.logs[operation.partition].apply(operation);
  version.position.value += kSimulatedEntryBytes;
}

}  // namespace

void SimulatedLog::apply(const LogOperation& operation) {
  const storage::Offset offset = operation.at.start;
  switch (operation.kind) {
    case LogOperation::Kind::kAppend:
      protocol::check(offset >= end && operation.at.epoch == epochs.last(), "an append continues the log");
      has_gap = has_gap || offset > end;
      batches.push_back(operation.batch);
      end = operation.batch.end;
      break;
    case LogOperation::Kind::kAdvance:
      protocol::check(offset >= end, "an advance continues the log");
      has_gap = has_gap || offset > end;
      end = offset;
      epochs.begin(operation.at.epoch, end);
      break;
    case LogOperation::Kind::kTruncate:
      protocol::check(offset >= start && offset <= end, "a truncation is inside the log");
      for (end = offset; !batches.empty() && batches.back().end > offset; batches.pop_back())
        end = std::clamp(batches.back().base, start, end);
      compacted_end = std::min(compacted_end, end);
      epochs.truncate(end);
      epochs.begin(operation.at.epoch, end);
      break;
    case LogOperation::Kind::kReset:
      *this = {offset, offset, {}, {}, true};
      epochs.begin(operation.at.epoch, end);
      break;
    case LogOperation::Kind::kTrim:
      protocol::check(offset >= start && offset <= end, "a new log start is inside the log");
      start = offset;
      epochs.trim(start);
      std::erase_if(batches, [&](const SimulatedBatch& batch) { return batch.end <= start; });
      break;
    case LogOperation::Kind::kCompact: {
      CompactionOutcome outcome = compact(batches, compacted_end, operation.pass);
      batches = std::move(outcome.kept);
      compacted_end = outcome.compacted_end;
      break;
    }
    case LogOperation::Kind::kInstallProducers:
      lacks_producers = has_gap = false;
      break;
    case LogOperation::Kind::kRemove:
      *this = {};
      break;
  }
}

bool SimulatedLog::has_record_before(storage::Offset offset, storage::LeaderEpoch epoch) const {
  return offset > start && offset <= end && view().epoch_at(storage::Offset{offset.value - 1}) == epoch;
}

std::span<const SimulatedBatch> SimulatedLog::from(storage::Offset offset) const {
  return {std::ranges::upper_bound(batches, offset, {}, &SimulatedBatch::end), batches.end()};
}

storage::LogPosition SimulatedDisk::submit(const LogOperation& operation) {
  apply_to(current_, unsynced_.emplace_back(operation));
  return current_.position;
}

LogOperation SimulatedDisk::write_one() {
  const std::int64_t index = (written_.position.value - synced_.position.value) / kSimulatedEntryBytes;
  const LogOperation operation = unsynced_[static_cast<std::size_t>(index)];
  apply_to(written_, operation);
  return operation;
}

LogOperation SimulatedDisk::sync_one() {
  const LogOperation operation = unsynced_.front();
  unsynced_.pop_front();
  apply_to(synced_, operation);
  return operation;
}

void SimulatedDisk::drop_unsynced() {
  unsynced_.clear();
  current_ = written_ = synced_;
}

}  // namespace braid::broker
