#include "tools/bench/host/socket.h"

#include <netinet/in.h>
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
