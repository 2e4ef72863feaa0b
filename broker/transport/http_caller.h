#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/transport/http_client.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

class TlsContext;

/// A request body that is produced while it is sent.
struct HttpUpload {
  std::uint64_t size_bytes = 0;
  /// Returns the next piece, which must not be empty, until the pieces add up to size_bytes. An error ends the request.
  std::function<protocol::Result<protocol::ByteView>()> next = {};
};

struct HttpCall {
  const HttpUrl& server;  // its target is not used
  HttpClientRequest request;
  /// Applies to connecting, to waiting for the response, and to each 256 KiB of either body.
  std::chrono::milliseconds timeout;
  const HttpUpload* upload = nullptr;  // replaces the body of the request
};

struct HttpCallReply {
  unsigned status = 0;
  std::vector<std::pair<std::string, std::string>> headers = {};
  protocol::Bytes body = {};

  /// Ignores case. It is empty if the header is missing.
  std::string_view header(std::string_view name) const;
  std::string_view text() const { return protocol::as_text(body); }
};

/// A blocking HTTP client that any number of threads may use at once.
class HttpCaller {
 public:
  virtual ~HttpCaller() = default;

  virtual protocol::Result<HttpCallReply> call(const HttpCall& call) = 0;
  /// Waits before a retry. Returns false, at once, after cancel().
  virtual bool pause(std::chrono::milliseconds duration) = 0;
  /// Makes the calls in progress, and all later ones, fail with operation_aborted. Does not block.
  virtual void cancel() = 0;
};

/// A caller that keeps connections open for later calls. If `tls` is null, https:// fails with protocol_not_supported.
/// The trust store is read again after a certificate was rejected.
std::unique_ptr<HttpCaller> make_http_pool(std::shared_ptr<TlsContext> tls);

}  // namespace braid::broker
