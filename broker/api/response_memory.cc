#include "broker/api/response_memory.h"

#include <algorithm>

#include "broker/api/node.h"
#include "broker/runtime/wake.h"

namespace braid::broker {

boost::asio::awaitable<ByteShare> take_response_memory(Node& node, std::size_t expected_bytes) {
  ByteBudget& budget = node.fetch_bytes;
  const std::size_t bytes = std::min(expected_bytes, budget.limit_bytes() / 2);
  if (!budget.try_take(bytes)) {
    Wake granted(node.lane.loop());
    budget.wait(bytes, 0, node.lane.loop(), [&granted] { granted.now(); });
    co_await granted.wait();
  }
  co_return ByteShare(budget, bytes);
}

}  // namespace braid::broker
