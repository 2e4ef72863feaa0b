#include "broker/partition/fetch_reader.h"

#include <algorithm>
#include <cstring>
#include <span>
#include <utility>

#include "broker/partition/hosted_store.h"
#include "broker/partition/limits.h"
#include "broker/partition/planned_reads.h"
#include "protocol/records/record_batch.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

/// Estimates the size of a read from the partition's average record size.
std::size_t estimate_bytes(const storage::PartitionView& view, const storage::ReadRequest& request) {
  const std::int64_t record_bytes = 1 + view.size_bytes / std::max<std::int64_t>(1, view.end.value - view.start.value);
  return std::min(request.bytes_max, static_cast<std::size_t>(record_bytes * (request.end.value - request.from.value)));
}

/// Closes any gaps that the store left between the batches.
protocol::RecycledBytes concatenate(storage::ReadBatches read) {
  std::size_t size = 0;
  for (const protocol::ByteView batch : read.batches) {
    if (batch.data() != read.memory.data() + size) std::memmove(read.memory.data() + size, batch.data(), batch.size());
    size += batch.size();
  }
  read.memory.resize(size);
  return std::move(read.memory);
}

bool ends_before(const storage::ReadBatches& read, storage::Offset end) {
  return read.limited ||
         (!read.batches.empty() && protocol::RecordBatch(read.batches.back()).next_offset() < end.value);
}

}  // namespace

std::size_t FetchReader::add(const Partition& partition, const storage::ReadRequest& request) {
  reads_.push_back({partition.topic().id, partition.place().index, request, {}});
  totals_.requested_bytes += request.bytes_max;
  totals_.partition_bytes_max = std::max(totals_.partition_bytes_max, request.bytes_max);
  if (totals_.large_reads < kFetchResponseBytesPreferred / kFetchSliceBytesMin) {
    const std::size_t expected = estimate_bytes(partition.view(), reads_.back().request);
    totals_.expected_bytes += expected;
    if (expected > kFetchSliceBytesMin) ++totals_.large_reads;
  }
  return reads_.size() - 1;
}

// Equal slices keep the partitions at about the same place in a shared log, so that it is read sequentially.
std::size_t FetchReader::shrink(std::size_t requested, std::int64_t bytes_min) {
  if (std::cmp_greater(bytes_min, kFetchResponseBytesPreferred / 2)) return requested;
  const std::size_t preferred = std::max(kFetchResponseBytesPreferred, totals_.partition_bytes_max);
  if (requested <= preferred) return requested;
  const bool has_equal_limits = totals_.requested_bytes == reads_.size() * totals_.partition_bytes_max;
  if (has_equal_limits && totals_.expected_bytes > preferred && totals_.large_reads > 0)
    totals_.slice_bytes = preferred / totals_.large_reads;
  return preferred;
}

void FetchReader::clear() {
  reads_.clear();
  totals_ = {};
  round_begin_ = round_end_ = 0;
}

FetchReader::Round FetchReader::plan_round(std::size_t bytes_max) {
  if (round_end_ == reads_.size() || totals_.full) return Round::kNone;
  budget_ = {bytes_max - std::min(bytes_max, totals_.read_bytes), totals_.read_bytes == 0};
  if (totals_.slice_bytes != SIZE_MAX) budget_.first_batch_bytes_max = totals_.partition_bytes_max;
  round_begin_ = round_end_;
  if (reads_[round_begin_].filtered) {
    ++round_end_;
    return Round::kFiltered;
  }
  std::size_t expected_bytes = 0;
  while (round_end_ < reads_.size() && !reads_[round_end_].filtered &&
         expected_bytes < budget_.bytes_left + kFetchRoundSlackBytes) {
    Read& next = reads_[round_end_++];
    const Partition* const partition = registry_.find(next.topic, next.partition);
    if (partition == nullptr) {
      next.outcome.error = make_error_code(storage::StorageErrc::unknown_partition);
      continue;
    }
    storage::ReadRequest request = next.request;
    request.bytes_max = std::min({request.bytes_max, totals_.slice_bytes, budget_.bytes_left});
    auto plan = partition->store().plan_read(*partition, request);
    if (plan.has_error()) {
      next.outcome.error = plan.error();
      continue;
    }
    expected_bytes += std::min(totals_.slice_bytes, estimate_bytes(partition->view(), next.request));
    plans_.push_back(*std::move(plan));
  }
  const bool is_small = std::min(expected_bytes, budget_.bytes_left) <= kFetchOnLaneBytesMax;
  return is_small && std::ranges::all_of(plans_, &storage::ReadPlan::from_memory) ? Round::kOnLane : Round::kOnWorker;
}

void FetchReader::read_round() {
  storage::ReadResults results = read_planned(plans_, budget_);
  auto result = results.begin();
  for (Read& each : std::span(reads_).subspan(round_begin_, round_end_ - round_begin_)) {
    if (each.outcome.error) continue;
    if (result->has_error()) {
      each.outcome.error = result->error();
    } else {
      each.outcome.has_more = ends_before(**result, each.request.end);
      each.outcome.records = concatenate(std::move(**result));
    }
    ++result;
  }
}

void FetchReader::finish_round(std::size_t bytes_max) {
  plans_.clear();
  for (Read& each : std::span(reads_).subspan(round_begin_, round_end_ - round_begin_)) {
    if (each.outcome.error) {
      handle_error(each);
      continue;
    }
    const std::size_t bytes = each.outcome.records.size();
    const std::size_t available = each.outcome.has_more ? std::max(bytes, each.request.bytes_max) : bytes;
    // If all partition limits fit, only an oversized first batch exceeds bytes_max, and Kafka keeps waiting then.
    const bool is_capped = bytes_max < totals_.requested_bytes;
    totals_.full = totals_.full || (is_capped && each.outcome.has_more && totals_.read_bytes + available > bytes_max);
    totals_.lagging = totals_.lagging || is_a_segment_behind(each);
    totals_.read_bytes += bytes;
    totals_.available_bytes += available;
  }
}

void FetchReader::handle_error(Read& failed) {
  Outcome& outcome = failed.outcome;
  outcome.stale = outcome.error == make_error_code(storage::StorageErrc::stale_read);
  // The offset was in range, so records are being deleted. Clients learn of that only once it is durable.
  if (outcome.stale || outcome.error == make_error_code(storage::StorageErrc::offset_out_of_range)) {
    outcome.error = {};
  } else if (const Partition* const partition = registry_.find(failed.topic, failed.partition)) {
    partition->store().report_read_error(*partition, failed.request.from, outcome.error);
  }
}

// Kafka never delays a fetch from a segment other than the active one.
bool FetchReader::is_a_segment_behind(const Read& finished) const {
  const Partition* const partition = registry_.find(finished.topic, finished.partition);
  if (partition == nullptr) return false;
  const std::size_t backlog_bytes_max = finished.outcome.has_more
                                            ? static_cast<std::size_t>(partition->view().size_bytes)
                                            : finished.outcome.records.size();
  return backlog_bytes_max > partition->settings().rules.segment_bytes_max;
}

}  // namespace braid::broker
