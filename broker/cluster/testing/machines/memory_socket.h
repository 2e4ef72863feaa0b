#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/cluster/testing/machines/memory_network.h"
#include "broker/runtime/backoff.h"

namespace braid::broker {

/// A non-blocking TCP socket in memory. As with TCP, bytes arrive in order, a lost packet is retransmitted with an
/// exponential back-off, and a cut link is silent. It must be owned by a shared_ptr. For deterministic threads only.
class MemorySocket : public std::enable_shared_from_this<MemorySocket> {
 public:
  /// The network must outlive this object.
  MemorySocket(MemoryNetwork& network, HostId host);

  /// The function is called whenever the result of an operation may have changed. It must not block.
  void on_event(std::function<void()> function) { on_event_ = std::move(function); }

  void bind(std::uint16_t port) { local_.port = port; }
  void listen();
  /// Null if no connection is waiting.
  std::shared_ptr<MemorySocket> accept();
  void connect(SocketAddress remote);

  /// Returns the number of bytes that fit into the window.
  std::size_t send(std::string_view bytes);
  /// Ignores the window.
  void send_all(std::string_view bytes);
  /// The bytes that have arrived and were not consumed yet.
  std::string_view input() const { return input_; }
  void consume(std::size_t bytes);
  void shut_down_sending();
  /// Makes close() reset the connection, as SO_LINGER with a timeout of zero does.
  void reset_on_close() { resets_on_close_ = true; }
  void close();

  SocketAddress local() const { return local_; }
  SocketAddress remote() const { return remote_; }
  bool is_connected() const { return state_ == State::kConnected; }
  /// ECONNREFUSED, ECONNRESET or 0.
  int error() const { return error_; }
  /// Whether nothing can follow input().
  bool has_input_ended() const { return has_input_ended_; }
  std::size_t undelivered_bytes() const { return undelivered_.size(); }
  /// The flags of poll() that apply now.
  int poll_events() const;

 private:
  enum class State : std::uint8_t { kNew, kListening, kConnecting, kConnected, kFailed };
  enum class Ending : std::uint8_t { kNone, kFin, kReset };

  std::size_t window_bytes() const;
  bool has_lost_power() const { return network_.power_loss_count(local_.host) != power_loss_count_; }
  bool is_gone() const { return is_closed_ || has_lost_power(); }
  void transmit();
  void attempt_delivery();
  void deliver_connection_request();
  void deliver_bytes();
  void fail(int error);
  void notify() const;

  MemoryNetwork& network_;
  const int power_loss_count_;  // of its host, when it was opened
  SocketAddress local_;
  SocketAddress remote_;
  State state_ = State::kNew;
  int error_ = 0;
  bool is_closed_ = false;
  bool resets_on_close_ = false;
  std::function<void()> on_event_;
  std::deque<std::shared_ptr<MemorySocket>> backlog_;
  std::weak_ptr<MemorySocket> peer_;

  std::string input_;
  bool has_input_ended_ = false;

  std::string undelivered_;
  Ending ending_ = Ending::kNone;  // follows the undelivered bytes
  bool is_transmitting_ = false;
  Backoff retransmissions_;
};

}  // namespace braid::broker
