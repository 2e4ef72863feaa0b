#include "storage/commitlog/state/partition_slices.h"

#include <algorithm>

namespace braid::storage {

void PartitionSlices::append(const Slice& batch) {
  if (all().empty() || slices_.back().file != batch.file) return add(batch);
  Slice& slice = slices_.back();
  slice.bytes += batch.bytes;
  bytes_ += batch.bytes;
  slice.entries += batch.entries;
  slice.last = batch.last;
  slice.timestamp_max = std::max(slice.timestamp_max, batch.timestamp_max);
}

void PartitionSlices::add(const Slice& slice) {
  bytes_ += slice.bytes;
  if (all().empty() || slices_.back().file < slice.file) return slices_.push_back(slice);
  remove_file(slice.file);
  slices_.insert(std::ranges::lower_bound(slices_.nth(removed_), slices_.end(), slice.file, {}, &Slice::file), slice);
}

void PartitionSlices::remove_file(LogPosition file) {
  const auto at = std::ranges::lower_bound(slices_.nth(removed_), slices_.end(), file, {}, &Slice::file);
  if (at == slices_.end() || at->file != file) return;
  bytes_ -= at->bytes;
  std::move_backward(slices_.nth(removed_), at, at + 1);
  ++removed_;
  if (removed_ * 8 < slices_.size()) return;
  slices_.erase(slices_.begin(), slices_.nth(removed_));
  removed_ = 0;
}

void PartitionSlices::truncate(Offset end) {
  while (!all().empty() && slices_.back().first >= end) {
    bytes_ -= slices_.back().bytes;
    slices_.pop_back();
  }
  if (!all().empty()) slices_.back().last = std::min(slices_.back().last, Offset{end.value - 1});
}

std::int64_t PartitionSlices::bytes_from(Offset start) const {
  const std::span<const Slice> alive = living(start);
  const std::span<const Slice> dead = all().first(all().size() - alive.size());
  const bool sums_dead = dead.size() < alive.size();
  std::int64_t sum = 0;
  for (const Slice& slice : sums_dead ? dead : alive) sum += slice.bytes;
  return sums_dead ? bytes_ - sum : sum;
}

std::span<const Slice> PartitionSlices::living(Offset start) const {
  const auto first = std::ranges::lower_bound(all(), start, {}, &Slice::last);
  return all().subspan(static_cast<std::size_t>(first - all().begin()));
}

const Slice* PartitionSlices::in(LogPosition file) const {
  const auto at = std::ranges::lower_bound(all(), file, {}, &Slice::file);
  return at != all().end() && at->file == file ? &*at : nullptr;
}

}  // namespace braid::storage
