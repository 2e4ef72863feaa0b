#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/transport/dial.h"
#include "broker/transport/http_connection.h"
#include "protocol/base/result.h"

namespace braid::broker {

struct HttpUrl {
  bool secure = false;
  HostPort address = {};
  std::string authority = {};  // as written
  std::string target = {};     // path and query
};

/// Nothing unless the text is an http:// or https:// URL without user information, spaces and control characters.
std::optional<HttpUrl> parse_http_url(std::string_view text);

/// The URL that `reference`, such as a Location header, means in a response from `base`.
std::optional<HttpUrl> resolve_http_url(const HttpUrl& base, std::string_view reference);

struct HttpClientResponse {
  unsigned status = 0;
  std::string location = {};
  std::string body = {};
};

/// Sends one request on a new connection to the URL's server, and blocks until the response is complete. `tls` is null
/// for http://. The timeout covers everything except a name lookup in progress.
protocol::Result<HttpClientResponse> http_request(const HttpUrl& server, std::shared_ptr<const TlsContext> tls,
                                                  const HttpClientRequest& request, std::chrono::milliseconds timeout);

}  // namespace braid::broker
