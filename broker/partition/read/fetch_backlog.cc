#include "broker/partition/read/fetch_backlog.h"

#include <algorithm>
#include <iterator>
#include <span>

namespace braid::broker {
namespace {

/// The members of a group share a window through the page cache, which must therefore hold about this much.
constexpr double kWindowBytesMax = 64 << 20;
/// Windows are longer only if the response would otherwise be smaller than this.
constexpr double kSweepResponseBytesMin = 256 << 10;
/// Below this share of the log, a portion of 64 KiB spans one and a half such windows.
constexpr double kSparseShareMax = 1.0 / 1536;
/// Each of the partitions that have waited longest costs about one disk operation.
constexpr std::size_t kOldestPerResponse = 4;
constexpr std::int64_t kOldestWindowBytes = std::int64_t{4} << 20;

double position_of(const storage::Placement& placement) { return static_cast<double>(placement.position.value); }

}  // namespace

bool FetchBacklog::is_sparse(const storage::Placement& placement) {
  return placement.share > 0 && placement.share < kSparseShareMax;
}

void FetchBacklog::add(Entry& entry, const void* log, const storage::Placement& placement) {
  entry.placement_ = placement;
  logs_[log].insert(entry);
  by_age_.push_back(entry);
}

std::vector<FetchBacklog::Window> FetchBacklog::select(Limits limits) {
  ++selections_;
  std::erase_if(logs_, [](const auto& each) { return each.second.empty(); });
  std::vector<Window> windows;
  for (auto& [id, log] : logs_)
    select_from(log, {limits.bytes / logs_.size(), limits.partitions / logs_.size(), limits.bytes_min / logs_.size()},
                windows);

  // They come first, because the response may be full before its last windows.
  std::vector<Window> oldest;
  auto entry = by_age_.begin();
  for (std::size_t count = 0; count < kOldestPerResponse && entry != by_age_.end(); ++count, ++entry) {
    if (entry->selected_in_ != selections_)
      oldest.push_back({&*entry, storage::LogPosition{entry->placement_.position.value + kOldestWindowBytes}});
  }
  windows.insert(windows.begin(), oldest.begin(), oldest.end());
  // Only the first batch of a response may exceed the limits.
  const auto first = std::ranges::find(windows, empty() ? nullptr : &by_age_.front(), &Window::entry);
  if (first != windows.end()) std::rotate(windows.begin(), first, std::next(first));
  for (Window& window : windows) {
    const storage::Placement& placement = window.entry->placement_;
    const double span_bytes = std::max(static_cast<double>(window.end.value) - position_of(placement), 0.0);
    window.expected_bytes = placement.batch_bytes + static_cast<std::size_t>(placement.share * span_bytes);
  }
  return windows;
}

// The partitions of a group share one end. A few stragglers form a group of their own, and so hold back nobody.
void FetchBacklog::select_from(Log& log, Limits limits, std::vector<Window>& windows) const {
  const std::size_t first = windows.size();
  const auto bytes_max = static_cast<double>(limits.bytes);
  const double bytes_min = std::min(std::max(kSweepResponseBytesMin, static_cast<double>(limits.bytes_min)), bytes_max);
  double bytes = 0;
  double all_shares = 0;
  auto next = log.begin();
  const auto may_add = [&] {
    return next != log.end() && windows.size() - first < std::max<std::size_t>(limits.partitions, 1);
  };
  while (may_add() && (windows.size() == first || bytes < bytes_min)) {
    const std::size_t group = windows.size();
    double at = position_of(next->placement_);
    const double group_end = at + kWindowBytesMax;
    double shares = 0;
    for (bool continues = true; continues;) {
      next->selected_in_ = selections_;
      windows.push_back({&*next, {}});
      bytes += static_cast<double>(next->placement_.batch_bytes);
      shares += next->placement_.share;
      ++next;
      const double full_at = at + std::max(bytes_max - bytes, 0.0) / shares;
      const double next_at = next == log.end() ? group_end : position_of(next->placement_);
      const double to = std::min({next_at, full_at, group_end});
      continues = may_add() && next_at < group_end && next_at <= full_at && bytes < bytes_max;
      bytes += shares * (to - at);
      at = to;
    }
    for (Window& window : std::span(windows).subspan(group)) window.end.value = static_cast<std::int64_t>(at);
    all_shares += shares;
  }
  if (next != log.end() || bytes >= bytes_min) return;
  constexpr double kExtensionBytesMax = 1e15;
  const double extension = std::min((bytes_min - bytes) / all_shares, kExtensionBytesMax);
  for (Window& window : std::span(windows).subspan(first)) window.end.value += static_cast<std::int64_t>(extension);
}

}  // namespace braid::broker
