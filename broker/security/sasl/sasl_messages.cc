#include "broker/security/sasl/sasl_messages.h"

#include <algorithm>
#include <utility>

#include "broker/config/value.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/limits.h"

namespace braid::broker {
namespace {

/// Removes and returns the text before the next separator, or all of it.
std::string_view take_field(std::string_view& text, char separator = ',') {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

/// Removes the next field. Returns its value, or an empty one if it does not start with `prefix`.
std::string_view take_attribute(std::string_view& text, std::string_view prefix) {
  const std::string_view field = take_field(text);
  return field.starts_with(prefix) ? field.substr(prefix.size()) : std::string_view{};
}

std::optional<std::string> unescape_sasl_name(std::string_view text) {
  std::string name;
  while (!text.empty()) {
    if (text.starts_with("=2C") || text.starts_with("=3D")) {
      name += text[1] == '2' ? ',' : '=';
      text.remove_prefix(3);
      continue;
    }
    if (text.front() == '=' || text.front() == '\0') return std::nullopt;
    name += text.front();
    text.remove_prefix(1);
  }
  return name;
}

/// Removes a GS2 header without channel binding, and returns its authorization id, which may be empty.
std::optional<std::string> take_gs2_header(std::string_view& text) {
  const std::string_view binding = take_field(text);
  const std::string_view id = take_field(text);
  if ((binding != "n" && binding != "y") || !(id.empty() || id.starts_with("a="))) return std::nullopt;
  return unescape_sasl_name(id.substr(id.empty() ? 0 : 2));
}

}  // namespace

std::optional<PlainMessage> parse_plain_message(std::string_view text) {
  if (std::ranges::count(text, '\0') != 2) return std::nullopt;
  const std::string_view authorization_id = take_field(text, '\0');
  const std::string_view user = take_field(text, '\0');
  if (user.empty() || text.empty()) return std::nullopt;
  return PlainMessage{authorization_id, user, text};
}

std::optional<ScramClientFirst> parse_scram_client_first(std::string_view text) {
  if (text.size() > kScramMessageBytesMax) return std::nullopt;
  std::string_view rest = text;
  auto authorization_id = take_gs2_header(rest);
  const std::string_view bare = rest;
  auto user = unescape_sasl_name(take_attribute(rest, "n="));
  const std::string_view nonce = take_attribute(rest, "r=");
  if (!authorization_id || !user || user->empty() || nonce.empty()) return std::nullopt;
  ScramClientFirst message{text.substr(0, text.size() - bare.size()), bare, *std::move(authorization_id),
                           *std::move(user), nonce};
  while (!rest.empty())
    if (equal_ignoring_case(take_field(rest), "tokenauth=true")) message.uses_delegation_token = true;
  return message;
}

std::optional<ScramServerFirst> parse_scram_server_first(std::string_view text) {
  const std::string_view nonce = take_attribute(text, "r=");
  auto salt = from_sasl_base64(take_attribute(text, "s="));
  const auto iterations = parse_integer(take_attribute(text, "i="));
  if (nonce.empty() || !salt || !iterations) return std::nullopt;
  return ScramServerFirst{nonce, *std::move(salt), *iterations};
}

std::optional<ScramClientFinal> parse_scram_client_final(std::string_view text) {
  constexpr std::string_view kProof = ",p=";
  const std::size_t proof_at = text.rfind(kProof);
  if (text.size() > kScramMessageBytesMax || proof_at == std::string_view::npos) return std::nullopt;
  auto proof = from_sasl_base64(text.substr(proof_at + kProof.size()));
  std::string_view rest = text.substr(0, proof_at);
  const std::string_view channel_binding = take_attribute(rest, "c=");
  const std::string_view nonce = take_attribute(rest, "r=");
  if (channel_binding.empty() || nonce.empty() || !proof) return std::nullopt;
  return ScramClientFinal{text.substr(0, proof_at), channel_binding, nonce, *std::move(proof)};
}

std::optional<BearerMessage> parse_bearer_message(std::string_view text) {
  constexpr std::string_view kAuth = "auth=Bearer ";
  auto authorization_id = take_gs2_header(text);
  if (!authorization_id || !text.starts_with('\x01') || !text.ends_with("\x01\x01")) return std::nullopt;
  while (!text.empty()) {
    const std::string_view pair = take_field(text, '\x01');
    if (equal_ignoring_case(pair.substr(0, kAuth.size()), kAuth))
      return BearerMessage{*std::move(authorization_id), trimmed(pair.substr(kAuth.size()))};
  }
  return std::nullopt;
}

std::string escape_sasl_name(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == ',' || c == '=') {
      text += c == ',' ? "=2C" : "=3D";
    } else {
      text += c;
    }
  }
  return text;
}

}  // namespace braid::broker
