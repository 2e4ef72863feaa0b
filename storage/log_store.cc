#include "storage/log_store.h"

#include <algorithm>

#include "protocol/records/record_batch.h"
#include "storage/batches/gap_batch.h"
#include "storage/errors.h"

namespace braid::storage {

void apply_budget(ReadBatches& read, std::size_t partition_bytes_max, ReadBudget& budget) {
  std::size_t bytes = 0;
  std::size_t count = 0;
  while (count < read.batches.size() && budget.take(read.batches[count].size(), bytes, partition_bytes_max))
    bytes += read.batches[count++].size();
  if (count == read.batches.size()) return;
  if (count == 0) read = {};
  read.batches.resize(count);
  if (!read.offsets.empty()) read.offsets.resize(count);
  read.limited = true;
}

Result<Appended> LogStore::append_at(PartitionId partition, Offset base, const Batch& batch, Purpose purpose) {
  TRY_DO(skip_to(partition, base, batch, purpose));
  TRY(Reservation reservation, reserve(entry_bytes(batch.bytes.size()), purpose));
  return append(partition, batch, reservation);
}

Result<LogPosition> LogStore::skip_to(PartitionId partition, Offset end, const Batch& next, Purpose purpose) {
  const PartitionView before = view(partition);
  if (end < before.end) return make_error_code(StorageErrc::offset_out_of_range);
  Batch gap = next;
  gap.tag_hashes = {};
  gap.loan = nullptr;
  if (!before.epochs.empty()) gap.epoch = before.epochs.back().epoch;
  LogPosition position{0};
  for (std::int64_t left = end.value - before.end.value; left > 0; left -= INT32_MAX) {
    const GapBatch bytes = make_gap_batch(static_cast<std::int32_t>(std::min<std::int64_t>(left, INT32_MAX)),
                                          protocol::RecordBatch(next.bytes).max_timestamp());
    gap.bytes = bytes;
    TRY(Reservation reservation, reserve(entry_bytes(bytes.size()), purpose));
    position = append(partition, gap, reservation).end_position;
  }
  return position;
}

ReadResults LogStore::read_many(std::span<const ReadPlan> plans, ReadBudget budget) {
  ReadResults results;
  results.reserve(plans.size());
  for (const ReadPlan& plan : plans) {
    if (budget.exhausted()) {
      results.emplace_back(ReadBatches{.memory = {}, .batches = {}, .limited = true});
      continue;
    }
    Result<ReadBatches>& result = results.emplace_back(read(plan));
    if (result.has_value()) apply_budget(*result, plan.request.bytes_max, budget);
  }
  return results;
}

}  // namespace braid::storage
