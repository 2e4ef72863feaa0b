#include "broker/cluster/model/cluster_image.h"

#include <algorithm>

namespace braid::broker {

const Endpoint* BrokerRegistration::endpoint(std::string_view listener) const {
  const auto found = std::ranges::find(endpoints, listener, &Endpoint::name);
  return found == endpoints.end() ? nullptr : &*found;
}

BrokerStatus ClusterImage::status(BrokerId broker) const {
  const BrokerRegistration* const registration = find(broker);
  return registration == nullptr ? BrokerStatus{} : registration->status;
}

const BrokerRegistration* ClusterImage::find(BrokerId broker) const {
  const auto found = brokers.find(broker);
  return found == brokers.end() ? nullptr : &found->second;
}

const Endpoint* ClusterImage::live_endpoint(BrokerId broker, std::string_view listener) const {
  const BrokerRegistration* const registration = find(broker);
  return registration != nullptr && registration->status.alive ? registration->endpoint(listener) : nullptr;
}

BrokerIds ClusterImage::active_brokers() const {
  BrokerIds ids;
  for (const auto& [id, registration] : brokers)
    if (registration.is_active()) ids.push_back(id);
  return ids;
}

}  // namespace braid::broker
