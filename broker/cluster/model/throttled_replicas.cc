#include "broker/cluster/model/throttled_replicas.h"

#include <algorithm>
#include <cstddef>

#include "broker/config/value.h"

namespace braid::broker {

ThrottledReplicas::ThrottledReplicas(std::string_view list) : all_(trimmed(list) == "*") {
  for (const std::string_view item : split_list(list)) {
    const std::size_t colon = item.find(':');
    if (colon == std::string_view::npos) continue;
    const auto partition = parse_integer(item.substr(0, colon));
    const auto broker = parse_integer(item.substr(colon + 1));
    if (partition && broker) replicas_.emplace_back(*partition, *broker);
  }
  std::ranges::sort(replicas_);
}

bool ThrottledReplicas::contains(std::int32_t partition, std::int32_t broker) const {
  return all_ || std::ranges::binary_search(replicas_, Replica{partition, broker});
}

}  // namespace braid::broker
