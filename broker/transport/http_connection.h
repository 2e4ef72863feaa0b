#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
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
  /// Like send(), but only announces a body of `body_bytes`. The caller then writes it to stream().
  boost::asio::awaitable<protocol::Result<void>> send_header(const HttpClientRequest& request, std::uint64_t body_bytes,
                                                             Stream::Timeout timeout);
  /// Reads more of the response.
  boost::asio::awaitable<protocol::Result<void>> receive(Stream::Timeout timeout);
  /// Sends the request and reads the whole response. The timeout applies to each step.
  boost::asio::awaitable<protocol::Result<void>> exchange(const HttpClientRequest& request, Stream::Timeout timeout);

  bool complete() const;
  /// How much of the body has yet to arrive, once the header has announced a length. The caller may read exactly that
  /// much from stream(), which saves two copies.
  std::optional<std::uint64_t> missing_body_bytes() const;
  /// What has arrived of the body. The reader of a streamed response erases what it has consumed.
  std::string& received();
  /// These need the complete header of a response.
  unsigned status() const;
  std::string location() const;
  std::vector<std::pair<std::string, std::string>> headers() const;
  bool reusable() const;

  Stream& stream() { return stream_; }

  /// Aborts the operation in progress.
  void close() { stream_.close(); }

 private:
  struct Response;

  /// Prepares for a new response, and returns the header of the request.
  std::string begin(const HttpClientRequest& request, std::uint64_t body_bytes);
  protocol::Result<void> parse();

  Stream stream_;
  const std::string host_;
  std::unique_ptr<Response> response_;
};

}  // namespace braid::broker
