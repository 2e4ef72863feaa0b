#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "storage/env/split_mix.h"

namespace braid::broker {

class MemorySocket;

/// The last byte of a machine's IPv4 address. A broker's host is its node id.
using HostId = std::int32_t;
inline constexpr HostId kEtcdHost = 100;
inline constexpr HostId kClientHost = 200;
/// 127.0.1.0. With loopback addresses, even a call that the simulation fails to replace cannot leave the machine.
inline constexpr std::uint32_t kSimulatedSubnet = 0x7F000100;

struct SocketAddress {
  HostId host = 0;
  std::uint16_t port = 0;

  std::string text() const { return "127.0.1." + std::to_string(host) + ":" + std::to_string(port); }
  auto operator<=>(const SocketAddress&) const = default;
};

inline constexpr SocketAddress kEtcdAddress{kEtcdHost, 2379};
inline SocketAddress broker_address(HostId broker) { return {broker, 9092}; }

/// The hosts of a simulated cluster, and the links between them. For deterministic threads only.
class MemoryNetwork {
 public:
  enum class LinkState : std::uint8_t { kLossy, kCut };

  explicit MemoryNetwork(std::uint64_t seed) : random_(seed) {}

  /// Affects both directions. A cut link stays cut.
  void damage_link(HostId one, HostId other, LinkState state);
  void repair_links() { damaged_links_.clear(); }
  /// The host's sockets vanish without a message to their peers, and the host is silent until power_on().
  void power_off(HostId host);
  void power_on(HostId host) { unpowered_.erase(host); }
  int power_loss_count(HostId host) { return power_loss_counts_[host]; }

  /// Decides the fate of one packet.
  bool delivers(HostId from, HostId to);
  std::chrono::microseconds draw_latency();

  std::uint16_t next_port();
  /// The socket that listens at this address. It may be closed.
  std::weak_ptr<MemorySocket>& listener(SocketAddress address) { return listeners_[address]; }

 private:
  storage::SplitMix random_;
  std::map<std::pair<HostId, HostId>, LinkState> damaged_links_;  // the lower host first
  std::set<HostId> unpowered_;
  std::map<HostId, int> power_loss_counts_;
  std::map<SocketAddress, std::weak_ptr<MemorySocket>> listeners_;
  std::uint32_t port_count_ = 0;
};

}  // namespace braid::broker
