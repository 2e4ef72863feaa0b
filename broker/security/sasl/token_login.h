#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/security/sasl/scram_credential.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// What a SCRAM login with `tokenauth=true` must prove, and whom it authenticates.
struct TokenLogin {
  std::string user = {};  // the token's owner
  ScramCredential credential = {};
  std::optional<std::chrono::milliseconds> lifetime = {};  // until the token expires; positive
};

/// Finds a delegation token that is valid now. The failure is for the log. Called from any thread.
using TokenLookup =
    std::function<Outcome<TokenLogin>(std::string_view id, ScramMechanism mechanism, protocol::WallTime now)>;

}  // namespace braid::broker
