#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>

#include "broker/api/node.h"
#include "broker/http/metrics_snapshot.h"

namespace braid::broker {

/// Adds what the lane owns: topics, partitions, groups, the log. On the lane, which does other things in between: some
/// 100 ns a partition and a committed offset, kFiguresAtOnceMax in one turn. `node` outlives it.
boost::asio::awaitable<void> add_store_figures(const Node& node, std::shared_ptr<MetricsSnapshot> snapshot);

}  // namespace braid::broker
