#include "broker/share/members/share_assignor.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

namespace braid::broker {
namespace {

using Placement = std::vector<std::optional<std::size_t>>;

/// Places each item in one bin, so that the bins differ by at most one item. Items stay where they are if they can.
/// Among equally full bins, one with a lower `preference` gets the next item.
void balance(Placement& items, const std::vector<std::size_t>& preference) {
  const std::size_t quota = items.size() / preference.size();
  std::size_t extras = items.size() % preference.size();
  std::vector<std::size_t> counts(preference.size());
  for (std::optional<std::size_t>& bin : items) {
    if (!bin) continue;
    if (counts[*bin] > quota || (counts[*bin] == quota && extras == 0)) {
      bin.reset();
    } else if (counts[*bin]++ == quota) {
      --extras;
    }
  }
  std::set<std::tuple<std::size_t, std::size_t, std::size_t>> emptiest;
  for (std::size_t bin = 0; bin < counts.size(); ++bin) emptiest.emplace(counts[bin], preference[bin], bin);
  for (std::optional<std::size_t>& bin : items) {
    if (bin) continue;
    auto next = emptiest.extract(emptiest.begin());
    bin = std::get<2>(next.value());
    ++std::get<0>(next.value());
    emptiest.insert(std::move(next));
  }
}

void assign_pool(const std::vector<std::size_t>& members, const std::vector<ConsumedPartition>& partitions,
                 const std::vector<ConsumedPartitions>& previous, std::vector<ConsumedPartitions>& targets) {
  std::map<ConsumedPartition, std::size_t> places;
  for (const ConsumedPartition& partition : partitions) places.emplace(partition, places.size());

  // The more numerous side is placed on the other.
  const bool shares = members.size() > partitions.size();
  Placement items(std::max(members.size(), partitions.size()));
  std::vector<std::size_t> preference(std::min(members.size(), partitions.size()));
  for (std::size_t member = 0; member < members.size(); ++member) {
    if (!shares) preference[member] = targets[members[member]].size();
    for (const ConsumedPartition& partition : previous[members[member]]) {
      const auto place = places.find(partition);
      if (place != places.end()) items[shares ? member : place->second] = shares ? place->second : member;
    }
  }
  balance(items, preference);
  for (std::size_t item = 0; item < items.size(); ++item) {
    const std::size_t bin = items[item].value_or(0);
    targets[members[shares ? item : bin]].insert(partitions[shares ? bin : item]);
  }
}

}  // namespace

std::vector<ConsumedPartitions> assign_shares(const SharePools& pools,
                                              const std::vector<ConsumedPartitions>& previous) {
  std::vector<ConsumedPartitions> targets(previous.size());
  for (const auto& [members, partitions] : pools)
    if (!members.empty() && !partitions.empty()) assign_pool(members, partitions, previous, targets);
  return targets;
}

}  // namespace braid::broker
