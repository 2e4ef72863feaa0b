#include "broker/security/sasl/jwt_validator.h"

#include <cjose/cjose.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <optional>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/jwt.h"
#include "broker/security/sasl/limits.h"
#include "broker/transport/c_handle.h"

namespace braid::broker {

using std::chrono::milliseconds;

namespace {

// cjose aborts the process on some malformed base64. It therefore sees only keys and tokens whose encoding has been
// checked here, and only signatures of the size that their key implies.

struct VerificationKey {
  std::string id;
  std::string algorithm;  // empty: any that suits the key's type
  bool is_rsa = false;
  std::size_t signature_bytes = 0;
  CHandle<cjose_jwk_t, cjose_jwk_release> key = {};
};

/// Nothing for a key that is malformed, symmetric, too short, or not meant for signatures.
std::optional<VerificationKey> parse_jwk(const boost::json::object& jwk) {
  constexpr std::size_t kRsaBitsMin = 2048;
  const std::string_view type = string_claim(jwk, "kty");
  if ((type != "RSA" && type != "EC") || string_claim(jwk, "use") == "enc") return std::nullopt;
  VerificationKey parsed{std::string(string_claim(jwk, "kid")), std::string(string_claim(jwk, "alg")), type == "RSA"};
  boost::json::object checked;
  checked["kty"] = type;
  checked["crv"] = string_claim(jwk, "crv");
  for (const char* const name : {parsed.is_rsa ? "n" : "x", parsed.is_rsa ? "e" : "y"}) {
    std::string_view number = string_claim(jwk, name);
    number = number.substr(0, number.find('='));  // some providers pad
    if (!from_jwt_base64(number)) return std::nullopt;
    checked[name] = number;
  }
  const std::string text = boost::json::serialize(checked);
  parsed.key.reset(cjose_jwk_import(text.c_str(), text.size(), nullptr));
  if (!parsed.key) return std::nullopt;
  const std::size_t bits = cjose_jwk_get_keysize(parsed.key.get(), nullptr);
  if (parsed.is_rsa && bits < kRsaBitsMin) return std::nullopt;
  parsed.signature_bytes = (bits + 7) / 8 * (parsed.is_rsa ? 1U : 2U);
  return parsed;
}

std::vector<VerificationKey> parse_jwks(std::string_view document) {
  std::vector<VerificationKey> keys;
  const boost::json::object root = parse_oauth_object(document);
  const boost::json::value* const listed = root.if_contains("keys");
  if (listed == nullptr || !listed->is_array()) return keys;
  for (const boost::json::value& item : listed->get_array()) {
    if (!item.is_object()) continue;
    if (auto parsed = parse_jwk(item.get_object())) keys.push_back(*std::move(parsed));
  }
  return keys;
}

}  // namespace

struct JwtValidator::KeySet {
  std::string document;
  std::vector<VerificationKey> keys;
};

JwtValidator::JwtValidator(const SecurityConfig& config, OAuthEndpoint endpoint)
    : endpoint_(std::move(endpoint)),
      issuer_(config.text("sasl.oauthbearer.expected.issuer")),
      audiences_(config.text("sasl.oauthbearer.expected.audience")),
      subject_claim_(config.text("sasl.oauthbearer.sub.claim.name")),
      clock_skew_(std::chrono::seconds(config.integer("sasl.oauthbearer.clock.skew.seconds"))),
      refresh_interval_(std::clamp(milliseconds(config.integer("sasl.oauthbearer.jwks.endpoint.refresh.ms")),
                                   milliseconds(0), kSecurityDurationMax)),
      keys_(std::make_shared<KeySet>()) {}

OrProblem<std::shared_ptr<JwtValidator>> JwtValidator::load(const SecurityConfig& config, const JaasOptions& options,
                                                            protocol::Instant now) {
  constexpr std::string_view kUrl = "sasl.oauthbearer.jwks.endpoint.url";
  if (config.text(kUrl).empty())
    return config.problem(kUrl, "OAUTHBEARER needs a JWKS, because unsigned tokens are not accepted");
  for (const std::string claim : {"issuer", "audience"}) {
    const std::string expected = "sasl.oauthbearer.expected." + claim;
    const std::string waiver = "sasl.oauthbearer.allow.unverified." + claim;
    if (config.text(expected).empty() && !config.boolean(waiver))
      return config.problem(expected, std::string("set it, or accept any with ").append(waiver).append("=true"));
  }
  TRY(OAuthEndpoint endpoint, OAuthEndpoint::load(config, kUrl, options));
  auto validator = std::make_shared<JwtValidator>(config, std::move(endpoint));
  if (const auto fetched = validator->fetch_keys(); fetched.has_error())
    return config.problem(kUrl, fetched.error().text);
  validator->refresh_at_ = now + validator->refresh_interval_;
  return validator;
}

OrProblem<bool> JwtValidator::refresh(protocol::Instant now) {
  if (!endpoint_.is_file() && now < refresh_at_ && !(wants_refresh_ && now >= retry_allowed_at_)) return false;
  refresh_at_ = now + refresh_interval_;
  retry_allowed_at_ = now + kOAuthRetryInterval;
  OrProblem<bool> changed = fetch_keys();
  wants_refresh_ = changed.has_error();
  return changed;
}

OrProblem<bool> JwtValidator::fetch_keys() {
  auto fetched = std::make_shared<KeySet>();
  TRY(fetched->document, endpoint_.get());
  if (!fetched->document.empty() && fetched->document == keys_.load()->document) return false;
  fetched->keys = parse_jwks(fetched->document);
  if (fetched->keys.empty())
    return SecurityProblem{"the document is not a JWKS with an EC key or an RSA key of at least 2048 bits"};
  keys_.publish(std::move(fetched));
  return true;
}

OrProblem<> JwtValidator::verify_signature(std::string_view token, const UnverifiedJwt& jwt) {
  // Neither "none" nor HMAC, for which a public key could be passed off as the secret.
  constexpr std::array<std::string_view, 9> kAlgorithms{"RS256", "RS384", "RS512", "PS256", "PS384",
                                                        "PS512", "ES256", "ES384", "ES512"};
  const std::string_view algorithm = string_claim(jwt.header, "alg");
  if (std::ranges::count(kAlgorithms, algorithm) == 0)
    return SecurityProblem{"the token is not signed with RSA or ECDSA"};
  if (jwt.header.contains("crit")) return SecurityProblem{"the token has an unsupported critical header"};
  const std::string_view id = string_claim(jwt.header, "kid");
  const std::string terminated(token);
  const auto set = keys_.load();
  bool known = false;
  for (const VerificationKey& candidate : set->keys) {
    if (!id.empty() && candidate.id != id) continue;
    known = true;
    if (candidate.is_rsa == algorithm.starts_with("ES") || candidate.signature_bytes != jwt.signature_bytes) continue;
    if (!candidate.algorithm.empty() && candidate.algorithm != algorithm) continue;
    const CHandle<cjose_jws_t, cjose_jws_release> jws(cjose_jws_import(terminated.c_str(), terminated.size(), nullptr));
    if (jws && cjose_jws_verify(jws.get(), candidate.key.get(), nullptr)) return {};
    ERR_clear_error();  // TLS on this thread must not take it for its own
  }
  if (known) return SecurityProblem{"the token's signature is invalid"};
  wants_refresh_ = true;
  return SecurityProblem{std::string("the JWKS has no key with the token's key id ").append(excerpt(id))};
}

bool JwtValidator::has_expected_audience(const UnverifiedJwt& jwt) const {
  const std::vector<std::string_view> expected = split_list(audiences_);
  const auto is_expected = [&](const boost::json::value& audience) {
    return audience.is_string() && std::ranges::count(expected, std::string_view(audience.get_string())) > 0;
  };
  const boost::json::value* const claim = jwt.claims.if_contains("aud");
  if (claim == nullptr) return false;
  return claim->is_array() ? std::ranges::any_of(claim->get_array(), is_expected) : is_expected(*claim);
}

OrProblem<ValidToken> JwtValidator::validate(std::string_view token, protocol::WallTime now) {
  const std::optional<UnverifiedJwt> jwt = parse_jwt(token);
  if (!jwt) return SecurityProblem{"the token is not a JWT"};
  TRY_DO(verify_signature(token, *jwt));

  const auto expiry = time_claim(jwt->claims, "exp");
  if (!expiry) return SecurityProblem{"the token has no exp claim"};
  const milliseconds remaining(expiry->milliseconds - now.milliseconds);
  if (remaining + clock_skew_ <= milliseconds(0)) return SecurityProblem{"the token has expired"};
  const auto start = time_claim(jwt->claims, "nbf");
  if (jwt->claims.contains("nbf") && (!start || milliseconds(start->milliseconds - now.milliseconds) > clock_skew_))
    return SecurityProblem{"the token is not valid yet"};
  if (const std::string_view issuer = string_claim(jwt->claims, "iss"); !issuer_.empty() && issuer != issuer_)
    return SecurityProblem{std::string("the token has the unexpected issuer ").append(excerpt(issuer))};
  if (!audiences_.empty() && !has_expected_audience(*jwt))
    return SecurityProblem{"the token's audience is not in sasl.oauthbearer.expected.audience"};
  const std::string_view subject = string_claim(jwt->claims, subject_claim_);
  if (trimmed(subject).empty()) return SecurityProblem{"the token has no " + subject_claim_ + " claim"};
  const milliseconds lifetime = remaining > milliseconds(0) ? remaining : remaining + clock_skew_;
  return ValidToken{std::string(subject), std::min(lifetime, kSecurityDurationMax)};
}

}  // namespace braid::broker
