#include "compat-tests/bench/clients.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <utility>

#include "broker/bench/client/frames.h"
#include "broker/client/connection.h"

namespace braid::bench {

using protocol::check;

struct Clients::Connection {
  std::size_t number = 0;
  int socket = -1;
  Inbox inbox{/*encrypted=*/false};
};

Clients::Clients(std::uint16_t port, std::size_t count, std::function<void(std::size_t, ByteView)> answered)
    : events_(::epoll_create1(EPOLL_CLOEXEC)), answered_(std::move(answered)) {
  check(events_ >= 0, "there is a descriptor for events");
  for (std::size_t i = 0; i < count; ++i) {
    connections_.push_back(
        std::make_unique<Connection>(Connection{i, must(connect_to({.port = port}, patience())).release()}));
    epoll_event event{.events = EPOLLIN, .data = {.ptr = connections_.back().get()}};
    check(::epoll_ctl(events_, EPOLL_CTL_ADD, connections_.back()->socket, &event) == 0, "a socket can be watched");
  }
}

Clients::~Clients() {
  for (const auto& connection : connections_) ::close(connection->socket);
  ::close(events_);
}

void Clients::send(std::size_t connection, const PreparedRequest& request) {
  pieces_.clear();
  request.add_pieces(0, pieces_);
  check(pieces_.size() == 1, "a request to groups has no record batches");
  const ssize_t sent = ::send(connections_[connection]->socket, pieces_[0].data(), pieces_[0].size(), MSG_NOSIGNAL);
  check(sent == static_cast<ssize_t>(pieces_[0].size()), "the server takes requests");
}

void Clients::wait(double until_seconds) {
  const double left_ms = std::ceil((until_seconds - seconds_now()) * kMillisecondsPerSecond);
  std::array<epoll_event, 256> events;
  const int count = ::epoll_wait(events_, events.data(), events.size(), std::max(0, static_cast<int>(left_ms)));
  check(count >= 0 || errno == EINTR, "events can be waited for");
  for (int i = 0; i < count; ++i) {
    auto& connection = *static_cast<Connection*>(events[static_cast<std::size_t>(i)].data.ptr);
    const auto take = [&](ByteView answer) {
      answered_(connection.number, answer);
      return Outcome<>();
    };
    broker::SocketChannel channel(connection.socket);
    must(connection.inbox.receive(channel, take));
  }
}

protocol::Bytes ask(std::uint16_t port, const PreparedRequest& request) {
  client::Connection connection({.port = port}, std::string(kClientId));
  must(connection.open(patience()));
  const ByteView frame = must(connection.exchange(request, patience()));
  return {frame.begin(), frame.end()};
}

}  // namespace braid::bench
