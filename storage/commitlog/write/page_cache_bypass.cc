#include "storage/commitlog/write/page_cache_bypass.h"

#include <algorithm>
#include <utility>

namespace braid::storage {

void PageCacheBypass::wrote(std::int64_t bytes, const ThreadTimes& before, const ThreadTimes& after) {
  if (current_.bytes == 0) current_.began = before.elapsed;
  current_.bytes += bytes;
  current_.cost += is_active_ ? after.elapsed - before.elapsed : after.cpu - before.cpu;
  current_.elapsed = after.elapsed - current_.began;
  if (is_active_) {
    judge_direct();
  } else if (current_.bytes >= options_.window_bytes) {
    judge_buffered();
  }
}

void PageCacheBypass::judge_buffered() {
  slow_ = std::exchange(current_, {});
  const bool is_slow = slow_.cost_per_byte() > kSlowCpuPerByte;
  if (!is_slow) windows_ = std::max(windows_ - 1, kWindowsMin);  // slow and fast windows often alternate
  is_active_ = is_slow && slow_.elapsed < slow_.cost * kElapsedPerCpuMax && pause_windows_ == 0;
  pause_windows_ = std::max(pause_windows_ - 1, 0);
}

void PageCacheBypass::judge_direct() {
  const bool is_complete = current_.bytes >= windows_ * options_.window_bytes;
  // The page cache could have taken these bytes, and one more window, within its fraction of a CPU.
  const auto allowed_bytes = static_cast<double>(current_.bytes + options_.window_bytes);
  const bool is_load_light = current_.elapsed > slow_.cost_per_byte() * allowed_bytes * kElapsedPerCpuMax;
  if (!is_complete && !is_load_light) return;
  // The factor allows for noise, and for the CPU time that a direct write leaves to other threads.
  if (current_.bytes >= options_.window_bytes && current_.cost_per_byte() > 2 * slow_.elapsed_per_byte()) {
    pause_windows_ = kPauseWindows;
    windows_ = kWindowsMin;
  } else if (is_complete) {
    windows_ = std::min(2 * windows_, kWindowsMax);
  }
  is_active_ = false;
  current_ = {};
}

}  // namespace braid::storage
