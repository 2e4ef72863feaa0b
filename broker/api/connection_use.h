#pragma once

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

/// Whether the metadata that this connection receives serves a producer alone. Sarama lets a consumer share it, even if
/// the consumer has not used this connection yet, and its older versions do not send their name.
inline bool only_produces(const ClientFacts& client) {
  return client.use == ConnectionUse::kProducing && !client.software_name.empty() && client.software_name != "sarama";
}

}  // namespace braid::broker
