#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "broker/net/connection_context.h"
#include "broker/net/response_writer.h"
#include "broker/net/session.h"
#include "broker/net/socket_input.h"
#include "broker/net/tls_handshake.h"
#include "broker/transport/stream.h"
#include "protocol/base/clock.h"

namespace braid::broker {

class ClientScheduler;

/// Drives a Session over a socket, on one loop. The session has the connection's state. This object only knows what it
/// is waiting for: the socket, request memory, or its turn.
///
/// Every event asks the ClientScheduler for a turn. A turn starts the requests that wait, reads at most once, and
/// settles: it sends what is ready, arranges the next wake-up, and closes the socket if the session is over.
class Connection final : public ReplySink,
                         public ResponseWriter::Owner,
                         public std::enable_shared_from_this<Connection> {
 public:
  Connection(boost::asio::ip::tcp::socket socket, const ConnectionContext& context);
  /// Once, before run(). A shared pointer must own the connection by then.
  void identify(Peer peer);
  /// Runs until the socket is closed. The session has an ending then.
  boost::asio::awaitable<void> run();

  void complete(ReplySlot slot, Completion completion) override;
  void took_effect(ReplySlot slot) override;
  void resume_writing() override { settle_soon(); }
  void disconnect(const char* reason) override;
  const Peer& peer() const override { return session_.peer(); }

  /// Closes it if a deadline has passed, or if it wastes what other clients need. Called about once a second.
  void check_deadline(protocol::Instant now);
  /// Takes no more requests, sends the responses under way, and closes.
  void drain(std::string reason);
  /// Closes at once.
  void abort(std::string reason);

  /// None while the client waits for the broker.
  std::optional<protocol::Instant> idle_since() const;
  protocol::Instant opened_at() const { return opened_at_; }
  const Session& session() const { return session_; }

 private:
  /// What the next read waits for.
  enum class Awaited : std::uint8_t { kInput, kMemory, kTurn };

  bool is_active() const { return stream_.is_open() && session_.state() != ConnectionState::kClosed; }
  boost::asio::awaitable<void> handshake();
  boost::asio::awaitable<void> prepare_read();
  void queue_for_memory();
  void read_input();

  /// Calls take_turn() now, or when the scheduler gets to this connection.
  void request_turn();
  void take_turn();
  void settle();
  /// Requests a turn after the loop's ready handlers, once for all completions among them.
  void settle_soon();
  void settle_at(protocol::Instant time);
  /// Returns false if output is left that cannot be written now.
  bool send_ready();
  void send_when_writable();

  /// Why the connection must be given up now, or null.
  const char* find_overdue(protocol::Instant now);
  /// Whether a request is parked for a client that has hung up, and has been for too long.
  bool has_client_left(protocol::Instant now);
  /// Returns whether it has closed the connection.
  bool close_if_abandoned();
  void hand_over();
  /// Closes once the client has received what was sent.
  void finish();
  void close();

  const ConnectionContext& context_;
  ClientScheduler& scheduler_;
  const protocol::Instant opened_at_;
  Stream stream_;
  Session session_;
  SocketInput input_;
  ResponseWriter writer_;
  std::unique_ptr<TlsHandshake> handshake_;           // until the handshake is over
  boost::asio::steady_timer wake_up_;                 // never expires: cancelling it wakes run()
  std::unique_ptr<boost::asio::steady_timer> pause_;  // created for a throttle or a failed login
  Awaited read_awaits_ = Awaited::kInput;

  // Each of these is set while such a handler is queued, so that there is at most one.
  bool waits_for_turn_ = false;
  bool waits_for_writable_ = false;
  bool settles_soon_ = false;
};

}  // namespace braid::broker
