#include "broker/cluster/testing/machines/memory_socket.h"

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <chrono>

#include "broker/directories/testing/machine/deterministic_threads.h"

namespace braid::broker {
namespace {

/// Both buffers of one direction together.
constexpr std::size_t kSocketWindowBytes = std::size_t{128} << 10;
constexpr std::chrono::milliseconds kRetransmissionMin{200};
/// Linux backs off for up to two minutes, which would mostly test the patience of the simulation.
constexpr std::chrono::milliseconds kRetransmissionMax{3200};

}  // namespace

MemorySocket::MemorySocket(MemoryNetwork& network, HostId host)
    : network_(network),
      power_loss_count_(network.power_loss_count(host)),
      local_{host, network.next_port()},
      retransmissions_(kRetransmissionMin, kRetransmissionMax) {}

void MemorySocket::listen() {
  state_ = State::kListening;
  network_.listener(local_) = weak_from_this();
}

std::shared_ptr<MemorySocket> MemorySocket::accept() {
  if (backlog_.empty()) return nullptr;
  std::shared_ptr<MemorySocket> accepted = std::move(backlog_.front());
  backlog_.pop_front();
  return accepted;
}

void MemorySocket::connect(SocketAddress remote) {
  remote_ = remote;
  state_ = State::kConnecting;
  transmit();
}

std::size_t MemorySocket::window_bytes() const {
  const std::shared_ptr<MemorySocket> peer = peer_.lock();
  const std::size_t used_bytes = undelivered_.size() + (peer == nullptr ? 0 : peer->input_.size());
  return kSocketWindowBytes - std::min(kSocketWindowBytes, used_bytes);
}

std::size_t MemorySocket::send(std::string_view bytes) {
  const std::string_view fitting = bytes.substr(0, window_bytes());
  send_all(fitting);
  return fitting.size();
}

void MemorySocket::send_all(std::string_view bytes) {
  if (bytes.empty() || !is_connected() || ending_ != Ending::kNone) return;
  undelivered_ += bytes;
  transmit();
}

void MemorySocket::consume(std::size_t bytes) {
  const std::shared_ptr<MemorySocket> peer = peer_.lock();
  if (peer != nullptr && peer->window_bytes() == 0) peer->notify();
  input_.erase(0, bytes);
}

void MemorySocket::shut_down_sending() {
  if (!is_connected() || ending_ != Ending::kNone) return;
  ending_ = Ending::kFin;
  transmit();
}

void MemorySocket::close() {
  if (std::exchange(is_closed_, true)) return;
  on_event_ = nullptr;
  for (const std::shared_ptr<MemorySocket>& waiting : std::exchange(backlog_, {})) {
    waiting->reset_on_close();
    waiting->close();
  }
  if (!is_connected() || (input_.empty() && !resets_on_close_)) return shut_down_sending();
  undelivered_.clear();
  ending_ = Ending::kReset;
  transmit();
}

int MemorySocket::poll_events() const {
  if (state_ == State::kFailed) return POLLIN | POLLOUT | POLLERR | POLLHUP | POLLRDHUP;
  int events = 0;
  if (!input_.empty() || !backlog_.empty()) events |= POLLIN;
  if (has_input_ended_) events |= POLLIN | POLLRDHUP;
  if (is_connected() && window_bytes() > 0) events |= POLLOUT;
  return events;
}

void MemorySocket::transmit() {
  if (std::exchange(is_transmitting_, true)) return;
  call_after(network_.draw_latency(), [self = shared_from_this()] { self->attempt_delivery(); });
}

void MemorySocket::attempt_delivery() {
  if (has_lost_power() || state_ == State::kFailed || (is_closed_ && state_ == State::kConnecting)) return;
  if (!network_.delivers(local_.host, remote_.host))
    return call_after(retransmissions_.next(), [self = shared_from_this()] { self->attempt_delivery(); });
  is_transmitting_ = false;
  retransmissions_.reset();
  if (state_ == State::kConnecting) return deliver_connection_request();
  deliver_bytes();
}

void MemorySocket::deliver_connection_request() {
  const std::shared_ptr<MemorySocket> listener = network_.listener(remote_).lock();
  if (listener == nullptr || listener->is_gone()) return fail(ECONNREFUSED);
  const auto accepted = std::make_shared<MemorySocket>(network_, remote_.host);
  accepted->local_ = remote_;
  accepted->remote_ = local_;
  accepted->peer_ = weak_from_this();
  peer_ = accepted;
  state_ = accepted->state_ = State::kConnected;
  listener->backlog_.push_back(accepted);
  listener->notify();
  notify();
}

void MemorySocket::deliver_bytes() {
  const std::shared_ptr<MemorySocket> peer = peer_.lock();
  if (peer == nullptr || peer->is_gone()) {
    if (!undelivered_.empty()) fail(ECONNRESET);
    return;
  }
  if (ending_ == Ending::kReset) return peer->fail(ECONNRESET);
  peer->input_ += std::exchange(undelivered_, {});
  if (ending_ == Ending::kFin) peer->has_input_ended_ = true;
  peer->notify();
}

void MemorySocket::fail(int error) {
  state_ = State::kFailed;
  error_ = error;
  has_input_ended_ = true;
  notify();
}

void MemorySocket::notify() const {
  if (on_event_) on_event_();
}

}  // namespace braid::broker
