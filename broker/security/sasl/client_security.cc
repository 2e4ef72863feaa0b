#include "broker/security/sasl/client_security.h"

#include <poll.h>

#include <algorithm>
#include <boost/asio/error.hpp>
#include <cerrno>
#include <limits>
#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/config_providers.h"
#include "broker/config/listeners.h"
#include "broker/config/value.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/sasl_client.h"
#include "broker/security/sasl/token_source.h"
#include "broker/transport/tls_context.h"
#include "broker/transport/transport_errc.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/reader.h"

namespace braid::broker {

using protocol::Result;

namespace {

/// Secures a channel with blocking calls that share one deadline.
class BlockingLogin {
 public:
  BlockingLogin(SocketChannel& channel, std::chrono::milliseconds timeout)
      : channel_(channel), deadline_(clock_.now() + std::min(timeout, kSecurityDurationMax)) {}

  Result<void> handshake(const TlsContext& tls, const std::string& host) {
    TRY_DO(channel_.start_tls(tls, host));
    while (true) {
      TRY(const HandshakeProgress progress, channel_.continue_handshake());
      if (progress == HandshakeProgress::kDone) return protocol::ok();
      TRY_DO(wait(progress == HandshakeProgress::kWantsRead ? POLLIN : POLLOUT));
    }
  }

  Result<void> authenticate(const SaslClientCredentials& credentials) {
    for (SaslClient client(credentials); !client.done();) {
      TRY_DO(write(client.request()));
      TRY(const protocol::Bytes prefix, read(protocol::kFramePrefixBytes));
      const std::int32_t size = protocol::Reader(prefix).i32();
      if (size < 0 || size > kSaslResponseBytesMax) return make_error_code(TransportErrc::unexpected_response);
      TRY(const protocol::Bytes frame, read(static_cast<std::size_t>(size)));
      TRY_DO(client.receive(frame));
    }
    return protocol::ok();
  }

 private:
  Result<void> wait(short events) {
    const std::int64_t left_ms = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - clock_.now()).count();
    if (left_ms <= 0) return boost::system::error_code(boost::asio::error::timed_out);
    pollfd watched{.fd = channel_.descriptor(), .events = events, .revents = 0};
    if (::poll(&watched, 1, static_cast<int>(std::min<std::int64_t>(left_ms, std::numeric_limits<int>::max()))) < 0)
      return boost::system::error_code(errno, boost::system::system_category());
    return protocol::ok();
  }

  Result<void> write(protocol::ByteView bytes) {
    while (!bytes.empty()) {
      TRY_DO(wait(POLLOUT));
      TRY(const std::size_t sent, channel_.try_write({&bytes, 1}));
      bytes = bytes.subspan(sent);
    }
    return protocol::ok();
  }

  Result<protocol::Bytes> read(std::size_t size) {
    protocol::Bytes bytes(size);
    for (protocol::MutableBytes rest = bytes; !rest.empty();) {
      if (!channel_.has_buffered_input()) {
        TRY_DO(wait(POLLIN));
      }
      TRY(const std::size_t received, channel_.try_read(rest));
      rest = rest.subspan(received);
    }
    return bytes;
  }

  SocketChannel& channel_;
  SystemClock clock_;
  const protocol::Instant deadline_;
};

}  // namespace

Outcome<ClientSecurity> load_client_security(const std::string& path) {
  ConfigFile file = load_config_file(path);
  if (!file.problem.empty()) return Failure{file.problem};
  Config config;
  for (ConfigEntry& entry : file.entries) {
    entry.value = std::string(trimmed(entry.value));
    config.set(std::move(entry));
  }
  ConfigProblems problems;
  resolve_config_providers(config, problems);
  if (!problems.empty()) return Failure{problems.front()};

  auto security = load_client_security(config, "");
  if (security.has_error()) return Failure{path + ": " + security.error().message};
  if (!security->sasl || !security->sasl->tokens) return security;
  if (const auto first = security->sasl->tokens->refresh(SystemClock()); first.has_error())
    return SecurityConfig(config).problem("sasl.oauthbearer.token.endpoint.url", first.error().message);
  return security;
}

Outcome<ClientSecurity> load_client_security(const Config& config, const std::string& prefix) {
  ClientSecurity security;
  const std::string protocol_key = prefix + "security.protocol";
  if (!config.given(protocol_key)) return security;
  const auto chosen = find_security_protocol(upper_case(config.text(protocol_key)));
  if (!chosen) return Failure{protocol_key + " must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"};
  if (chosen->tls) {
    TRY(security.tls, load_client_tls(config, prefix));
  }
  if (!chosen->sasl) return security;
  const std::string mechanism_key = prefix + "sasl.mechanism";
  const auto mechanism = find_sasl_mechanism(config.given(mechanism_key) ? config.text(mechanism_key) : "");
  if (!mechanism) return Failure{("set " + mechanism_key + "; ").append(kSupportedSaslMechanisms)};
  TRY(security.sasl, load_sasl_credentials(SecurityConfig(config, {prefix}), *mechanism, "", SystemClock()));
  return security;
}

Outcome<SocketChannel> secure_socket(const ClientSecurity& security, int descriptor, const std::string& host,
                                     std::chrono::milliseconds timeout) {
  SocketChannel channel(descriptor);
  BlockingLogin login(channel, timeout);
  if (security.tls) {
    if (const auto done = login.handshake(*security.tls, host); done.has_error())
      return Failure{std::string("TLS handshake failed: ").append(done.error().message())};
  }
  if (!security.sasl) return channel;
  if (security.sasl->tokens) {
    TRY_DO(security.sasl->tokens->refresh(SystemClock()));
  }
  if (const auto done = login.authenticate(*security.sasl); done.has_error())
    return Failure{std::string("cannot log in: ").append(done.error().message())};
  return channel;
}

}  // namespace braid::broker
