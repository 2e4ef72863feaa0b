#pragma once

#include <boost/asio/awaitable.hpp>

#include "broker/api/node.h"

namespace braid::broker {

/// Kafka reloads a listener's stores when `listener.name.NAME.ssl.*` keys are set to their current values. This removes
/// those keys from `change`, and reports whether the files are usable; CredentialRefresher loads them by itself. Any
/// other value is INVALID_REQUEST, so a client cannot make the broker open another file. The arguments must outlive the
/// call.
boost::asio::awaitable<ApiError> take_tls_reloads(Node& node, ConfigWish& change);

}  // namespace braid::broker
