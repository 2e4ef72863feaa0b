#pragma once

#include <string_view>

#include "broker/config/config.h"

namespace braid::broker {

/// The one value of replica.selector.class that Braid implements.
inline constexpr std::string_view kRackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

inline bool selects_by_rack(const Config& broker) {
  return broker.text("replica.selector.class") == kRackAwareSelector;
}

}  // namespace braid::broker
