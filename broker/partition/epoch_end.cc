#include "broker/partition/epoch_end.h"

#include <algorithm>

namespace braid::broker {
namespace {

constexpr std::int32_t kNoEpoch = -1;

}  // namespace

EpochEnd find_epoch_end(const storage::PartitionView& view, std::int32_t current, std::int32_t asked) {
  if (asked == kNoEpoch || asked > current) return {};
  if (asked == current) return {current, view.end.value};
  const auto next = std::ranges::upper_bound(view.epochs, storage::LeaderEpoch{asked}, {}, &storage::EpochStart::epoch);
  const std::int64_t end = next != view.epochs.end() ? next->start.value : view.end.value;
  if (next == view.epochs.begin()) return {asked, std::max(end, view.start.value)};
  return {std::prev(next)->epoch.value, end};
}

storage::LeaderEpoch epoch_at(const storage::PartitionView& view, storage::Offset offset) {
  if (view.epochs.empty()) return storage::LeaderEpoch{0};
  const auto next = std::ranges::upper_bound(view.epochs, offset, {}, &storage::EpochStart::start);
  return (next == view.epochs.begin() ? next : std::prev(next))->epoch;
}

}  // namespace braid::broker
