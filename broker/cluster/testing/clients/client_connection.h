#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "broker/cluster/testing/machines/simulated_process.h"
#include "broker/runtime/backoff.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

/// A client's connection to one broker, with pipelined requests. A request that times out closes the connection.
class ClientConnection {
 public:
  /// Receives the response without its length, or nothing if the connection has failed.
  using Done = std::function<void(std::optional<protocol::Bytes>)>;

  /// Events on the socket wake the threads that block on `channel`. The process must outlive this object.
  ClientConnection(SimulatedProcess& process, HostId broker, const void* channel);
  ~ClientConnection();
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  /// Does nothing if the connection is open, or backs off after a failure.
  void open(std::chrono::milliseconds timeout);
  bool is_open() const { return socket_ != nullptr; }
  bool is_backing_off() const;
  /// Whether it takes another request.
  bool is_ready() const;
  /// Whether the broker has sent nothing since a timeout.
  bool is_silent() const { return is_silent_; }
  std::size_t in_flight_count() const { return in_flight_.size(); }

  void send(protocol::ByteView frame, std::chrono::milliseconds timeout, Done done);
  /// Completes the requests that have a response or have failed. Returns whether anything happened.
  bool advance();

 private:
  struct InFlight {
    protocol::Instant deadline;
    Done done;
  };

  std::optional<protocol::Bytes> take_response();
  bool has_failed() const;

  SimulatedProcess& process_;
  const HostId broker_;
  const void* const channel_;
  std::shared_ptr<MemorySocket> socket_;
  std::deque<InFlight> in_flight_;
  protocol::Bytes received_;
  protocol::Instant setup_deadline_;
  protocol::Instant reconnect_at_;
  Backoff reconnects_;
  bool is_silent_ = false;
};

}  // namespace braid::broker
