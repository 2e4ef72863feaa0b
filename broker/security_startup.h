#pragma once

#include <boost/asio/awaitable.hpp>
#include <string>

#include "broker/metadata/service/metadata_log.h"
#include "broker/security/sasl/authentication.h"

namespace braid::broker {

/// Stores the bootstrap users and the secret of the SCRAM decoys, and lets `authentication` look up credentials in the
/// metadata, which must be loaded. Returns why the broker cannot start, or nothing. Lane only.
boost::asio::awaitable<std::string> start_authentication(Authentication& authentication, MetadataLog& metadata);

/// Stores the credential of this broker's generated password, unless it has none or the metadata has it already.
/// Returns why the broker cannot start, or nothing. Lane only.
boost::asio::awaitable<std::string> store_broker_credential(const Authentication& authentication,
                                                            MetadataLog& metadata);

}  // namespace braid::broker
