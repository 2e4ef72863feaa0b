#pragma once

#include <memory>
#include <string>

#include "broker/runtime/outcome.h"
#include "broker/transport/socket_channel.h"

namespace braid::broker {

class Config;
struct SaslClientCredentials;

/// How a client secures its connections. The default is plaintext without authentication.
struct ClientSecurity {
  std::shared_ptr<const TlsContext> tls = {};
  std::shared_ptr<const SaslClientCredentials> sasl = {};
};

/// Reads `security.protocol`, `ssl.*` and `sasl.*` from `config`, each behind `prefix`. It obtains no OAuth token yet.
Outcome<ClientSecurity> load_client_security(const Config& config, const std::string& prefix);

}  // namespace braid::broker
