#pragma once

#include <boost/asio/awaitable.hpp>
#include <string>

#include "broker/metadata/service/metadata_log.h"
#include "broker/security/acl/authorizer.h"
#include "broker/security/sasl/authentication.h"

namespace braid::broker {

/// Stores the bootstrap users and the secret of the SCRAM decoys, and lets `authentication` look up credentials in the
/// metadata, which must be loaded. Returns why the broker cannot start, or nothing. Lane only.
boost::asio::awaitable<std::string> start_authentication(Authentication& authentication, MetadataLog& metadata);

/// The credential of the password that this process has generated for inter.broker.user.enable, if it has. Lane only.
class BrokerCredential {
 public:
  /// The metadata must outlive this object.
  BrokerCredential(const Authentication& authentication, MetadataLog& metadata);

  /// Why the brokers could not replicate with such logins, or nothing.
  std::string check_rights(Authorizer& authorizer) const;
  /// Whether the feature level allows the credential, the metadata lacks it, and store() is not running.
  bool is_due() const;
  /// Stores it if it is due. Returns the problem, or nothing.
  boost::asio::awaitable<std::string> store();

 private:
  MetadataLog& metadata_;
  std::string key_;  // empty without a generated password
  std::string value_;
  bool is_storing_ = false;
};

}  // namespace braid::broker
