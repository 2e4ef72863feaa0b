#pragma once

#include <cstdint>
#include <string>

#include "broker/client/delegation_tokens.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

struct TokenCommandOptions {
  client::TokenOrder order;     // to create a token
  std::string id;               // to renew or expire one
  std::int64_t period_ms = -1;  // -1: renew for the longest period, or expire at once
  bool shows_hmacs = false;
};

Outcome<> run_token_create(ClientSession& session, const TokenCommandOptions& options);
Outcome<> run_token_list(ClientSession& session, const TokenCommandOptions& options);
/// These two look up the HMAC by the id, so that it does not appear among the arguments.
Outcome<> run_token_renew(ClientSession& session, const TokenCommandOptions& options);
Outcome<> run_token_expire(ClientSession& session, const TokenCommandOptions& options);

}  // namespace braid::broker
