#pragma once

#include <string>

#include "broker/api/request.h"
#include "broker/telemetry/subscriptions.h"

namespace braid::broker {

/// The sender of a request. As in Kafka, software that has not named itself is "unknown".
inline TelemetryClient telemetry_client(const protocol::Uuid& instance_id, const std::string& client_id,
                                        const ClientFacts& facts) {
  const bool is_named = !facts.software_name.empty();
  return {.instance_id = instance_id,
          .client_id = client_id,
          .software_name = is_named ? facts.software_name : "unknown",
          .software_version = is_named ? facts.software_version : "unknown",
          .principal = facts.principal,
          .address = facts.host,
          .port = facts.port};
}

}  // namespace braid::broker
