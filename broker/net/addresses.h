#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/address.hpp>
#include <string>

#include "broker/config/settings.h"

namespace braid::broker {

/// The form in which a client's address is counted and logged. An IPv4-mapped address becomes its IPv4 address.
std::string address_text(const boost::asio::ip::address& address);

/// Rewrites the keys of the per-address overrides to address_text(). A host name stands for all of its addresses,
/// except those with an override of their own. A name that does not resolve is logged and skipped. Does not block the
/// loop.
boost::asio::awaitable<ConnectionLimits> resolve_overrides(ConnectionLimits limits);

}  // namespace braid::broker
