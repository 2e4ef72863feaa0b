#include "broker/http/http_server.h"

#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <sstream>
#include <utility>

#include "broker/config/endpoint.h"
#include "broker/http/limits.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/net/addresses.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/workers.h"
#include "broker/transport/stream.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;
using tcp = asio::ip::tcp;
using Parser = http::request_parser<http::empty_body>;
using Response = http::response<http::string_body>;

constexpr auto kAsTuple = asio::as_tuple(asio::use_awaitable);
constexpr unsigned kChunkedHttpVersionMin = 11;  // in HTTP/1.0, a streamed body ends with its connection

Response response(HttpReply reply, unsigned http_version, bool keep_alive) {
  Response made;
  made.result(reply.status);
  made.version(http_version);
  made.set(http::field::content_type, reply.content_type);
  made.set(http::field::cache_control, "no-store");
  made.set("X-Content-Type-Options", "nosniff");
  made.set("Content-Security-Policy", "default-src 'self'; base-uri 'none'; frame-ancestors 'none'");
  made.body() = std::move(reply.body);
  made.keep_alive(keep_alive);
  if (reply.streamed_body == nullptr) {
    made.prepare_payload();
  } else {
    made.chunked(http_version >= kChunkedHttpVersionMin);
  }
  return made;
}

/// Why a request is not even looked at; none: it is.
std::optional<HttpReply> refusal(const Parser& parser, const error_code& error) {
  if (error == http::error::header_limit || error == http::error::buffer_overflow)
    return HttpReply{.status = 431, .body = "request headers too large\n"};
  if (error) return HttpReply{.status = 400, .body = "malformed HTTP request\n"};
  const bool has_body = parser.chunked() || parser.content_length_remaining().value_or(0) > 0;
  if (has_body) return HttpReply{.status = 413, .body = "request bodies are not supported\n"};
  const http::verb method = parser.get().method();
  if (method != http::verb::get && method != http::verb::head)
    return HttpReply{.status = 405, .body = "only GET and HEAD are supported\n"};
  return std::nullopt;
}

HttpRequest request_of(const Parser& parser, const tcp::socket& socket) {
  error_code error;
  const tcp::endpoint remote = socket.remote_endpoint(error);
  return {std::string(parser.get().target()), std::string(parser.get()[http::field::host]),
          std::string(parser.get()[http::field::authorization]), error ? "" : address_text(remote.address())};
}

/// The client is gone, or too slow: nothing can be said to it.
bool is_over(const error_code& error) {
  return error && error.category() != http::make_error_code(http::error::bad_method).category();
}

