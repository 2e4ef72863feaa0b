#include "broker/cluster/testing/machines/memory_network.h"

#include <algorithm>

namespace braid::broker {
namespace {

constexpr std::uint64_t kLossPercent = 30;
constexpr std::chrono::microseconds kLinkLatencyMin{100};
constexpr std::uint64_t kLinkJitterUs = 900;
constexpr std::uint32_t kEphemeralPortCount = 32'768;

}  // namespace

void MemoryNetwork::damage_link(HostId one, HostId other, LinkState state) {
  LinkState& link = damaged_links_[std::minmax(one, other)];
  link = std::max(link, state);
}

void MemoryNetwork::power_off(HostId host) {
  unpowered_.insert(host);
  ++power_loss_counts_[host];
}

bool MemoryNetwork::delivers(HostId from, HostId to) {
  if (unpowered_.contains(to)) return false;
  const auto link = damaged_links_.find(std::minmax(from, to));
  return link == damaged_links_.end() || (link->second == LinkState::kLossy && !random_.chance(kLossPercent, 100));
}

std::chrono::microseconds MemoryNetwork::draw_latency() {
  return kLinkLatencyMin + std::chrono::microseconds(random_.below(kLinkJitterUs));
}

std::uint16_t MemoryNetwork::next_port() {
  return static_cast<std::uint16_t>(kEphemeralPortCount + port_count_++ % kEphemeralPortCount);
}

}  // namespace braid::broker
