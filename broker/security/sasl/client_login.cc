#include "broker/security/sasl/client_login.h"

#include <poll.h>

#include <algorithm>
#include <boost/asio/error.hpp>
#include <cerrno>
#include <limits>

#include "broker/runtime/system_clock.h"
#include "broker/security/kerberos/kerberos_login.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/sasl_client.h"
#include "broker/security/sasl/token_source.h"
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

  Result<void> authenticate(SaslClient& client) {
    while (!client.done()) {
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

Outcome<SocketChannel> ClientLogin::start(int descriptor, const std::string& host, std::chrono::milliseconds timeout) {
  const SystemClock clock;
  const protocol::Instant deadline = clock.now() + std::min(timeout, kSecurityDurationMax);
  SocketChannel channel(descriptor);
  if (security_.tls) {
    if (const auto done = BlockingLogin(channel, timeout).handshake(*security_.tls, host); done.has_error())
      return Failure{std::string("TLS handshake failed: ").append(done.error().message())};
  }
  if (security_.sasl && security_.sasl->kerberos) {
    auto own = std::make_shared<SaslClientCredentials>();
    own->mechanism = SaslMechanism::kGssapi;
    own->kerberos = security_.sasl->kerberos;
    own->kerberos_host = host;
    security_.sasl = std::move(own);
  }
  if (security_.sasl) {
    TRY_DO(renew(channel, std::chrono::ceil<std::chrono::milliseconds>(deadline - clock.now())));
  }
  return channel;
}

bool ClientLogin::needs_renewal() const { return renew_at_ && SystemClock().now() >= *renew_at_; }

Outcome<> ClientLogin::renew(SocketChannel& channel, std::chrono::milliseconds timeout) {
  const SystemClock clock;
  BlockingLogin login(channel, timeout);
  renew_at_.reset();
  std::string remark;
  if (BearerTokenSource* const tokens = security_.sasl->tokens.get()) {
    // The previous token may still be valid while the identity provider is down.
    if (const auto refreshed = tokens->refresh(clock); refreshed.has_error())
      remark = "; cannot obtain a token: " + refreshed.error().message;
    if (tokens->token()->empty()) return Failure{"cannot log in without an OAuth token" + remark};
  }
  KerberosLogin* const kerberos = security_.sasl->kerberos.get();
  const Outcome<KerberosTicket::Pointer> ticket =
      kerberos != nullptr ? kerberos->await_ticket(security_.sasl->kerberos_host, timeout) : KerberosTicket::Pointer();
  if (ticket.has_error()) return Failure{"cannot log in with Kerberos: " + ticket.error().message};
  const protocol::Instant started = clock.now();
  SaslClient client(*security_.sasl, *ticket);
  if (const auto done = login.authenticate(client); done.has_error()) {
    std::string message = std::string("cannot log in: ").append(done.error().message());
    if (!client.server_remark().empty()) message.append(" (").append(client.server_remark()).append(")");
    if (kerberos != nullptr) kerberos->note_rejection(security_.sasl->kerberos_host, message);
    return Failure{message.append(remark)};
  }
  if (client.session_lifetime().count() > 0) renew_at_ = started + client.session_lifetime() / 2;
  return {};
}

}  // namespace braid::broker
