#include "storage/commitlog/read/sweep_read_ahead.h"

#include <algorithm>
#include <cstdint>
#include <memory>

#include "storage/commitlog/read/limits.h"

namespace braid::storage {

std::size_t SweepReadAhead::lookup_bytes(const ReadRequest& request) const {
  if (look_aheads_left_.load(std::memory_order_relaxed) <= 0 || request.position_end.value != INT64_MAX)
    return request.bytes_max;
  return request.bytes_max + std::min({request.bytes_max, kSparseLookAheadBytesMax, SIZE_MAX - request.bytes_max});
}

void SweepReadAhead::note_miss(const SweepPlan& plan) {
  if (!plan.has_window && plan.demand.density() == Density::kSparse)
    look_aheads_left_.store(kLookAheadsAfterMiss, std::memory_order_relaxed);
}

void SweepReadAhead::start(const SweepPlan& plan, bool is_mapped, LogPosition tail_begin) {
  if (plan.has_window) return request(plan.ahead);
  if (plan.loads.empty()) return;
  const bool looks_ahead = look_aheads_left_.load(std::memory_order_relaxed) > 0;
  if (looks_ahead) look_aheads_left_.fetch_sub(1, std::memory_order_relaxed);

  // Paced readers share regions through the page cache instead; see widen_to_shared_regions().
  const auto first = files_.open_to_read(log_file_path(geometry_.file_of(plan.demand.span.begin)));
  if (first.has_error() || !(*first)->is_paced()) {
    std::unique_lock lock(mutex_);
    Stretch next = shared_.next(plan.demand.span, plan.demand.bytes);
    const bool is_shared = shared_.is_shared();
    lock.unlock();
    next.end = std::min(next.end, tail_begin);  // the writer may be at work there
    if (is_shared) return request({&next, 1});
  }
  if (looks_ahead && is_mapped) request(plan.ahead);
}

// A file that cannot be opened is not read ahead. The read that needs it reports the error.
void SweepReadAhead::request(std::span<const Stretch> stretches) {
  std::shared_ptr<File> file;
  LogPosition file_end;
  for (Stretch next : stretches) {
    while (next.begin < next.end) {
      if (next.begin >= file_end) {
        const auto opened = files_.open_to_read_ahead(log_file_path(geometry_.file_of(next.begin)));
        file = opened.has_value() ? *opened : nullptr;
        file_end = geometry_.next_file(next.begin);
      }
      const LogPosition end = std::min(next.end, file_end);
      if (file != nullptr)
        file->read_ahead(static_cast<std::uint64_t>(geometry_.place_in_file(next.begin)),
                         static_cast<std::uint64_t>(end.value - next.begin.value));
      next.begin = end;
    }
  }
}

}  // namespace braid::storage
