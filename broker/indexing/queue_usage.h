#pragma once

#include <boost/asio/awaitable.hpp>
#include <map>

#include "broker/partition/hosted_store.h"
#include "storage/commitlog/maintenance/queue_formats.h"
#include "storage/types.h"

namespace braid::broker {

using QueueUsages = std::map<storage::TopicId, storage::QueueUsage>;

/// Adds up the ConsumeQueues of each topic in the store, and lets the lane's other work run in between. The result is
/// empty if the store has no ConsumeQueues or has failed. Lane only.
boost::asio::awaitable<QueueUsages> measure_queues(const HostedStore& store);
/// The same for all topics together.
boost::asio::awaitable<storage::QueueUsage> measure_all_queues(const HostedStore& store);

}  // namespace braid::broker
