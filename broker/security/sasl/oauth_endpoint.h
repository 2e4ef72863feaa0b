#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <string>
#include <string_view>

#include "broker/security/sasl/jaas.h"
#include "broker/transport/dial.h"
#include "broker/transport/security_config.h"

namespace braid::broker {

/// A URL from which a JWKS or a token is fetched: `https://`, `http://` or `file:`. Fetching blocks the calling thread
/// for at most kOAuthFetchTimeout, and follows no redirect.
class OAuthEndpoint {
 public:
  /// Reads the URL from `key`. As in Kafka, HTTPS takes its `ssl.*` settings from the JAAS options.
  static OrProblem<OAuthEndpoint> load(const SecurityConfig& config, std::string_view key, const JaasOptions& options);

  bool is_file() const { return address_.host.empty(); }
  OrProblem<std::string> get() const;
  /// `basic_credentials` is "user:password".
  OrProblem<std::string> post(std::string_view basic_credentials, std::string_view form) const;

 private:
  OrProblem<std::string> fetch(std::string_view method, std::string_view headers, std::string_view body) const;
  boost::asio::awaitable<OrProblem<std::string>> exchange(std::string_view request) const;

  HostPort address_;
  std::string authority_;
  std::string path_;
  std::shared_ptr<const TlsContext> tls_;
};

}  // namespace braid::broker
