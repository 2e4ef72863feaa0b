#pragma once

#include <boost/asio/awaitable.hpp>

#include "broker/api/node.h"

namespace braid::broker {

/// Writes a SubscriptionStart for each topic that a group of this broker subscribes to for the first time. A start that
/// cannot be written yet, because of the feature level, the disk or an unavailable partition, is retried, and then has
/// the ends of that later moment. Runs on the lane for as long as the node lives.
boost::asio::awaitable<void> record_subscription_starts(const Node& node);

}  // namespace braid::broker
