#include "broker/api/broker_address.h"

#include "broker/api/request.h"
#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/image.h"

namespace braid::broker {
namespace {

std::optional<std::string_view> optional_rack(std::string_view rack) {
  return rack.empty() ? std::nullopt : std::optional(rack);
}

BrokerAddress single_broker_address(const BrokerFacts& self, std::string_view listener) {
  const AdvertisedAddress& address = self.address_for(listener);
  return {protocol::BrokerId{self.node_id}, address.host, address.port, optional_rack(self.rack)};
}

BrokerAddress registered_address(const BrokerRegistration& broker, const Endpoint& endpoint) {
  return {protocol::BrokerId{broker.id}, endpoint.host, endpoint.port, optional_rack(broker.rack),
          !broker.status.alive};
}

}  // namespace

std::optional<BrokerAddress> live_broker_address(const BrokerFacts& self, const MetadataImage& image,
                                                 std::int32_t broker, std::string_view listener) {
  if (!image.clustered() && broker != kNoBroker) return single_broker_address(self, listener);
  const Endpoint* const endpoint = image.cluster->live_endpoint(broker, listener);
  if (endpoint == nullptr) return std::nullopt;
  return registered_address(*image.cluster->find(broker), *endpoint);
}

std::vector<BrokerAddress> broker_addresses(const BrokerFacts& self, const MetadataImage& image,
                                            std::string_view listener) {
  if (!image.clustered()) return {single_broker_address(self, listener)};
  std::vector<BrokerAddress> addresses;
  for (const auto& entry : image.cluster->brokers) {
    if (const Endpoint* const endpoint = entry.second.endpoint(listener))
      addresses.push_back(registered_address(entry.second, *endpoint));
  }
  return addresses;
}

protocol::BrokerId advertised_controller(const BrokerFacts& self, const MetadataImage& image,
                                         std::string_view listener) {
  const BrokerId controller = image.cluster->controller;
  return protocol::BrokerId{image.cluster->live_endpoint(controller, listener) == nullptr ? self.node_id : controller};
}

std::vector<std::int32_t> broker_ids_of(std::span<const protocol::BrokerId> brokers) {
  std::vector<std::int32_t> ids;
  ids.reserve(brokers.size());
  for (const protocol::BrokerId broker : brokers) ids.push_back(broker.value);
  return ids;
}

std::vector<protocol::BrokerId> wire_ids_of(std::span<const std::int32_t> brokers) {
  return {brokers.begin(), brokers.end()};
}

}  // namespace braid::broker
