#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "tools/bench/client/frames.h"
#include "tools/bench/client/limits.h"
#include "tools/bench/host/socket.h"

namespace braid::bench {

/// The requests of one connection, and the handling of their responses.
class Dialogue {
 public:
  virtual ~Dialogue() = default;
  /// When the next request is to be sent: a past time for at once, kNever if there is none at present.
  virtual double due() const { return 0; }
  virtual PreparedRequest next() = 0;
  /// Called in the order of the requests. On a connection without responses it gets an empty frame after each send.
  virtual Outcome<> complete(ByteView frame) = 0;
};

struct ConnectionOptions {
  std::size_t in_flight_max = 1;
  std::size_t inbox_bytes = kInboxBytes;
  bool has_responses = true;  // false for acks=0
};

/// Drives many pipelined connections from one thread. It must cost far less than the broker that it measures, so it
/// uses edge-triggered epoll, copies no record batches, and handles responses in the receive buffer.
class Load {
 public:
  /// A connection fails if it waits longer than `silence_seconds_max` for its next response.
  explicit Load(double silence_seconds_max = kNever);
  ~Load();
  Load(const Load&) = delete;
  Load& operator=(const Load&) = delete;

  /// The dialogue must be alive during every later run_until().
  Outcome<> connect(const Address& address, Dialogue& dialogue, const ConnectionOptions& options,
                    const Deadline& deadline);
  /// Sends and receives until `done` returns true. Requests in flight stay so. After a failure the object is unusable.
  Outcome<> run_until(const std::function<bool()>& done, const Deadline& deadline);

 private:
  class Connection;

  Outcome<> handle_events();

  const double silence_seconds_max_;
  const Descriptor epoll_;
  std::vector<std::unique_ptr<Connection>> connections_;
};

/// Calls `session` with a new Load. With `retries`, it repeats that after the errors of a failover, and counts them.
/// The session must have a deadline.
Outcome<> retry_in_cluster(bool retries, std::uint64_t& reconnects, const std::function<Outcome<>(Load&)>& session);

}  // namespace braid::bench
