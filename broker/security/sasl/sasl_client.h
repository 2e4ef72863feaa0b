#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/published.h"
#include "broker/security/sasl/jaas.h"
#include "broker/security/sasl/mechanism.h"
#include "broker/transport/security_config.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"

namespace braid::broker {

class BearerTokenSource;
class GssapiClient;
class KerberosLogin;
class KerberosTicket;
class Workers;

/// What a client logs in with. Any thread.
struct SaslClientCredentials {
  struct ScramKeys {
    ScramCredential credential;
    protocol::Bytes client_key;
  };

  SaslMechanism mechanism = SaslMechanism::kPlain;
  std::string user = {};
  std::string password = {};
  std::shared_ptr<BearerTokenSource> tokens = {};
  std::string extensions = {};             // as sasl_extensions_of() returns them
  std::vector<std::string> warnings = {};  // about ignored settings, for whoever loaded them to show
  /// A broker's configured user, for the peers that reject its generated password. It may be null.
  std::shared_ptr<const SaslClientCredentials> fallback = {};
  /// Derived for the last salt seen, so that only the first connection pays for PBKDF2.
  mutable Published<ScramKeys> scram_keys{std::make_shared<ScramKeys>()};
  std::shared_ptr<KerberosLogin> kerberos = {};
  std::string kerberos_host = {};  // set in the copy that a ClientLogin keeps for its connection
  /// Runs the steps of GSSAPI for a client on an event loop. It is last, so that it ends before what they use.
  std::shared_ptr<Workers> kerberos_worker = {};
};

/// `options` are those that load_login_options() returns. Only a broker `has_log` for Kerberos renewals.
Outcome<std::shared_ptr<SaslClientCredentials>> load_sasl_credentials(const SecurityConfig& config,
                                                                      SaslMechanism mechanism,
                                                                      const JaasOptions& options,
                                                                      const protocol::Clock& clock, bool has_log);

/// The client side of one login: until done(), send request() and pass the response to receive(). It does no I/O,
/// except that receive() reads files for GSSAPI.
class SaslClient {
 public:
  /// `credentials` must outlive this object. GSSAPI needs the `ticket` for the broker.
  explicit SaslClient(const SaslClientCredentials& credentials, std::shared_ptr<const KerberosTicket> ticket = {});

  bool done() const { return state_ == State::kDone; }
  /// A whole frame.
  protocol::ByteView request() const { return request_; }
  /// Takes a frame without its size prefix. Fails with a TransportErrc.
  protocol::Result<void> receive(protocol::ByteView frame);
  /// Once done: how long the broker will serve the connection. Zero is unlimited.
  std::chrono::milliseconds session_lifetime() const { return session_lifetime_; }
  /// After a failure: the broker's own explanation, shortened. It may be empty, and may hold any bytes.
  const std::string& server_remark() const { return server_remark_; }

 private:
  enum class State { kHandshake, kScramFirst, kGssapi, kLastMessage, kDone };

  protocol::Result<void> receive_handshake(protocol::ByteView frame);
  void send_first_message();
  protocol::Result<void> send_scram_proof(std::string_view challenge);
  protocol::Result<void> send_gssapi_message(std::string_view challenge);
  void send(std::string_view message, State next);

  const SaslClientCredentials& credentials_;
  State state_ = State::kHandshake;
  protocol::Bytes request_;
  std::shared_ptr<GssapiClient> gssapi_;
  std::string nonce_;
  std::string auth_message_;
  std::string expected_outcome_;  // the server's last message
  std::string server_remark_;
  std::chrono::milliseconds session_lifetime_{0};
};

}  // namespace braid::broker
