#pragma once

#include <cstdint>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

// Kafka framing for a client that has one request in flight on a connection.

/// The size prefix, a request header and `body`. An API key that Kafka does not define gets header version 1.
protocol::Bytes frame_request(std::int16_t api_key, std::int16_t version, protocol::ByteView body);

/// Checks and skips the header of the response. `frame` is without its size prefix.
protocol::Result<protocol::ByteView> unframe_response(std::int16_t api_key, std::int16_t version,
                                                      protocol::ByteView frame);

}  // namespace braid::broker
