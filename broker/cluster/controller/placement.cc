#include "broker/cluster/controller/placement.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "protocol/base/check.h"

namespace braid::broker {

ReplicaPlacer::ReplicaPlacer(const ClusterImage& cluster, std::size_t rotation, const BrokerIds& excluded)
    : cluster_(cluster), rotation_(rotation) {
  // Alternating between racks gives all brokers of a rack an equal chance to win a tie.
  std::map<std::string_view, std::size_t> rack_sizes;
  std::map<std::pair<std::size_t, std::string_view>, const BrokerRegistration*> alternating;
  for (const auto& [id, broker] : cluster.brokers)
    if (!has_broker(excluded, id)) alternating[{rack_sizes[broker.rack]++, broker.rack}] = &broker;
  for (const auto& [position, broker] : alternating) {
    candidates_.push_back({broker});
    if (broker->is_active()) leaders_.push_back(broker->id);
  }
  protocol::check(!leaders_.empty(), "placement needs an active broker");
}

BrokerIds ReplicaPlacer::place(std::size_t count) {
  const std::size_t round = rotation_ / leaders_.size();
  BrokerIds replicas = extend({leaders_[rotation_ % leaders_.size()]}, count);
  if (count > 2) {
    const auto followers = replicas.begin() + 1;
    std::sort(followers, replicas.end());
    std::rotate(followers, followers + static_cast<std::ptrdiff_t>(round % (count - 1)), replicas.end());
  }
  return replicas;
}

BrokerIds ReplicaPlacer::extend(BrokerIds replicas, std::size_t count) {
  while (replicas.size() < count) {
    Candidate& chosen = best_follower(replicas);
    ++chosen.followers;
    replicas.push_back(chosen.broker->id);
  }
  ++rotation_;
  return replicas;
}

ReplicaPlacer::Candidate& ReplicaPlacer::best_follower(const BrokerIds& replicas) {
  const auto cost = [&](const Candidate& candidate) {
    const auto shares_rack = [&](BrokerId id) {
      const BrokerRegistration* const other = cluster_.find(id);
      return other != nullptr && other->rack == candidate.broker->rack;
    };
    return std::tuple(!candidate.broker->is_active(), std::ranges::count_if(replicas, shares_rack),
                      candidate.followers);
  };
  // Ties go to the broker at a distance from the leader that changes with each round of leaders.
  const std::size_t distance = 1 + rotation_ / leaders_.size() % std::max<std::size_t>(1, candidates_.size() - 1);
  Candidate* best = nullptr;
  for (std::size_t i = 0; i < candidates_.size(); ++i) {
    Candidate& candidate = candidates_[(rotation_ + distance + i) % candidates_.size()];
    if (has_broker(replicas, candidate.broker->id)) continue;
    if (best == nullptr || cost(candidate) < cost(*best)) best = &candidate;
  }
  protocol::check(best != nullptr, "there are enough brokers for the replication factor");
  return *best;
}

std::optional<std::string> assignment_error(const BrokerIds& replicas, const BrokerIds& registered) {
  if (replicas.empty()) return "The replica list of a partition must not be empty.";
  for (auto at = replicas.begin(); at != replicas.end(); ++at) {
    const bool known = has_broker(registered, *at);
    if (known && std::find(replicas.begin(), at, *at) == at) continue;
    return std::string("The assignment includes broker ")
        .append(std::to_string(*at))
        .append(known ? " more than once." : ", but no such broker is registered.");
  }
  return std::nullopt;
}

}  // namespace braid::broker
