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
  /// Derived for the last salt seen, so that only the first connection pays for PBKDF2.
  mutable Published<ScramKeys> scram_keys{std::make_shared<ScramKeys>()};
};

/// `options` are those that load_login_options() returns.
Outcome<std::shared_ptr<SaslClientCredentials>> load_sasl_credentials(const SecurityConfig& config,
                                                                      SaslMechanism mechanism,
                                                                      const JaasOptions& options,
                                                                      const protocol::Clock& clock);

/// The client side of one login, without I/O: until done(), send request() and pass the response to receive().
class SaslClient {
 public:
  /// `credentials` must outlive this object.
  explicit SaslClient(const SaslClientCredentials& credentials);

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
  enum class State { kHandshake, kScramFirst, kLastMessage, kDone };

  protocol::Result<void> receive_handshake(protocol::ByteView frame);
  void send_first_message();
  protocol::Result<void> send_scram_proof(std::string_view challenge);
  void send(std::string_view message, State next);

  const SaslClientCredentials& credentials_;
  State state_ = State::kHandshake;
  protocol::Bytes request_;
  std::string nonce_;
  std::string auth_message_;
  std::string expected_outcome_;  // the server's last message
  std::string server_remark_;
  std::chrono::milliseconds session_lifetime_{0};
};

}  // namespace braid::broker
