#include "broker/security/sasl/token_source.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "broker/config/value.h"
#include "broker/security/sasl/jwt.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/login_options.h"
#include "protocol/base/hex.h"

namespace braid::broker {
namespace {

std::string form_encoded(std::string_view text) {
  std::string encoded;
  for (const char& c : text) {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0) {
      encoded += c;
    } else {
      encoded.append("%").append(protocol::to_hex(protocol::as_bytes({&c, 1})));
    }
  }
  return encoded;
}

}  // namespace

BearerTokenSource::BearerTokenSource(OAuthEndpoint endpoint, std::string client_credentials, std::string form)
    : endpoint_(std::move(endpoint)),
      client_credentials_(std::move(client_credentials)),
      form_(std::move(form)),
      token_(std::make_shared<std::string>()) {}

Outcome<std::shared_ptr<BearerTokenSource>> BearerTokenSource::load(const SecurityConfig& config,
                                                                    const JaasOptions& options,
                                                                    const protocol::Clock& clock) {
  constexpr std::string_view kUrl = "sasl.oauthbearer.token.endpoint.url";
  const auto setting = [&](std::string_view key, std::string_view option) {
    return std::string(config.text(key).empty() ? jaas_option(options, option) : config.text(key));
  };
  if (config.text(kUrl).empty() && options.contains("unsecuredLoginStringClaim_sub"))
    return config.problem("sasl.jaas.config", "unsigned tokens (unsecuredLoginStringClaim_sub) are not supported");
  TRY(OAuthEndpoint endpoint, OAuthEndpoint::load(config, kUrl, options));
  const std::string id = setting("sasl.oauthbearer.client.credentials.client.id", "clientId");
  const std::string secret = setting("sasl.oauthbearer.client.credentials.client.secret", "clientSecret");
  if (!endpoint.is_file() && (id.empty() || secret.empty())) {
    for (const std::string_view key :
         {"sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.private.key.file"})
      if (config.find(key) != nullptr)
        return config.problem(key, "assertions are not supported; use a client secret, or a token in a file");
    return config.problem(kUrl, "needs sasl.oauthbearer.client.credentials.client.id and .client.secret");
  }
  std::string form = "grant_type=client_credentials";
  if (const std::string scope = setting("sasl.oauthbearer.scope", "scope"); !scope.empty())
    form.append("&scope=").append(form_encoded(scope));
  auto source = std::make_shared<BearerTokenSource>(std::move(endpoint), id + ':' + secret, std::move(form));
  if (!source->endpoint_.is_file()) return source;
  if (const auto first = source->refresh(clock); first.has_error()) return config.problem(kUrl, first.error().message);
  return source;
}

Outcome<bool> BearerTokenSource::refresh(const protocol::Clock& clock) {
  if (!endpoint_.is_file() && clock.now() < refresh_at_) return false;
  refresh_at_ = clock.now() + backoff_.next();
  TRY(std::string text, endpoint_.is_file() ? endpoint_.get() : endpoint_.post(client_credentials_, form_));
  text = std::string(endpoint_.is_file() ? trimmed(text) : string_claim(parse_oauth_object(text), "access_token"));
  const std::optional<UnverifiedJwt> jwt = parse_jwt(text);
  const auto expiry = jwt ? time_claim(jwt->claims, "exp") : std::nullopt;
  if (!expiry) return Failure{"the access token is missing, or is not a JWT with an exp claim"};
  const std::chrono::milliseconds lifetime(expiry->milliseconds - clock.wall_now().milliseconds);
  if (lifetime.count() > 0) refresh_at_ = clock.now() + std::min(lifetime / 2, kSecurityDurationMax);
  if (text == *token()) return false;
  token_.publish(std::make_shared<std::string>(std::move(text)));
  return true;
}

}  // namespace braid::broker
