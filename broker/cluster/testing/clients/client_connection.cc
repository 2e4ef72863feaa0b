#include "broker/cluster/testing/clients/client_connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <string_view>
#include <utility>

#include "broker/directories/testing/machine/journal.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

// The defaults of the Java client.
constexpr std::size_t kInFlightRequestsMax = 5;
constexpr std::chrono::milliseconds kReconnectBackoffMin{50};
constexpr std::chrono::milliseconds kReconnectBackoffMax{1000};

std::string_view as_socket_bytes(protocol::ByteView bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

}  // namespace

ClientConnection::ClientConnection(SimulatedProcess& process, HostId broker, const void* channel)
    : process_(process), broker_(broker), channel_(channel), reconnects_(kReconnectBackoffMin, kReconnectBackoffMax) {}

ClientConnection::~ClientConnection() {
  if (is_open()) socket_->close();
}

void ClientConnection::open(std::chrono::milliseconds timeout) {
  if (is_open() || is_backing_off()) return;
  socket_ = process_.open_socket();
  socket_->on_event([channel = channel_] { wake_threads(channel); });
  socket_->connect(broker_address(broker_));
  setup_deadline_ = virtual_now() + timeout;
}

bool ClientConnection::is_backing_off() const { return !is_open() && virtual_now() < reconnect_at_; }

bool ClientConnection::is_ready() const {
  return is_open() && socket_->is_connected() && in_flight_.size() < kInFlightRequestsMax;
}

void ClientConnection::send(protocol::ByteView frame, std::chrono::milliseconds timeout, Done done) {
  std::array<std::byte, protocol::kFramePrefixBytes> length{};
  protocol::Writer(length).i32(static_cast<std::int32_t>(frame.size()));
  socket_->send_all(as_socket_bytes(length));
  socket_->send_all(as_socket_bytes(frame));
  in_flight_.push_back({virtual_now() + timeout, std::move(done)});
}

std::optional<protocol::Bytes> ClientConnection::take_response() {
  if (received_.size() < protocol::kFramePrefixBytes) return std::nullopt;
  const std::ptrdiff_t end = std::ptrdiff_t{protocol::kFramePrefixBytes} + protocol::Reader(received_).i32();
  if (std::ssize(received_) < end) return std::nullopt;
  protocol::Bytes response(received_.begin() + protocol::kFramePrefixBytes, received_.begin() + end);
  received_.erase(received_.begin(), received_.begin() + end);
  return response;
}

bool ClientConnection::has_failed() const {
  if (socket_->has_input_ended()) return true;
  if (!socket_->is_connected()) return virtual_now() > setup_deadline_;
  return !in_flight_.empty() && virtual_now() > in_flight_.front().deadline;
}

bool ClientConnection::advance() {
  if (!is_open()) return false;
  const bool has_input = !socket_->input().empty();
  if (has_input) {
    const protocol::ByteView input = std::as_bytes(std::span(socket_->input()));
    received_.insert(received_.end(), input.begin(), input.end());
    socket_->consume(input.size());
    reconnects_.reset();
    is_silent_ = false;
  }
  while (std::optional<protocol::Bytes> response = take_response()) {
    const Done done = std::move(in_flight_.at(0).done);
    in_flight_.pop_front();
    done(std::move(response));
  }
  if (!has_failed()) return has_input;
  is_silent_ = !socket_->has_input_ended();
  if (is_silent_)
    trace_event(fmt::format("a client times out at broker {} with {} requests", broker_, in_flight_.size()));
  std::exchange(socket_, nullptr)->close();
  received_.clear();
  reconnect_at_ = virtual_now() + reconnects_.next();
  for (const InFlight& each : std::exchange(in_flight_, {})) each.done(std::nullopt);
  return true;
}

}  // namespace braid::broker
