#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/listeners.h"
#include "broker/metrics/authentication_counters.h"
#include "broker/security/sasl/bootstrap_users.h"
#include "broker/security/sasl/client_security.h"
#include "broker/security/sasl/credential_refresher.h"
#include "broker/security/sasl/sasl_listener.h"
#include "broker/transport/principal_rules.h"

namespace braid::broker {

class DelegationTokenKey;

/// How a listener with TLS, SASL or both establishes who a client is.
struct ListenerSecurity {
  std::shared_ptr<TlsContext> tls;
  PrincipalRules principal_rules;
  bool asks_for_certificate = false;
  bool requires_certificate = false;
  std::optional<SaslListener> sasl;
  std::chrono::milliseconds timeout{};  // for the TLS handshake and the SASL login together
  std::chrono::milliseconds failure_delay{};
  mutable AuthenticationCounters counters;
};

/// The broker's certificates and credentials: those that its listeners check, and those that it presents to other
/// brokers and to etcd. After start(), any thread may call its const functions.
class Authentication {
 public:
  using Listeners = std::map<std::string, ListenerSecurity, std::less<>>;

  /// Until load(), every listener is plaintext. `clock` must outlive this object.
  explicit Authentication(const protocol::Clock& clock) : clock_(clock), refresher_(clock) {}

  /// Reads every store and JWKS that the configuration needs. Fails on a setting that cannot be honoured, but not
  /// for an identity provider that is unavailable.
  Outcome<> load(const Config& config, std::span<const ListenerSettings> listeners);
  /// The first failure of an identity provider or a KDC in load(), which is retried after start(). Empty if there was
  /// none.
  const std::string& provider_problem() const { return provider_problem_; }
  /// Lets clients use delegation tokens. Call it before the listeners start.
  void enable_tokens(std::shared_ptr<const DelegationTokenKey> key, const TokenLookup& token_lookup);
  /// Connects SCRAM to the stored credentials, and begins reloading. Call it before the listeners start.
  void start(const ScramLookup& scram_lookup);

  /// Null for a PLAINTEXT listener.
  const ListenerSecurity* find(std::string_view listener) const;
  const Listeners& secured_listeners() const { return listeners_; }
  const std::vector<BootstrapUser>& bootstrap_users() const { return bootstrap_users_; }
  /// Null without delegation.token.secret.key.
  const DelegationTokenKey* token_key() const { return token_key_.get(); }

  const std::string& inter_broker_listener_name() const { return inter_broker_listener_; }
  const ClientSecurity& inter_broker_security() const { return inter_broker_; }
  /// Null unless an etcd endpoint uses HTTPS.
  const std::shared_ptr<TlsContext>& etcd_tls() const { return etcd_tls_; }
  /// Null unless http.listener serves HTTPS.
  const std::shared_ptr<TlsContext>& http_tls() const { return http_tls_; }
  /// Null unless http.listener accepts Kerberos tickets.
  const KerberosAcceptor* http_kerberos() const { return http_kerberos_.get(); }

  /// Whether any listener authenticates its clients.
  bool required() const;
  /// Whether any listener accepts a PLAIN or SCRAM password without a client certificate.
  bool has_passwords() const;
  /// The principal, if such a listener would accept this password. Takes milliseconds, so not for an event loop.
  std::optional<std::string> check_password(std::string_view user, std::string_view password) const;

 private:
  Outcome<> load_listener(const Config& config, const ListenerSettings& settings);
  Outcome<> load_http(const Config& config);
  void fetch_from_provider(std::string name, CredentialRefresher::Refresh refresh);
  Outcome<> load_cluster_clients(const Config& config, std::span<const ListenerSettings> listeners);
  Outcome<> load_inter_broker_sasl(const SecurityConfig& config, const SaslListener& sasl);

  const protocol::Clock& clock_;
  Listeners listeners_;
  std::vector<BootstrapUser> bootstrap_users_;
  std::shared_ptr<const DelegationTokenKey> token_key_;
  std::string inter_broker_listener_;
  ClientSecurity inter_broker_;
  std::shared_ptr<TlsContext> etcd_tls_;
  std::shared_ptr<TlsContext> http_tls_;
  std::shared_ptr<const KerberosAcceptor> http_kerberos_;
  std::string provider_problem_;
  CredentialRefresher refresher_;
};

}  // namespace braid::broker
