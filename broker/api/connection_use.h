#pragma once

#include <string>

#include "broker/api/request.h"
#include "protocol/messages/api_key.h"

namespace braid::broker {

/// What a request shows about its connection. A connection has the highest use of all its requests.
constexpr ConnectionUse connection_use_of(protocol::ApiKey key) {
  using enum protocol::ApiKey;
  if (key == kProduce || key == kInitProducerId || key == kAddPartitionsToTxn || key == kAddOffsetsToTxn ||
      key == kTxnOffsetCommit || key == kEndTxn)
    return ConnectionUse::kProducing;
  const bool is_common = key == kApiVersions || key == kMetadata || key == kFindCoordinator || key == kSaslHandshake ||
                         key == kSaslAuthenticate || key == kGetTelemetrySubscriptions || key == kPushTelemetry;
  return is_common ? ConnectionUse::kNone : ConnectionUse::kOther;
}

/// Whether the metadata that this connection receives serves a producer alone. That is known only for librdkafka and
/// the Java client. Sarama and franz-go, for example, share it with a consumer that may never use this connection.
inline bool only_produces(const ClientFacts& client) {
  const std::string& name = client.software_name;
  return client.use == ConnectionUse::kProducing &&
         (name.ends_with("rdkafka") || name.starts_with("confluent-kafka") || name == "apache-kafka-java");
}

}  // namespace braid::broker
