#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/client/cluster.h"

namespace braid::client {

/// A delegation token as its holder knows it. Principals have the form "User:NAME".
struct IssuedToken {
  std::string id = {};
  protocol::Bytes hmac = {};
  std::string owner = {};
  std::string requester = {};  // empty if the broker does not name it
  std::vector<std::string> renewers = {};
  std::int64_t issue_ms = 0;
  std::int64_t expiry_ms = 0;
  std::int64_t max_ms = 0;
};

/// Users are named without a type.
struct TokenOrder {
  std::string owner = {};  // empty: the caller
  std::vector<std::string> renewers = {};
  std::int64_t lifetime_ms = -1;  // -1: the longest that the brokers allow
};

Outcome<IssuedToken> create_token(Cluster& cluster, const TokenOrder& order, const Deadline& deadline);
/// The tokens that the caller may see.
Outcome<std::vector<IssuedToken>> describe_tokens_on(Connection& broker, const Deadline& deadline);

/// Both return the new expiry. A period of -1 renews the token for the longest period, or removes it.
Outcome<std::int64_t> renew_token(Cluster& cluster, const IssuedToken& token, std::int64_t period_ms,
                                  const Deadline& deadline);
Outcome<std::int64_t> expire_token(Cluster& cluster, const IssuedToken& token, std::int64_t period_ms,
                                   const Deadline& deadline);

}  // namespace braid::client
