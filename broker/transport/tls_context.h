#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/runtime/published.h"
#include "broker/transport/security_config.h"
#include "protocol/base/clock.h"

struct ssl_ctx_st;

namespace braid::broker {

enum class TlsRole { kClient, kServer };

/// The certificate, trusted authorities and protocol settings from which TLS sessions are created. A reload affects
/// only later handshakes.
class TlsContext {
 public:
  struct Loaded {
    std::shared_ptr<ssl_ctx_st> native = {};
    bool verifies_host = true;
    std::optional<protocol::WallTime> expires_at = {};  // of the own certificate, if there is one
  };

  /// Reads the `ssl.*` keys and the files that they name. Fails on anything that cannot be honoured, including an
  /// expired certificate or a key that does not match it.
  static Outcome<std::shared_ptr<TlsContext>> load(SecurityConfig config, TlsRole role);
  TlsContext(SecurityConfig config, TlsRole role);

  /// Loads the stores again if their files changed, and returns whether it did. After a failure the
  /// previous stores stay in use. Reads files; one thread at a time.
  Outcome<bool> reload_if_changed();

  /// Any thread.
  std::shared_ptr<const Loaded> current() const { return loaded_.load(); }
  const SecurityConfig& config() const { return config_; }
  TlsRole role() const { return role_; }

 private:
  const SecurityConfig config_;
  const TlsRole role_;
  Published<Loaded> loaded_;
  std::string loaded_digest_;  // of the files in use
};

/// A client context from the keys `prefix` + "ssl.*". Without a trust store it trusts the system's authorities.
Outcome<std::shared_ptr<TlsContext>> load_client_tls(const Config& config, std::string_view prefix);

}  // namespace braid::broker
