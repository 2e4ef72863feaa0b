// Each line of the input is a SASL message. The oracle: nobody logs in without the password or the signing key.
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/jwt.h"
#include "broker/security/sasl/jwt_validator.h"
#include "broker/security/sasl/sasl_exchange.h"
#include "broker/security/sasl/sasl_messages.h"
#include "broker/security/sasl/scram_decoys.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

/// The public keys are the base point of P-256, and an RSA modulus with all bits set.
std::shared_ptr<JwtValidator> validator_with_both_key_types() {
  std::string jwks = R"({"keys":[{"kty":"EC","crv":"P-256","x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",)"
                     R"("y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"},{"kty":"RSA","e":"AQAB","n":")";
  jwks.append(341, '_').append(R"(w"}]})");
  const int file = ::memfd_create("jwks", 0);
  protocol::check(::write(file, jwks.data(), jwks.size()) > 0, "the JWKS is written");
  Config config;
  const auto set = [&](const std::string& key, const std::string& value) {
    config.set({"sasl.oauthbearer." + key, value, ConfigOrigin::kFile, ""});
  };
  set("jwks.endpoint.url", std::string("file:/proc/self/fd/").append(std::to_string(file)));
  set("allow.unverified.issuer", "true");
  set("allow.unverified.audience", "true");
  const auto validator = JwtValidator::load(SecurityConfig(config), {}, {});
  protocol::check(validator.has_value(), "the JWKS is loaded");
  return *validator;
}

SaslListener listener_with_random_passwords() {
  const protocol::Bytes secret = scram_hash(ScramMechanism::kSha256, protocol::as_bytes(random_nonce()));
  SaslListener listener;
  listener.plain_password_hashes["user"] = secret;
  listener.scram_lookup = [secret](std::string_view user, ScramMechanism mechanism) {
    ScramDecoys decoys;
    decoys.add(mechanism, {.salt = protocol::Bytes(user.size() + 1, static_cast<std::byte>(user.size())),
                           .iterations = kScramIterationsMin});
    if (user != "user") return decoys.decoy("secret", user, mechanism);
    return scram_credential_from_salted(mechanism, secret, protocol::as_bytes("salt"), kScramIterationsMin);
  };
  listener.jwt_validator = validator_with_both_key_types();
  return listener;
}

void try_to_log_in(SaslMechanism mechanism, std::string_view lines) {
  static const SaslListener listener = listener_with_random_passwords();
  const auto exchange = start_sasl_exchange(listener, mechanism, "server");
  while (!lines.empty()) {
    const std::string_view message = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(lines.size(), message.size() + 1));
    const Outcome<SaslStep> step = exchange->respond(message, {});
    if (step.has_error()) return;
    protocol::check(!step->user, "a login needs the password");
    protocol::check(parse_scram_server_first(step->challenge).has_value(), "the server's challenge is well-formed");
  }
}

void parse_all(std::string_view text) {
  for (const auto mechanism :
       {SaslMechanism::kPlain, SaslMechanism::kScramSha256, SaslMechanism::kScramSha512, SaslMechanism::kOAuthBearer})
    try_to_log_in(mechanism, text);
  if (const auto first = parse_scram_server_first(text)) protocol::check(!first->nonce.empty(), "there is a nonce");
  const auto bearer = parse_bearer_message(text);
  if (const auto jwt = parse_jwt(bearer ? bearer->token : text))
    protocol::check(time_claim(jwt->claims, "exp").value_or(protocol::WallTime{}).milliseconds >= 0, "time is bounded");
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  braid::broker::parse_all({reinterpret_cast<const char*>(data), size});
  return 0;
}
