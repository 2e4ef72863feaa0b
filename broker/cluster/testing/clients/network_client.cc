#include "broker/cluster/testing/clients/network_client.h"

#include <algorithm>
#include <string>
#include <tuple>

#include "protocol/messages/03_metadata.h"

namespace braid::broker {
namespace {

constexpr std::int16_t kClientMetadataVersion = 12;
/// Timeouts and back-offs are noticed this late at most.
constexpr std::chrono::nanoseconds kClientPollInterval = std::chrono::milliseconds(100);

}  // namespace

NetworkClient::NetworkClient(SimulatedProcess& process, const ClientContext& context) : context_(context) {
  for (HostId broker = 1; broker <= context.broker_count; ++broker) {
    connections_.try_emplace(broker, process, broker, this);
    listed_brokers_.push_back(broker);
  }
}

std::optional<KnownLeader> NetworkClient::leader_of(const NamedPartition& partition) {
  const KnownLeader leader = leaders_[partition];
  if (std::ranges::count(listed_brokers_, leader.broker) > 0) return leader;
  request_refresh();
  return std::nullopt;
}

bool NetworkClient::learn_leader(const NamedPartition& partition, KnownLeader leader) {
  KnownLeader& known = leaders_[partition];
  if (leader.epoch < known.epoch) return false;
  return std::exchange(known, leader).epoch < leader.epoch;
}

// A paused machine still accepts connections. A client that preferred them would never reach a broker that can help it.
std::optional<HostId> NetworkClient::least_loaded_broker() {
  const auto load_of = [this](HostId broker) {
    const ClientConnection& connection = connections_.at(broker);
    return std::tuple(connection.is_backing_off(), connection.is_silent(), !connection.is_open(),
                      !connection.is_ready(), connection.in_flight_count());
  };
  std::vector<HostId> candidates = listed_brokers_;
  const auto first = static_cast<std::ptrdiff_t>(context_.random.below(candidates.size()));
  std::rotate(candidates.begin(), candidates.begin() + first, candidates.end());
  const HostId best = *std::ranges::min_element(candidates, {}, load_of);
  if (!connections_.at(best).is_backing_off()) return best;
  // No listed broker is available, so the client returns to its bootstrap servers.
  listed_brokers_.clear();
  for (const auto& [broker, connection] : connections_) listed_brokers_.push_back(broker);
  return std::nullopt;
}

bool NetworkClient::is_ready(HostId broker) {
  ClientConnection& connection = connections_.at(broker);
  connection.open(context_.timeouts.connection_setup);
  return connection.is_ready();
}

bool NetworkClient::await_ready(HostId broker) {
  advance_connections();
  while (!is_ready(broker)) {
    if (!connections_.at(broker).is_open()) return false;
    poll(kClientPollInterval);
  }
  return true;
}

bool NetworkClient::advance_connections() {
  bool has_changed = false;
  for (auto& [broker, connection] : connections_) {
    if (!connection.advance()) continue;
    has_changed = true;
    if (!connection.is_open()) request_refresh();
  }
  return has_changed;
}

void NetworkClient::poll(std::chrono::nanoseconds duration) {
  refresh_if_needed();
  if (advance_connections()) return;
  block_on(this, std::min(duration, kClientPollInterval));
  advance_connections();
}

void NetworkClient::sleep(std::chrono::nanoseconds duration) {
  const protocol::Instant end = virtual_now() + duration;
  for (protocol::Instant now = virtual_now(); now < end; now = virtual_now()) poll(end - now);
}

void NetworkClient::refresh_if_needed() {
  if (!needs_refresh_ || is_refreshing_ || virtual_now() < refresh_at_) return;
  const std::optional<HostId> broker = least_loaded_broker();
  if (!broker || !is_ready(*broker)) return;
  is_refreshing_ = true;
  const auto take_metadata = [this](const protocol::MetadataResponse& response) {
    needs_refresh_ = false;
    listed_brokers_.clear();
    for (const auto& listed : response.brokers) listed_brokers_.push_back(listed.node_id.value);
    for (const auto& topic : response.topics) {
      for (const auto& each : topic.partitions) {
        const NamedPartition partition{std::string(topic.name.value_or("")), each.partition_index};
        if (learn_leader(partition, {each.leader_id.value, each.leader_epoch})) refreshes_.reset();
      }
    }
  };
  const auto take = [this, take_metadata](Owned<protocol::MetadataResponse> response) {
    is_refreshing_ = false;
    if (response != nullptr && !response->message.brokers.empty()) take_metadata(response->message);
    refresh_at_ = virtual_now() + refreshes_.next();
  };
  send<protocol::MetadataResponse>(*broker, protocol::MetadataRequest{std::nullopt}, kClientMetadataVersion, take);
}

}  // namespace braid::broker
