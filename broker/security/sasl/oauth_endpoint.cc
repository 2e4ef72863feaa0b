#include "broker/security/sasl/oauth_endpoint.h"

#include <utility>

#include "broker/config/config_file.h"
#include "broker/config/excerpt.h"
#include "broker/config/text_encoding.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/crypto.h"
#include "broker/security/sasl/limits.h"
#include "broker/transport/tls_context.h"

namespace braid::broker {
namespace {

bool is_http_redirect(unsigned status) {
  return status == 301 || status == 302 || status == 303 || status == 307 || status == 308;
}

Outcome<std::string> successful_body(HttpClientResponse response) {
  if (response.status == 200) return std::move(response.body);
  std::string text = "the response has HTTP status " + std::to_string(response.status);
  if (is_http_redirect(response.status))
    text.append("; use the URL that it names: ").append(excerpt(response.location));
  return Failure{text};
}

}  // namespace

Outcome<OAuthEndpoint> OAuthEndpoint::load(const SecurityConfig& config, std::string_view key,
                                           const JaasOptions& options) {
  const std::string_view text = config.text(key);
  OAuthEndpoint endpoint;
  if (text.starts_with("file:")) {
    endpoint.path_ = text.substr(text.find(':') + (text.starts_with("file:///") ? 3 : 1));
    return endpoint;
  }
  const std::size_t scheme_end = text.find("://");
  const std::string_view rest = scheme_end == std::string_view::npos ? text : text.substr(scheme_end + 3);
  if (rest.find('@') < rest.find_first_of("/?"))  // config.problem() would print the password
    return Failure{std::string(key).append(": a user name or password in the URL is not supported")};
  endpoint.url_ = parse_http_url(text);
  if (!endpoint.url_) return config.problem(key, "OAUTHBEARER needs an https://, http:// or file: URL here");
  for (const auto& [name, value] : options)
    endpoint.tls_options_.set({name, value, ConfigOrigin::kFile, "a JAAS option"});
  if (endpoint.url_->secure) {
    TRY_DO(load_client_tls(endpoint.tls_options_, ""));
  }
  return endpoint;
}

Outcome<std::string> OAuthEndpoint::get() const {
  if (is_file()) {
    const TextFile file = load_text_file(path_);
    if (!file.problem.empty()) return Failure{file.problem};
    return std::string(without_byte_order_mark(file.text));
  }
  const SystemClock clock;
  const protocol::Instant deadline = clock.now() + kOAuthFetchTimeout;
  HttpUrl url = *url_;
  for (int redirects = 0; redirects <= kOAuthRedirectsMax; ++redirects) {
    const HttpClientRequest get{"GET", url.target, {{"Accept", "application/json"}}, {}, kOAuthDocumentBytesMax};
    TRY(HttpClientResponse response,
        request(url, get, std::chrono::ceil<std::chrono::milliseconds>(deadline - clock.now())));
    if (!is_http_redirect(response.status)) return successful_body(std::move(response));
    std::optional<HttpUrl> next = resolve_http_url(url, response.location);
    if (!next) return Failure{"the response redirects to an invalid URL: " + excerpt(response.location)};
    if (url.secure && !next->secure)
      return Failure{"the response redirects from HTTPS to HTTP: " + excerpt(response.location)};
    url = *std::move(next);
  }
  return Failure{"there are more than " + std::to_string(kOAuthRedirectsMax) + " redirects"};
}

Outcome<std::string> OAuthEndpoint::post(std::string_view basic_credentials, std::string_view form) const {
  const std::string authorization = "Basic " + sasl_base64(protocol::as_bytes(basic_credentials));
  const HttpClientRequest post{"POST",
                               url_->target,
                               {{"Accept", "application/json"},
                                {"Authorization", authorization},
                                {"Content-Type", "application/x-www-form-urlencoded"}},
                               form,
                               kOAuthDocumentBytesMax};
  TRY(HttpClientResponse response, request(*url_, post, kOAuthFetchTimeout));
  return successful_body(std::move(response));
}

Outcome<HttpClientResponse> OAuthEndpoint::request(const HttpUrl& url, const HttpClientRequest& request,
                                                   std::chrono::milliseconds timeout) const {
  std::shared_ptr<const TlsContext> tls;
  if (url.secure) {
    TRY(tls, load_client_tls(tls_options_, ""));
  }
  auto response = http_request(url, std::move(tls), request, timeout);
  if (response.has_error()) return Failure{url.authority + ": " + response.error().message()};
  return *std::move(response);
}

}  // namespace braid::broker
