#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>

namespace braid::broker {

struct Node;
struct TieringStatus;

/// Null unless the broker has an object store or some topic is tiered. Lane.
boost::asio::awaitable<std::shared_ptr<const TieringStatus>> tiering_figures(const Node& node);

}  // namespace braid::broker
