#pragma once

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/security/sasl/limits.h"

namespace braid::broker {

/// The pauses between failed requests to an identity provider. They double up to kOAuthRetryInterval.
class OAuthBackoff {
 public:
  std::chrono::seconds next() { return std::exchange(pause_, std::min(2 * pause_, kOAuthRetryInterval)); }

 private:
  std::chrono::seconds pause_ = kCredentialCheckInterval;
};

}  // namespace braid::broker
