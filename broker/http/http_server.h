#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/limits.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class TlsContext;
class Workers;

struct HttpRequest {
  std::string target;              // path and query, not decoded
  std::string host;                // the Host header; empty if there is none
  std::string authorization = {};  // likewise
  std::string address = {};        // of the client
  /// The WWW-Authenticate headers of the response, whatever it is. The login adds its challenges or the server's proof.
  mutable std::vector<std::string> www_authenticate = {};
};

/// Whether it is for /healthz or /readyz, which need neither TLS nor a login.
bool is_health_check(const HttpRequest& request);

/// A response body that is produced while it is sent. Used on the server's loop.
class HttpBody {
 public:
  virtual ~HttpBody() = default;
  /// Called when the previous part has been sent. Returns an empty string at the end, and nothing if the response is
  /// abandoned, which closes the connection.
  virtual boost::asio::awaitable<std::optional<std::string>> next_part() = 0;
};

/// What is answered to one HTTP request.
struct HttpReply {
  unsigned status = 200;
  std::string_view content_type = "text/plain; charset=utf-8";  // a constant
  std::string body{};
  std::shared_ptr<const void> ticket{};       // dropped when the answer has left
  std::shared_ptr<HttpBody> streamed_body{};  // replaces `body`
};

/// Serves GET and HEAD over HTTP/1.1 on one address, for monitoring; bounds: broker/limits.h. On the loop of its
/// acceptor; outlives that loop's run. When it is full, a new connection replaces the one that has been idle longest,
/// and busy ones are closed after their response. Requests other than health checks run as client work.
class HttpServer {
 public:
  /// The request lives until the response is ready. Called on the server's loop.
  using Handler = std::function<boost::asio::awaitable<HttpReply>(const HttpRequest& request)>;

  /// What it refers to must outlive the loop's run.
  struct Environment {
    boost::asio::io_context& loop;
    const protocol::Clock& clock;
    const TlsContext* tls;  // null: plain HTTP. With TLS, only health checks are also served without it.
    Workers* handshake_workers;
    std::size_t header_bytes_max = kHttpHeaderBytesMax;
    std::size_t connections_max = kHttpConnectionsMax;
  };

  /// The acceptor listens already.
  HttpServer(boost::asio::ip::tcp::acceptor acceptor, const Environment& environment, Handler handler);

  void start();
  /// Accepts no more; what is connected ends with the loop.
  void close();
  /// The scheme, and the address that is really bound.
  std::string url() const;

 private:
  class Client;

  boost::asio::awaitable<void> accept_all();
  boost::asio::awaitable<void> make_room();
  boost::asio::awaitable<void> serve(std::list<Client*>::iterator place, std::shared_ptr<Client> client);

  boost::asio::ip::tcp::acceptor acceptor_;
  const Environment environment_;
  const Handler handler_;
  boost::asio::steady_timer room_;  // cancelled when a connection ends
  boost::asio::steady_timer pause_;
  bool is_crowded_ = false;     // a connection waits for room
  std::list<Client*> clients_;  // each is owned by its serve()
};

}  // namespace braid::broker
