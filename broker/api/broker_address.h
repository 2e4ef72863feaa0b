#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "protocol/messages/entity.h"

namespace braid::broker {

struct BrokerFacts;
struct MetadataImage;

/// A broker as responses name it. The strings point into the facts or the image.
struct BrokerAddress {
  protocol::BrokerId id = {};
  std::string_view host = {};
  std::uint16_t port = 0;
  std::optional<std::string_view> rack = {};
  bool fenced = false;
};

/// Where the clients of `listener` reach a broker. None if it is not alive or lacks that listener.
std::optional<BrokerAddress> live_broker_address(const BrokerFacts& self, const MetadataImage& image,
                                                 std::int32_t broker, std::string_view listener);
/// Every registered broker that has this listener, fenced ones included.
std::vector<BrokerAddress> broker_addresses(const BrokerFacts& self, const MetadataImage& image,
                                            std::string_view listener);
/// Where clients should send admin requests: the controller, or this broker while they cannot reach one. Every broker
/// serves those requests.
protocol::BrokerId advertised_controller(const BrokerFacts& self, const MetadataImage& image,
                                         std::string_view listener);

/// Conversions between the broker lists of messages and those of the metadata.
std::vector<std::int32_t> broker_ids_of(std::span<const protocol::BrokerId> brokers);
std::vector<protocol::BrokerId> wire_ids_of(std::span<const std::int32_t> brokers);

}  // namespace braid::broker
