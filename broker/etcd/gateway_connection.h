#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>
#include <string>
#include <string_view>

#include "broker/transport/stream.h"

namespace braid::broker {

/// An HTTP/1.1 connection to etcd that carries one request at a time. After an error it must be discarded.
class GatewayConnection {
 public:
  GatewayConnection(Stream stream, std::string host);
  ~GatewayConnection();

  /// The path and the body must outlive the call.
  boost::asio::awaitable<protocol::Result<void>> post(std::string_view path, std::string_view body,
                                                      Stream::Timeout timeout);
  /// Reads more of the response.
  boost::asio::awaitable<protocol::Result<void>> receive(Stream::Timeout timeout);

  bool complete() const;
  /// What has arrived of the body. The reader of a streamed response erases what it has consumed.
  std::string& received();
  /// These two need a complete response.
  unsigned status() const;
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
