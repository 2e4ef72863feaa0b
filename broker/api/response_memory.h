#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>

#include "broker/runtime/byte_budget.h"

namespace braid::broker {

struct Node;

/// Waits on the lane until fetch.memory.bytes has space for a large response to a request other than a fetch. The
/// result is at most half of that memory, because slow consumers may keep the other half. The caller resizes it to what
/// it builds and passes it on in the Reply, so that the response of a slow reader moves to the spill file.
boost::asio::awaitable<ByteShare> take_response_memory(Node& node, std::size_t expected_bytes);

}  // namespace braid::broker
