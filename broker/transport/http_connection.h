#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/transport/stream.h"

namespace braid::broker {

/// Borrows its text, none of which may contain a line break except the body.
struct HttpClientRequest {
  std::string_view method;
  std::string_view target;
  std::vector<std::pair<std::string_view, std::string_view>> headers;
  std::string_view body;
  std::size_t response_bytes_max;
};

/// The client side of an HTTP/1.1 connection that carries one request at a time. After an error it must be discarded.
class HttpConnection {
 public:
  /// `host` is the value of the Host header.
  HttpConnection(Stream stream, std::string host);
  ~HttpConnection();

  /// The request must outlive the call.
  boost::asio::awaitable<protocol::Result<void>> send(const HttpClientRequest& request, Stream::Timeout timeout);
  /// Reads more of the response.
  boost::asio::awaitable<protocol::Result<void>> receive(Stream::Timeout timeout);
  /// Sends the request and reads the whole response. The timeout applies to each step.
  boost::asio::awaitable<protocol::Result<void>> exchange(const HttpClientRequest& request, Stream::Timeout timeout);

  bool complete() const;
  /// What has arrived of the body. The reader of a streamed response erases what it has consumed.
  std::string& received();
  /// These three need a complete response.
  unsigned status() const;
  std::string location() const;
  bool reusable() const;

  /// Aborts the operation in progress.
  void close() { stream_.close(); }

 private:
  struct Response;

  protocol::Result<void> parse();

  Stream stream_;
  const std::string host_;
  std::unique_ptr<Response> response_;
};

}  // namespace braid::broker
