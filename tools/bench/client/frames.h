#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/client/frames.h"
#include "broker/client/inbox.h"
#include "tools/bench/host/client_names.h"

namespace braid::bench {

using client::connection_failure;
using client::decode_response;
using client::Inbox;
using client::PreparedRequest;
using protocol::ByteView;

inline constexpr std::string_view kClientId = "braid-bench";

template <class Request>
PreparedRequest prepare(const Request& request, std::int16_t version) {
  return client::prepare(request, version, kClientId);
}

/// As client::require_no_error(), but only the errors of a failover are retriable. Any other ends the measurement.
Outcome<> require_no_error(std::string_view action, protocol::ErrorCode code,
                           std::optional<std::string_view> message = std::nullopt);

}  // namespace braid::bench
