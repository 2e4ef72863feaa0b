#include "tools/bench/host/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "tools/bench/host/units.h"

namespace braid::bench {

Outcome<ReservedPort> reserve_port(std::uint16_t port) {
  Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in local{};
  local.sin_family = AF_INET;
  local.sin_port = htons(port);
  local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof local;
  const int yes = 1;
  if (socket.number() < 0 || ::setsockopt(socket.number(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
      ::bind(socket.number(), reinterpret_cast<const sockaddr*>(&local), size) != 0 ||
      ::getsockname(socket.number(), reinterpret_cast<sockaddr*>(&local), &size) != 0)
    return system_failure("cannot use port " + std::to_string(port));
  return ReservedPort{std::move(socket), {.port = ntohs(local.sin_port)}};
}

Outcome<SocketPair> connect_over_loopback() {
  TRY(const ReservedPort listener, reserve_port(0));
  SocketPair pair{Descriptor(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0))};
  sockaddr_in target{};
  socklen_t size = sizeof target;
  const timeval patience{.tv_sec = 10, .tv_usec = 0};  // the accepted socket inherits it
  const int yes = 1;
  const int listening = listener.socket.number();
  const int connecting = pair.client.number();
  if (connecting < 0 || ::setsockopt(listening, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) != 0 ||
      ::setsockopt(connecting, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) != 0 ||
      ::setsockopt(connecting, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0 || ::listen(listening, 1) != 0 ||
      ::getsockname(listening, reinterpret_cast<sockaddr*>(&target), &size) != 0 ||
      ::connect(connecting, reinterpret_cast<const sockaddr*>(&target), size) != 0)
    return system_failure("cannot connect over loopback");
  pair.server = Descriptor(::accept4(listening, nullptr, nullptr, SOCK_CLOEXEC));
  if (pair.server.number() < 0) return system_failure("cannot accept a connection over loopback");
  return pair;
}

Outcome<std::string> exchange_text(const Address& address, std::string_view request, const Deadline& deadline) {
  constexpr std::size_t kTextBytesMax = 256 * kMiB;  // a metrics page has several lines per partition
  TRY(const Descriptor socket, connect_to(address, deadline));
  if (::send(socket.number(), request.data(), request.size(), MSG_NOSIGNAL) != std::ssize(request))
    return system_failure("cannot send to " + address.text());
  std::string text;
  std::string buffer(64 * kKiB, '\0');
  while (text.size() < kTextBytesMax) {
    TRY_DO(deadline.wait(socket.number(), POLLIN, "a response from " + address.text()));
    const ssize_t count = ::recv(socket.number(), buffer.data(), buffer.size(), 0);
    if (count < 0) return system_failure("cannot receive from " + address.text());
    if (count == 0) return text;
    text.append(buffer, 0, static_cast<std::size_t>(count));
  }
  return Failure{"the response from " + address.text() + " is too large"};
}

}  // namespace braid::bench
