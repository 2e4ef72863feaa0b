#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "compat-tests/bench/checked.h"

namespace braid::bench {

/// Many connections to one server that send when the caller says so, each small request whole; answers are looked at
/// where they were received. The thread's that calls it. (Load sends as fast as answers come.)
class Clients {
 public:
  /// `answered` is called by wait() with a connection's number and its next answer.
  Clients(std::uint16_t port, std::size_t count, std::function<void(std::size_t, ByteView)> answered);
  ~Clients();
  Clients(const Clients&) = delete;
  Clients& operator=(const Clients&) = delete;

  std::size_t size() const { return connections_.size(); }
  void send(std::size_t connection, const PreparedRequest& request);
  /// Takes what has come; waits for something up to then.
  void wait(double until_seconds);

 private:
  struct Connection;

  const int events_;  // an epoll descriptor
  const std::function<void(std::size_t, ByteView)> answered_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::vector<ByteView> pieces_;
};

/// One request on a connection of its own; its answer.
protocol::Bytes ask(std::uint16_t port, const PreparedRequest& request);

}  // namespace braid::bench
