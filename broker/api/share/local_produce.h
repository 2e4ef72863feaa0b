#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>

#include "broker/api/node.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

/// Serves a Produce request of the broker itself, without a connection or ACLs, and returns the body of the response.
/// The request must ask for an acknowledgement. Lane.
boost::asio::awaitable<protocol::Result<protocol::Bytes>> produce_locally(Node& node, std::int16_t version,
                                                                          protocol::Bytes body);

}  // namespace braid::broker
