// Each line of the input is a SASL message. The oracle: nobody logs in without the password.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/jwt.h"
#include "broker/security/sasl/sasl_exchange.h"
#include "broker/security/sasl/sasl_messages.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

SaslListener listener_with_random_passwords() {
  const protocol::Bytes secret = scram_hash(ScramMechanism::kSha256, protocol::as_bytes(random_nonce()));
  SaslListener listener;
  listener.plain_password_hashes["user"] = secret;
  listener.scram_lookup = [secret](std::string_view user, ScramMechanism mechanism) -> std::optional<ScramCredential> {
    if (user != "user") return std::nullopt;
    return scram_credential_from_salted(mechanism, secret, protocol::as_bytes("salt"), kScramIterationsMin);
  };
  return listener;
}

void try_to_log_in(SaslMechanism mechanism, std::string_view lines) {
  static const SaslListener listener = listener_with_random_passwords();
  const auto exchange = start_sasl_exchange(listener, mechanism, "server");
  while (!lines.empty()) {
    const std::string_view message = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(lines.size(), message.size() + 1));
    const OrProblem<SaslStep> step = exchange->respond(message, {});
    if (step.has_error()) return;
    protocol::check(!step->user, "a login needs the password");
    protocol::check(parse_scram_server_first(step->challenge).has_value(), "the server's challenge is well-formed");
  }
}

void parse_all(std::string_view text) {
  for (const auto mechanism : {SaslMechanism::kPlain, SaslMechanism::kScramSha256, SaslMechanism::kScramSha512})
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
