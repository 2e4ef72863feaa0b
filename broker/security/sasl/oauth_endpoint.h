#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/security/sasl/jaas.h"
#include "broker/transport/http_client.h"
#include "broker/transport/security_config.h"

namespace braid::broker {

/// A URL from which a JWKS or a token is fetched: `https://`, `http://` or `file:`. Fetching blocks the calling thread
/// for at most kOAuthFetchTimeout.
class OAuthEndpoint {
 public:
  /// Reads the URL from `key`. As in Kafka, HTTPS takes its `ssl.*` settings from the JAAS options.
  static Outcome<OAuthEndpoint> load(const SecurityConfig& config, std::string_view key, const JaasOptions& options);

  bool is_file() const { return !url_; }
  /// Follows redirects, except from HTTPS to HTTP.
  Outcome<std::string> get() const;
  /// `basic_credentials` is "user:password". Follows no redirect, which would pass them on.
  Outcome<std::string> post(std::string_view basic_credentials, std::string_view form) const;

 private:
  Outcome<HttpClientResponse> request(const HttpUrl& url, const HttpClientRequest& request,
                                      std::chrono::milliseconds timeout) const;

  std::optional<HttpUrl> url_;
  std::string path_;    // of a file
  Config tls_options_;  // the stores are read for each request, so renewed ones apply
};

}  // namespace braid::broker
