#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/runtime/timer.h"
#include "broker/transport/dial.h"
#include "protocol/base/arena.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"
#include "protocol/messages/api_key.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {

class Authentication;

/// The private, unadvertised API key that turns a connection into a replication stream. The request is a version 1
/// header without a body. The response is the correlation id and an error code.
inline constexpr std::int16_t kOpenStreamApiKey = 10'000;

/// A decoded response, with the memory that it points into.
template <class Message>
struct PeerResponse {
  protocol::Bytes body;
  protocol::Arena arena;
  Message message;
};

/// Connections to other brokers, secured as the inter-broker listener requires. Lane only. Callers log failures.
class Peers {
 public:
  using StreamHandler = std::function<void(Stream)>;

  /// All arguments must outlive this object.
  Peers(boost::asio::io_context& loop, const Authentication& authentication, const protocol::Clock& clock);

  /// The name of the inter-broker listener. Any thread.
  const std::string& listener_name() const;

  /// Sends one request and waits for its response. `request` is encoded before this function returns. Concurrent calls
  /// use separate connections and are not ordered. After a failure the request may or may not have been processed.
  template <class Response, class Request>
  boost::asio::awaitable<protocol::Result<std::unique_ptr<PeerResponse<Response>>>> call(
      const HostPort& address, protocol::ApiKey key, std::int16_t version, const Request& request,
      std::chrono::milliseconds timeout) {
    return decoded<Response>(exchange(address, key, version, protocol::encode_to_bytes(request, version), timeout),
                             version);
  }
  /// As call(), with encoded bodies.
  boost::asio::awaitable<protocol::Result<protocol::Bytes>> exchange(HostPort address, protocol::ApiKey key,
                                                                     std::int16_t version, protocol::Bytes body,
                                                                     std::chrono::milliseconds timeout);

  /// Opens a replication stream. The other broker passes its end to its StreamHandler.
  boost::asio::awaitable<protocol::Result<Stream>> open_stream(HostPort address, std::chrono::milliseconds timeout);
  /// Sets the receiver of streams that authorized brokers open. Call it before the listeners start.
  void accept_streams(StreamHandler handler) { stream_handler_ = std::move(handler); }

  /// For broker/net. Any thread.
  bool accepts_streams() const { return static_cast<bool>(stream_handler_); }
  protocol::Result<void> hand_over(Stream stream);

 private:
  struct Link {
    Stream stream;
    protocol::Instant reusable_until;  // well before its SASL session expires
  };
  struct Pool {
    std::vector<Link> idle = {};
    std::size_t in_use = 0;
    std::list<Timer*> waiting = {};  // oldest first; cancelling one wakes its request
  };

  template <class Response>
  static boost::asio::awaitable<protocol::Result<std::unique_ptr<PeerResponse<Response>>>> decoded(
      boost::asio::awaitable<protocol::Result<protocol::Bytes>> pending, std::int16_t version) {
    protocol::Result<protocol::Bytes> body = co_await std::move(pending);
    if (body.has_error()) co_return body.error();
    auto response = std::make_unique<PeerResponse<Response>>();
    response->body = *std::move(body);
    protocol::Reader in(response->body);
    const protocol::Result<void> parsed = protocol::decode(in, version, response->arena, response->message);
    if (parsed.has_error()) co_return parsed.error();
    co_return std::move(response);
  }

  boost::asio::awaitable<protocol::Result<Link>> connect(const HostPort& address, protocol::Instant deadline);
  /// Takes one of the pool's kPeerRequestsMax slots. False if the deadline passed first.
  boost::asio::awaitable<bool> take_slot(Pool& pool, protocol::Instant deadline);
  static void release_slot(Pool& pool);
  /// An idle connection that is still open, or a new one.
  boost::asio::awaitable<protocol::Result<Link>> acquire(const HostPort& address, protocol::Instant deadline);
  /// Returns the response frame without its size prefix.
  boost::asio::awaitable<protocol::Result<protocol::Bytes>> round_trip(Stream& stream, protocol::ByteView request,
                                                                       protocol::Instant deadline);
  std::chrono::milliseconds time_until(protocol::Instant deadline) const;

  boost::asio::io_context& loop_;
  const Authentication& authentication_;
  const protocol::Clock& clock_;
  StreamHandler stream_handler_;
  std::map<HostPort, Pool> pools_;
};

}  // namespace braid::broker