/// How long the peer has sent nothing, including the time in the listen backlog. Zero if there is input to read.
std::chrono::milliseconds socket_silence(tcp::socket& socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  error_code error;
  if (socket.available(error) > 0 || ::getsockopt(socket.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
    return {};
  return std::chrono::milliseconds(info.tcpi_last_data_recv);
}

asio::awaitable<void> store_http_reply(const HttpServer::Handler& handler, const HttpRequest& request,
                                       std::optional<HttpReply>& reply) {
  auto answering = handler(request);
  reply = co_await std::move(answering);
}

asio::awaitable<void> store_http_part(HttpBody& body, std::optional<std::string>& part) {
  part = co_await body.next_part();
}

}  // namespace

bool is_health_check(const HttpRequest& request) {
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  return path == "/healthz" || path == "/readyz";
}

/// One connection. Deadlines and eviction shut its socket down, which ends every wait, and is safe while a worker runs
/// a step of the handshake.
class HttpServer::Client : public std::enable_shared_from_this<Client> {
 public:
  Client(tcp::socket socket, const Environment& environment, const bool& is_crowded)
      : environment_(environment), is_crowded_(is_crowded), stream_(std::move(socket)), deadline_(environment.loop) {
    error_code ignored;  // the socket works without the option
    stream_.socket().set_option(tcp::no_delay(true), ignored);
    account_->set_user("http", {});
  }

  /// Since when it has waited for its peer. The maximum while a response is prepared.
  protocol::Instant idle_since() const { return idle_since_; }

  /// A leaked connection has spent its grace in the backlog. Otherwise each would delay those behind it.
  bool may_be_evicted() {
    return idle_since_ <= environment_.clock.now() - kHttpEvictionGrace ||
           (!has_begun_ && socket_silence(stream_.socket()) >= kHttpEvictionGrace);
  }

  void abort() {
    error_code ignored;  // the peer may be gone already
    stream_.socket().shutdown(tcp::socket::shutdown_both, ignored);
  }

  asio::awaitable<void> run(const Handler& handler) {
    wait_for_peer(kHttpReadMs);
    bool open = true;
    if (environment_.tls != nullptr) open = co_await negotiate_tls();
    while (open) open = co_await serve_request(handler);
    deadline_.cancel();
    stream_.close();
  }

 private:
  void wait_for_peer(std::int64_t timeout_ms) {
    idle_since_ = environment_.clock.now();
    deadline_.expires_after(std::chrono::milliseconds(timeout_ms));
    deadline_.async_wait([weak = weak_from_this()](const error_code& cancelled) {
      if (const auto self = weak.lock(); self && !cancelled) self->abort();
    });
  }

  void stop_waiting_for_peer() {
    idle_since_ = protocol::Instant::max();
    deadline_.cancel();
  }

  /// The first byte tells a TLS handshake from a plain request. Returns whether the connection goes on.
  asio::awaitable<bool> negotiate_tls() {
    constexpr unsigned char kTlsHandshakeRecord = 22;
    unsigned char first = 0;
    const asio::mutable_buffer peeked(&first, 1);
    const auto [peek_error, bytes] =
        co_await stream_.socket().async_receive(peeked, tcp::socket::message_peek, kAsTuple);
    if (peek_error || first != kTlsHandshakeRecord) co_return !peek_error;
    has_begun_ = true;
    if (stream_.channel().start_tls(*environment_.tls).has_error()) co_return false;
    protocol::Result<HandshakeProgress> progress = HandshakeProgress::kWantsRead;
    const auto step = [&] { progress = stream_.channel().continue_handshake(); };
    while (true) {
      co_await environment_.handshake_workers->finish(environment_.loop, step);
      if (progress.has_error() || *progress == HandshakeProgress::kDone) break;
      const auto event = *progress == HandshakeProgress::kWantsRead ? tcp::socket::wait_read : tcp::socket::wait_write;
      const auto [error] = co_await stream_.socket().async_wait(event, kAsTuple);
      if (error) co_return false;
    }
    encrypted_ = progress.has_value();
    if (!encrypted_) log(LogLevel::kDebug, "http", "TLS handshake failed: " + progress.error().message());
    co_return encrypted_;
  }

  asio::awaitable<error_code> read_header(Parser& parser) {
    std::array<std::byte, kHttpHeaderBytesMax> buffer{};
    co_await yield_to(environment_.loop);  // pipelined requests must not hold the loop
    while (true) {
      error_code error = http::error::need_more;
      if (!input_.empty()) input_.erase(0, parser.put(asio::const_buffer(input_.data(), input_.size()), error));
      if (error != http::error::need_more) co_return error;
      const std::size_t bytes_max = environment_.header_bytes_max;
      if (input_.size() > bytes_max) co_return http::make_error_code(http::error::header_limit);
      const auto room = std::span(buffer).first(std::min(buffer.size(), bytes_max + 1 - input_.size()));
      const protocol::Result<std::size_t> received = co_await stream_.read_some(room, Stream::kNoTimeout);
      if (received.has_error()) co_return received.error();
      input_.append(protocol::as_text(room.first(*received)));
    }
  }

  /// Returns whether the connection goes on.
  asio::awaitable<bool> serve_request(const Handler& handler) {
    Parser parser;
    parser.header_limit(static_cast<std::uint32_t>(environment_.header_bytes_max));
    const error_code read_error = co_await read_header(parser);
    if (is_over(read_error)) co_return false;
    has_begun_ = true;

    std::optional<HttpReply> reply = refusal(parser, read_error);
    const HttpRequest request = request_of(parser, stream_.socket());
    if (!reply && environment_.tls != nullptr && !encrypted_ && !is_health_check(request))
      reply = HttpReply{.status = 400, .body = "use https: only /healthz and /readyz are served without TLS\n"};
    bool keep_alive = !reply && parser.keep_alive();
    if (!reply) {
      stop_waiting_for_peer();
      auto answering = store_http_reply(handler, request, reply);
      account_->begin_request();
      if (is_health_check(request)) {
        co_await std::move(answering);
      } else {
        co_await run_for_client(environment_.loop, account_, std::move(answering));
      }
    }
    const std::shared_ptr<HttpBody> streamed = reply->streamed_body;
    if (is_crowded_ || (streamed != nullptr && parser.get().version() < kChunkedHttpVersionMin)) keep_alive = false;
    const std::shared_ptr<const void> ticket = std::move(reply->ticket);
    Response sent = response(*std::move(reply), parser.get().version(), keep_alive);
    for (const std::string& value : request.www_authenticate) sent.insert(http::field::www_authenticate, value);
    if (sent.result_int() == 405) sent.set(http::field::allow, "GET, HEAD");
    const bool head_only = parser.get().method() == http::verb::head;
    bool written = co_await write(sent, head_only);
    if (written && streamed != nullptr && !head_only) written = co_await write_parts(*streamed, sent.chunked());
    wait_for_peer(kHttpReadMs);
    co_return written&& keep_alive;
  }

  /// Writes in parts, so that a download in progress does not count as idle.
  asio::awaitable<bool> write(const Response& sent, bool head_only) {
    constexpr std::size_t kPartBytes = 256 * 1024;
    std::ostringstream header;
    header << sent.base();
    protocol::ByteView body = head_only ? protocol::ByteView() : protocol::as_bytes(sent.body());
    std::array<protocol::ByteView, 2> pieces{protocol::as_bytes(header.view())};
    wait_for_peer(kHttpWriteMs);
    do {
      pieces[1] = body.first(std::min(body.size(), kPartBytes));
      const protocol::Result<void> written = co_await stream_.write_all(pieces, Stream::kNoTimeout);
      if (written.has_error()) co_return false;
      idle_since_ = environment_.clock.now();
      body = body.subspan(pieces[1].size());
      pieces[0] = {};
    } while (!body.empty());
    co_return true;
  }

  /// Only the time that the peer takes counts toward kHttpWriteMs. The empty part at the end is the last chunk.
  asio::awaitable<bool> write_parts(HttpBody& body, bool is_chunked) {
    std::chrono::nanoseconds time_left = std::chrono::milliseconds(kHttpWriteMs);
    while (true) {
      stop_waiting_for_peer();
      std::optional<std::string> part;
      co_await run_for_client(environment_.loop, account_, store_http_part(body, part));
      if (!part) co_return false;
      if (part->empty() && !is_chunked) co_return true;
      const std::string size_line = fmt::format("{:x}\r\n", part->size());
      const std::array<protocol::ByteView, 3> chunk{protocol::as_bytes(size_line), protocol::as_bytes(*part),
                                                    protocol::as_bytes(std::string_view("\r\n"))};
      const std::span<const protocol::ByteView> pieces =
          std::span(chunk).subspan(is_chunked ? 0 : 1, is_chunked ? 3 : 1);
      const protocol::Instant began = environment_.clock.now();
      wait_for_peer(std::chrono::ceil<std::chrono::milliseconds>(time_left).count());
      const protocol::Result<void> written = co_await stream_.write_all(pieces, Stream::kNoTimeout);
      if (written.has_error() || part->empty()) co_return written.has_value();
      time_left -= environment_.clock.now() - began;
    }
  }

  const Environment environment_;
  const bool& is_crowded_;  // the server's
  const SharedAccount account_ = std::make_shared<ClientAccount>();
  Stream stream_;
  asio::steady_timer deadline_;
  protocol::Instant idle_since_ = protocol::Instant::max();
  std::string input_;
  bool encrypted_ = false;
  bool has_begun_ = false;  // a TLS handshake or a complete request has come
};

HttpServer::HttpServer(tcp::acceptor acceptor, const Environment& environment, Handler handler)
    : acceptor_(std::move(acceptor)),
      environment_(environment),
      handler_(std::move(handler)),
      room_(environment.loop),
      pause_(environment.loop) {}

void HttpServer::start() { spawn(acceptor_.get_executor(), accept_all()); }

asio::awaitable<void> HttpServer::accept_all() {
  while (acceptor_.is_open()) {
    auto [error, socket] = co_await acceptor_.async_accept(kAsTuple);
    if (!error) {
      co_await make_room();
      auto client = std::make_shared<Client>(std::move(socket), environment_, is_crowded_);
      const auto place = clients_.insert(clients_.end(), client.get());
      spawn(acceptor_.get_executor(), serve(place, std::move(client)));
    } else if (acceptor_.is_open()) {
      pause_.expires_after(std::chrono::milliseconds(kAcceptPauseMs));
      static_cast<void>(co_await pause_.async_wait(kAsTuple));  // cancelled only by a stop
    }
  }
}

asio::awaitable<void> HttpServer::make_room() {
  while (clients_.size() >= environment_.connections_max && acceptor_.is_open()) {
    is_crowded_ = true;
    Client& idlest = **std::ranges::min_element(clients_, {}, &Client::idle_since);
    if (idlest.may_be_evicted()) idlest.abort();
    room_.expires_after(kHttpEvictionGrace / 4);
    static_cast<void>(co_await room_.async_wait(kAsTuple));  // either way, look again
  }
  is_crowded_ = false;
}

asio::awaitable<void> HttpServer::serve(std::list<Client*>::iterator place, std::shared_ptr<Client> client) {
  co_await client->run(handler_);
  clients_.erase(place);
  room_.cancel();
}

void HttpServer::close() {
  error_code ignored;  // it is over for us, whatever the kernel says
  acceptor_.close(ignored);
  room_.cancel();
  pause_.cancel();
}

std::string HttpServer::url() const {
  const tcp::endpoint local = acceptor_.local_endpoint();
  return (environment_.tls != nullptr ? "https://" : "http://") +
         host_and_port(local.address().to_string(), local.port());
}

}  // namespace braid::broker
