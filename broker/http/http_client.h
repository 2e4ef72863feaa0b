#pragma once

#include <chrono>
#include <string>

#include "broker/config/endpoint.h"
#include "protocol/base/result.h"

namespace braid::broker {

struct HttpClientResponse {
  unsigned status = 0;
  std::string body;
};

/// Sends one GET request and blocks until the response arrives. `timeout` covers everything after name resolution.
protocol::Result<HttpClientResponse> http_get(const Endpoint& server, const std::string& target,
                                              std::chrono::milliseconds timeout);

}  // namespace braid::broker
