#include "broker/security/sasl/bootstrap_users.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>

#include "broker/config/value.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/mechanism.h"

namespace braid::broker {
namespace {

using UserAttributes = std::map<std::string_view, std::string>;

bool take_symbol(std::string_view& text, char symbol) {
  text = trimmed(text);
  if (!text.starts_with(symbol)) return false;
  text.remove_prefix(1);
  return true;
}

std::string_view take_before(std::string_view& text, std::string_view delimiters) {
  const std::string_view taken = text.substr(0, text.find_first_of(delimiters));
  text.remove_prefix(taken.size());
  return taken;
}

/// Removes the rest of a quoted value, in which two quotes stand for one. None if it is not closed.
std::optional<std::string> take_quoted_value(std::string_view& text) {
  std::string value(take_before(text, "\""));
  while (text.starts_with("\"\"")) {
    text.remove_prefix(2);
    value.append("\"").append(take_before(text, "\""));
  }
  return take_symbol(text, '"') ? std::optional(value) : std::nullopt;
}

/// Removes `=[key=value,key="value"]`.
std::optional<UserAttributes> take_user_attributes(std::string_view& text) {
  constexpr std::array<std::string_view, 5> kKnown{"name", "password", "iterations", "salt", "saltedpassword"};
  if (!take_symbol(text, '=') || !take_symbol(text, '[')) return std::nullopt;
  UserAttributes attributes;
  do {
    const std::string_view key = trimmed(take_before(text, "="));
    if (std::ranges::count(kKnown, key) == 0 || !take_symbol(text, '=')) return std::nullopt;
    const std::optional<std::string> value =
        take_symbol(text, '"') ? take_quoted_value(text) : std::string(trimmed(take_before(text, ",]")));
    if (!value) return std::nullopt;
    attributes[key] = *value;
  } while (take_symbol(text, ','));
  if (!take_symbol(text, ']')) return std::nullopt;
  return attributes;
}

Outcome<ScramCredential> credential_from(ScramMechanism mechanism, UserAttributes& given) {
  const std::int64_t count =
      given.contains("iterations") ? parse_integer(given["iterations"]).value_or(0) : kScramIterationsMin;
  if (count < kScramIterationsMin || count > kScramIterationsMax)
    return Failure{"iterations must be between 4096 and 16384"};
  const auto iterations = static_cast<std::int32_t>(count);
  const bool has_salt = given.contains("salt");
  const std::string random_salt = sasl_base64(protocol::as_bytes(random_nonce().substr(0, kScramSaltBytes)));
  const auto salt = from_sasl_base64(has_salt ? given["salt"] : random_salt);
  if (!salt) return Failure{"salt must be base64"};
  std::optional<protocol::Bytes> salted;
  if (!given["password"].empty()) {
    salted = salt_password(mechanism, given["password"], *salt, iterations);
  } else if (has_salt) {
    salted = from_sasl_base64(given["saltedpassword"]);
  }
  if (!salted) return Failure{"each user needs a password, or a salt and a saltedpassword in base64"};
  return scram_credential_from_salted(mechanism, *salted, *salt, iterations);
}

}  // namespace

Outcome<std::vector<BootstrapUser>> parse_bootstrap_users(std::string_view text) {
  std::vector<BootstrapUser> users;
  while (!trimmed(text).empty()) {
    const auto named = find_sasl_mechanism(trimmed(take_before(text, "=")));
    const auto mechanism = as_scram(named.value_or(SaslMechanism::kPlain));
    auto attributes = take_user_attributes(text);
    if (!mechanism || !attributes || (*attributes)["name"].empty())
      return Failure{"each item must be SCRAM-SHA-256=[name=NAME,password=PASSWORD], or SCRAM-SHA-512=[...]"};
    TRY(ScramCredential credential, credential_from(*mechanism, *attributes));
    users.push_back({(*attributes)["name"], *mechanism, std::move(credential)});
    take_symbol(text, ',');
  }
  return users;
}

}  // namespace braid::broker
