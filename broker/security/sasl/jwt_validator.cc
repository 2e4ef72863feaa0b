#include "broker/security/sasl/jwt_validator.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/security/sasl/json_web_key.h"
#include "broker/security/sasl/jwt.h"
#include "broker/security/sasl/limits.h"

namespace braid::broker {

using std::chrono::milliseconds;

struct JwtValidator::KeySet {
  std::string document;  // empty until the first fetch succeeds
  std::vector<JsonWebKey> keys;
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

Outcome<std::shared_ptr<JwtValidator>> JwtValidator::load(const SecurityConfig& config, const JaasOptions& options,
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
  if (!validator->endpoint_.is_file()) return validator;
  if (const auto read = validator->refresh(now); read.has_error()) return config.problem(kUrl, read.error().message);
  return validator;
}

Outcome<bool> JwtValidator::refresh(protocol::Instant now) {
  if (endpoint_.is_file()) return fetch_keys();
  const bool is_first = keys_.load()->document.empty();
  if (now < refresh_at_ && (is_first || !wants_refresh_ || now < retry_allowed_at_)) return false;
  Outcome<bool> changed = fetch_keys();
  wants_refresh_ = changed.has_error();
  refresh_at_ = now + (is_first && changed.has_error() ? backoff_.next() : refresh_interval_);
  if (!is_first) retry_allowed_at_ = now + kOAuthRetryInterval;
  return changed;
}

Outcome<bool> JwtValidator::fetch_keys() {
  TRY(std::string document, endpoint_.get());
  if (!document.empty() && document == keys_.load()->document) return false;
  // Whoever can download a symmetric key can sign tokens with it.
  auto keys = parse_jwks(document, endpoint_.is_file());
  if (!keys) return Failure{R"(the document is not a JWKS: a JSON object with the array "keys")"};
  if (keys->empty())
    log(LogLevel::kWarning, "security",
        "the JWKS has no usable signing key, so every token is rejected; it needs an EC or EdDSA key, an RSA key of "
        "at least 2048 bits or, in a file, a symmetric key of at least 256 bits");
  keys_.publish(std::make_shared<KeySet>(KeySet{std::move(document), *std::move(keys)}));
  return true;
}

Outcome<> JwtValidator::verify_signature(std::string_view token, const UnverifiedJwt& jwt) {
  const std::string_view algorithm = string_claim(jwt.header, "alg");
  const auto set = keys_.load();
  if (set->document.empty()) return Failure{"the JWKS has not been fetched from the identity provider yet"};
  const bool has_secret = std::ranges::count(set->keys, JwkType::kSecret, &JsonWebKey::type) > 0;
  if (!is_jws_algorithm(algorithm) || (algorithm.starts_with("HS") && !has_secret))
    return Failure{"the token is not signed with RSA, ECDSA, EdDSA or a symmetric key of a JWKS file"};
  if (jwt.header.contains("crit")) return Failure{"the token has an unsupported critical header"};
  const std::string_view id = string_claim(jwt.header, "kid");
  bool known = false;
  for (const JsonWebKey& candidate : set->keys) {
    if (!id.empty() && candidate.id != id) continue;
    known = true;
    if (verifies_jws(candidate, algorithm, token.substr(0, token.rfind('.')), jwt.signature)) return {};
  }
  if (known) return Failure{"the token's signature is invalid"};
  wants_refresh_ = true;
  return Failure{std::string("the JWKS has no key with the token's key id ").append(excerpt(id))};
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

Outcome<ValidToken> JwtValidator::validate(std::string_view token, protocol::WallTime now) {
  const std::optional<UnverifiedJwt> jwt = parse_jwt(token);
  if (!jwt) return Failure{"the token is not a JWT"};
  TRY_DO(verify_signature(token, *jwt));

  const auto expiry = time_claim(jwt->claims, "exp");
  if (!expiry) return Failure{"the token has no exp claim"};
  const milliseconds remaining(expiry->milliseconds - now.milliseconds);
  if (remaining + clock_skew_ <= milliseconds(0)) return Failure{"the token has expired"};
  const auto start = time_claim(jwt->claims, "nbf");
  if (jwt->claims.contains("nbf") && (!start || milliseconds(start->milliseconds - now.milliseconds) > clock_skew_))
    return Failure{"the token is not valid yet"};
  if (const std::string_view issuer = string_claim(jwt->claims, "iss"); !issuer_.empty() && issuer != issuer_)
    return Failure{std::string("the token has the unexpected issuer ").append(excerpt(issuer))};
  if (!audiences_.empty() && !has_expected_audience(*jwt))
    return Failure{"the token's audience is not in sasl.oauthbearer.expected.audience"};
  const std::string_view subject = trimmed(string_claim(jwt->claims, subject_claim_));  // as in Kafka
  if (subject.empty()) return Failure{"the token has no " + subject_claim_ + " claim"};
  const milliseconds lifetime = remaining > milliseconds(0) ? remaining : remaining + clock_skew_;
  return ValidToken{std::string(subject), std::min(lifetime, kSecurityDurationMax)};
}

}  // namespace braid::broker
