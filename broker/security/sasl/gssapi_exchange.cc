#include "broker/security/sasl/gssapi_exchange.h"

#include "broker/security/kerberos/kerberos_acceptor.h"

namespace braid::broker {
namespace {

/// A bit mask of security layers in which only "none" is set, and a buffer size of zero.
constexpr std::string_view kNoSecurityLayer{"\1\0\0\0", 4};

bool allows_no_security_layer(std::string_view message) {
  return message.size() >= kNoSecurityLayer.size() && (message.front() & kNoSecurityLayer.front()) != 0;
}

class GssapiExchange final : public SaslExchange {
 public:
  explicit GssapiExchange(std::shared_ptr<const KerberosAcceptor> acceptor) : acceptor_(std::move(acceptor)) {}

  Outcome<SaslStep> respond(std::string_view message, protocol::WallTime /*now*/) override {
    if (has_offered_layers_) return finish(message);
    if (user_.empty()) {
      TRY(KerberosAcceptor::Login login, acceptor_->accept(context_, message));
      user_ = std::move(login.user);
      if (!login.reply.empty()) return SaslStep{.challenge = std::move(login.reply)};
    } else if (!message.empty()) {
      return Failure{"the response to the broker's proof is not empty"};
    }
    has_offered_layers_ = true;
    TRY(std::string offer, context_.wrap(kNoSecurityLayer));
    return SaslStep{.challenge = std::move(offer)};
  }

 private:
  /// An authorization id may follow the choice. Kafka ignores it, so clients send anything, and the ticket decides.
  Outcome<SaslStep> finish(std::string_view message) {
    TRY(const std::string choice, context_.unwrap(message));
    if (!allows_no_security_layer(choice))
      return Failure{"the client requires a SASL security layer; use SASL_SSL for encryption"};
    return SaslStep{.user = user_};
  }

  const std::shared_ptr<const KerberosAcceptor> acceptor_;
  GssContext context_;
  std::string user_;
  bool has_offered_layers_ = false;
};

}  // namespace

std::unique_ptr<SaslExchange> start_gssapi_exchange(std::shared_ptr<const KerberosAcceptor> acceptor) {
  return std::make_unique<GssapiExchange>(std::move(acceptor));
}

Outcome<std::string> GssapiClient::respond(std::string_view challenge) {
  if (state_ == State::kTicket) {
    state_ = State::kProof;
    return context_.initiate(*ticket_);
  }
  if (state_ == State::kProof) {
    TRY_DO(context_.verify_service(*ticket_, challenge));
    state_ = State::kLayers;
    return std::string();
  }
  TRY(const std::string offer, context_.unwrap(challenge));
  if (!allows_no_security_layer(offer)) return Failure{"the broker requires a SASL security layer"};
  state_ = State::kDone;
  return context_.wrap(kNoSecurityLayer);
}

}  // namespace braid::broker
