#include "broker/security/sasl/sasl_exchange.h"

#include <utility>

#include "broker/config/excerpt.h"
#include "broker/security/sasl/broker_user.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/gssapi_exchange.h"
#include "broker/security/sasl/jwt_validator.h"
#include "broker/security/sasl/sasl_messages.h"

namespace braid::broker {
namespace {

Failure malformed_message() { return {"the message is malformed"}; }

Failure wrong_password(std::string_view user, bool user_exists) {
  return {std::string(user_exists ? "wrong password for user " : "unknown user ").append(excerpt(user))};
}

Outcome<> forbid_impersonation(std::string_view authorization_id, std::string_view user) {
  if (authorization_id.empty() || authorization_id == user) return {};
  return Failure{std::string("the authorization id differs from the user name ").append(excerpt(user))};
}

class PlainExchange final : public SaslExchange {
 public:
  explicit PlainExchange(const SaslListener& listener) : listener_(listener) {}

  Outcome<SaslStep> respond(std::string_view message, protocol::WallTime /*now*/) override {
    const auto login = parse_plain_message(message);
    if (!login) return malformed_message();
    if (!listener_.has_plain_password(login->user, login->password))
      return wrong_password(login->user, listener_.plain_password_hashes.contains(login->user));
    TRY_DO(forbid_impersonation(login->authorization_id, login->user));
    return SaslStep{.user = std::string(login->user)};
  }

 private:
  const SaslListener& listener_;
};

class ScramExchange final : public SaslExchange {
 public:
  ScramExchange(const SaslListener& listener, ScramMechanism mechanism, std::string nonce)
      : listener_(listener), mechanism_(mechanism), server_nonce_(std::move(nonce)) {}

  Outcome<SaslStep> respond(std::string_view message, protocol::WallTime now) override {
    return auth_message_.empty() ? respond_to_first(message, now) : respond_to_final(message, now);
  }

 private:
  /// A user logs in like the owner of a token that never expires.
  Outcome<TokenLogin> find_login(protocol::WallTime now) const {
    if (!uses_token_)
      return TokenLogin{.user = is_broker_login(user_) ? std::string(kBrokerUser) : user_,
                        .credential = listener_.scram_lookup(user_, mechanism_)};
    if (!listener_.token_lookup) return Failure{"delegation tokens need delegation.token.secret.key"};
    return listener_.token_lookup(user_, mechanism_, now);
  }

  Outcome<SaslStep> respond_to_first(std::string_view message, protocol::WallTime now) {
    const auto first = parse_scram_client_first(message);
    if (!first) return malformed_message();
    TRY_DO(forbid_impersonation(first->authorization_id, first->user));
    user_ = first->user;
    uses_token_ = first->uses_delegation_token;
    client_nonce_ = first->nonce;
    channel_binding_ = sasl_base64(protocol::as_bytes(first->gs2_header));
    TRY(const TokenLogin login, find_login(now));
    const ScramCredential& credential = login.credential;
    std::string challenge = "r=" + client_nonce_;
    challenge.append(server_nonce_).append(",s=").append(sasl_base64(credential.salt));
    challenge.append(",i=").append(std::to_string(credential.iterations));
    auth_message_.append(first->bare).append(",").append(challenge).append(",");
    return SaslStep{.challenge = std::move(challenge)};
  }

  Outcome<SaslStep> respond_to_final(std::string_view message, protocol::WallTime now) {
    const auto last = parse_scram_client_final(message);
    if (!last) return malformed_message();
    // Older releases of librdkafka repeat their own nonce before the combined one. That still binds the server's.
    const std::string nonce = client_nonce_ + server_nonce_;
    if (last->nonce != nonce && last->nonce != client_nonce_ + nonce) return Failure{"the nonce has changed"};
    if (last->channel_binding != channel_binding_) return Failure{"the channel binding has changed"};
    auth_message_.append(last->without_proof);
    // Looked up again, so that a half-finished exchange does not outlive a deleted user or a revoked token.
    TRY(const TokenLogin login, find_login(now));
    const ScramCredential& credential = login.credential;
    const protocol::Bytes client_key = apply_client_signature(mechanism_, credential, auth_message_, last->proof);
    if (!equal_secrets(scram_hash(mechanism_, client_key), credential.stored_key))
      return uses_token_ ? Failure{"wrong HMAC for the delegation token " + user_}
                         : wrong_password(user_, !credential.stored_key.empty());
    const std::string signature = sasl_base64(scram_hmac(mechanism_, credential.server_key, auth_message_));
    return SaslStep{.challenge = "v=" + signature,
                    .user = login.user,
                    .credential_lifetime = login.lifetime,
                    .delegation_token_id = uses_token_ ? user_ : std::string()};
  }

  const SaslListener& listener_;
  const ScramMechanism mechanism_;
  const std::string server_nonce_;
  std::string client_nonce_;
  std::string channel_binding_;
  std::string user_;  // or the id of a delegation token
  bool uses_token_ = false;
  std::string auth_message_;
};

class BearerExchange final : public SaslExchange {
 public:
  explicit BearerExchange(JwtValidator& validator) : validator_(validator) {}

  Outcome<SaslStep> respond(std::string_view message, protocol::WallTime now) override {
    const auto login = parse_bearer_message(message);
    if (!login) return malformed_message();
    TRY(ValidToken token, validator_.validate(login->token, now));
    TRY_DO(forbid_impersonation(login->authorization_id, token.subject));
    return SaslStep{.user = std::move(token.subject), .credential_lifetime = token.lifetime};
  }

 private:
  JwtValidator& validator_;
};

}  // namespace

std::unique_ptr<SaslExchange> start_sasl_exchange(const SaslListener& listener, SaslMechanism mechanism,
                                                  std::string nonce) {
  if (const auto scram = as_scram(mechanism))
    return std::make_unique<ScramExchange>(listener, *scram, std::move(nonce));
  if (mechanism == SaslMechanism::kPlain) return std::make_unique<PlainExchange>(listener);
  if (mechanism == SaslMechanism::kGssapi) return start_gssapi_exchange(listener.kerberos);
  return std::make_unique<BearerExchange>(*listener.jwt_validator);
}

}  // namespace braid::broker
