#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/client_match.h"
#include "broker/metadata/image.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

/// The sender of a telemetry request. The client chooses the texts other than the principal and the address.
struct TelemetryClient {
  protocol::Uuid instance_id = {};
  std::string client_id = {};
  std::string software_name = {};
  std::string software_version = {};
  std::string principal = {};
  std::string address = {};
  std::uint16_t port = 0;
};

/// The union of the subscriptions that match one client.
struct ClientSubscription {
  std::int32_t id = 0;  // the same on every broker
  std::chrono::milliseconds interval{0};
  std::vector<std::string> prefixes = {};  // sorted; only "*" or "" for all metrics, and empty for none
  std::uint64_t generation = 0;            // rises on this broker whenever any subscription changes

  bool requests(std::string_view metric) const;
};

/// Whether any CLIENT_METRICS resource is configured. Any thread.
bool has_client_subscription(const MetadataImage& image);

/// The CLIENT_METRICS resources of the metadata, with their patterns compiled. One thread.
class ClientSubscriptions {
 public:
  /// Compiles only if a subscription has changed. One whose `match` cannot be evaluated, which an earlier release may
  /// have stored, is logged and matches no client.
  void update(const MetadataImage& image);

  /// All prefixes of the matching subscriptions, and their shortest interval, which is at most five minutes.
  ClientSubscription select(const TelemetryClient& client) const;

 private:
  struct Compiled {
    ClientMatch match;
    std::chrono::milliseconds interval;
    std::vector<std::string_view> prefixes;  // views of resources_
  };

  std::vector<std::shared_ptr<const ResourceImage>> resources_;
  std::vector<Compiled> compiled_;
  std::uint64_t generation_ = 0;
};

}  // namespace braid::broker
