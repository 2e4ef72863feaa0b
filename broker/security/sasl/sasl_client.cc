#include "broker/security/sasl/sasl_client.h"

#include <algorithm>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/gssapi_exchange.h"
#include "broker/security/sasl/gssapi_settings.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/login_options.h"
#include "broker/security/sasl/sasl_client_options.h"
#include "broker/security/sasl/sasl_messages.h"
#include "broker/security/sasl/token_source.h"
#include "broker/transport/request_frame.h"
#include "broker/transport/transport_errc.h"
#include "protocol/messages/17_sasl_handshake.h"
#include "protocol/messages/36_sasl_authenticate.h"
#include "protocol/messages/decoded.h"

namespace braid::broker {

using protocol::ByteView;
using protocol::ErrorCode;
using protocol::Result;

namespace {

constexpr std::int16_t kSaslApiVersion = 1;  // of both requests

template <class Request>
protocol::Bytes sasl_request_frame(const Request& request) {
  return frame_request(Request::kApiKey, kSaslApiVersion, protocol::encode_to_bytes(request, kSaslApiVersion));
}

template <class Response>
Result<void> decode_sasl_response(ByteView frame, protocol::Arena& arena, Response& response) {
  TRY(const ByteView body, unframe_response(Response::kApiKey, kSaslApiVersion, frame));
  protocol::Reader in(body);
  TRY_DO(protocol::decode(in, kSaslApiVersion, arena, response));
  if (response.error_code == ErrorCode::kNone) return protocol::ok();
  if (response.error_code == ErrorCode::kIllegalSaslState) return make_error_code(TransportErrc::sasl_not_enabled);
  if (response.error_code == ErrorCode::kUnsupportedSaslMechanism)
    return make_error_code(TransportErrc::sasl_mechanism_not_enabled);
  return make_error_code(TransportErrc::sasl_credentials_rejected);
}

std::shared_ptr<const SaslClientCredentials::ScramKeys> derive_scram_keys(const SaslClientCredentials& credentials,
                                                                          ScramMechanism mechanism,
                                                                          const ScramServerFirst& first) {
  auto cached = credentials.scram_keys.load();
  if (cached->credential.salt == first.salt && cached->credential.iterations == first.iterations) return cached;
  const auto iterations = static_cast<std::int32_t>(first.iterations);
  const protocol::Bytes salted = salt_password(mechanism, credentials.password, first.salt, iterations);
  auto keys = std::make_shared<SaslClientCredentials::ScramKeys>();
  keys->credential = scram_credential_from_salted(mechanism, salted, first.salt, iterations);
  keys->client_key = scram_hmac(mechanism, salted, "Client Key");
  credentials.scram_keys.publish(keys);
  return keys;
}

}  // namespace

Outcome<std::shared_ptr<SaslClientCredentials>> load_sasl_credentials(const SecurityConfig& config,
                                                                      SaslMechanism mechanism,
                                                                      const JaasOptions& options,
                                                                      const protocol::Clock& clock, bool has_log) {
  auto credentials = std::make_shared<SaslClientCredentials>();
  credentials->mechanism = mechanism;
  Outcome<std::string> extensions = sasl_extensions_of(options, mechanism);
  if (extensions.has_error()) return config.problem("sasl.jaas.config", extensions.error().message);
  credentials->extensions = *std::move(extensions);
  if (mechanism == SaslMechanism::kOAuthBearer) {
    TRY(credentials->tokens, BearerTokenSource::load(config, options, clock));
    return credentials;
  }
  if (mechanism == SaslMechanism::kGssapi) {
    TRY(credentials->kerberos, load_kerberos_login(config, options, has_log));
    return credentials;
  }
  credentials->user = jaas_option(options, "username");
  credentials->password = jaas_option(options, "password");
  if (credentials->user.empty() || credentials->password.empty())
    return config.problem("sasl.jaas.config", "logging in to a broker needs the options username and password");
  return credentials;
}

SaslClient::SaslClient(const SaslClientCredentials& credentials, std::shared_ptr<const KerberosTicket> ticket)
    : credentials_(credentials) {
  if (ticket) gssapi_ = std::make_shared<GssapiClient>(std::move(ticket));
  protocol::SaslHandshakeRequest handshake;
  handshake.mechanism = mechanism_name(credentials.mechanism);
  request_ = sasl_request_frame(handshake);
}

Result<void> SaslClient::receive(ByteView frame) {
  using std::chrono::milliseconds;
  if (state_ == State::kHandshake) return receive_handshake(frame);
  protocol::Arena arena;
  protocol::SaslAuthenticateResponse response;
  const Result<void> decoded = decode_sasl_response(frame, arena, response);
  if (decoded.has_error()) {
    server_remark_ = excerpt(response.error_message.value_or(""));
    return decoded.error();
  }
  // OAUTHBEARER reports an error as a challenge.
  if (credentials_.mechanism == SaslMechanism::kOAuthBearer)
    server_remark_ = excerpt(protocol::as_text(response.auth_bytes));
  if (state_ == State::kScramFirst) return send_scram_proof(protocol::as_text(response.auth_bytes));
  if (state_ == State::kGssapi) return send_gssapi_message(protocol::as_text(response.auth_bytes));
  if (!equal_secrets(response.auth_bytes, protocol::as_bytes(expected_outcome_)))
    return make_error_code(as_scram(credentials_.mechanism) ? TransportErrc::sasl_server_not_authentic
                                                            : TransportErrc::sasl_credentials_rejected);
  session_lifetime_ = std::clamp(milliseconds(response.session_lifetime_ms), milliseconds(0), kSecurityDurationMax);
  state_ = State::kDone;
  return protocol::ok();
}

Result<void> SaslClient::receive_handshake(ByteView frame) {
  protocol::Arena arena;
  protocol::SaslHandshakeResponse response;
  const Result<void> decoded = decode_sasl_response(frame, arena, response);
  if (decoded.error() == make_error_code(TransportErrc::sasl_mechanism_not_enabled))
    server_remark_ = "it offers " + excerpt(join_list({response.mechanisms.begin(), response.mechanisms.end()}));
  TRY_DO(decoded);
  if (gssapi_) return send_gssapi_message({});
  send_first_message();
  return protocol::ok();
}

void SaslClient::send_first_message() {
  if (credentials_.mechanism == SaslMechanism::kPlain)
    return send('\0' + credentials_.user + '\0' + credentials_.password, State::kLastMessage);
  if (credentials_.mechanism == SaslMechanism::kOAuthBearer)
    return send("n,,\001auth=Bearer " + *credentials_.tokens->token() + "\001" + credentials_.extensions + "\001",
                State::kLastMessage);
  nonce_ = random_nonce();
  auth_message_.append("n=")
      .append(escape_sasl_name(credentials_.user))
      .append(",r=")
      .append(nonce_)
      .append(credentials_.extensions);
  send("n,," + auth_message_, State::kScramFirst);
}

Result<void> SaslClient::send_scram_proof(std::string_view challenge) {
  const auto first = parse_scram_server_first(challenge);
  if (!first || !first->nonce.starts_with(nonce_) || first->iterations < kScramIterationsMin ||
      first->iterations > kScramIterationsMax)
    return make_error_code(TransportErrc::sasl_server_not_authentic);
  const ScramMechanism mechanism = as_scram(credentials_.mechanism).value();
  const auto keys = derive_scram_keys(credentials_, mechanism, *first);
  std::string message = "c=biws,r=";  // "biws" is the header "n,," in base64
  message.append(first->nonce);
  auth_message_.append(",").append(challenge).append(",").append(message);
  const protocol::Bytes proof = apply_client_signature(mechanism, keys->credential, auth_message_, keys->client_key);
  expected_outcome_.append("v=").append(sasl_base64(scram_hmac(mechanism, keys->credential.server_key, auth_message_)));
  send(message.append(",p=").append(sasl_base64(proof)), State::kLastMessage);
  return protocol::ok();
}

Result<void> SaslClient::send_gssapi_message(std::string_view challenge) {
  const Outcome<std::string> message = gssapi_->respond(challenge);
  if (message.has_error()) {
    server_remark_ = message.error().message;
    return make_error_code(TransportErrc::kerberos_exchange_failed);
  }
  send(*message, gssapi_->has_sent_last_message() ? State::kLastMessage : State::kGssapi);
  return protocol::ok();
}

void SaslClient::send(std::string_view message, State next) {
  protocol::SaslAuthenticateRequest authenticate;
  authenticate.auth_bytes = protocol::as_bytes(message);
  request_ = sasl_request_frame(authenticate);
  state_ = next;
}

}  // namespace braid::broker
