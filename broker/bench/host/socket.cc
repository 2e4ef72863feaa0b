#include "broker/bench/host/socket.h"

#include <fmt/core.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <charconv>
#include <memory>

#include "broker/bench/host/units.h"

namespace braid::bench {
namespace {

bool enable_option(const Descriptor& socket, int level, int option) {
  const int yes = 1;
  return ::setsockopt(socket.number(), level, option, &yes, sizeof yes) == 0;
}

Outcome<Descriptor> connect_resolved(const addrinfo& target, const std::string& name, const Deadline& deadline) {
  const std::string what = "cannot connect to " + name;
  Descriptor socket(::socket(target.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (socket.number() < 0 || !enable_option(socket, IPPROTO_TCP, TCP_NODELAY)) return system_failure(what);
  if (::connect(socket.number(), target.ai_addr, target.ai_addrlen) != 0 && errno != EINPROGRESS)
    return system_failure(what);
  TRY_DO(deadline.wait(socket.number(), POLLOUT, "a connection to " + name));
  int error = 0;
  socklen_t size = sizeof error;
  if (::getsockopt(socket.number(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  if (error != 0) return system_failure(what, error);
  return socket;
}

}  // namespace

std::string Address::text() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port) : fmt::format("[{}]:{}", host, port);
}

Outcome<Address> parse_address(std::string_view text) {
  Failure invalid{fmt::format("'{}' is not HOST:PORT with a port from 1 to 65535", text)};
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return invalid;
  std::string_view host = text.substr(0, colon);
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (host.empty() || (!bracketed && host.find(':') != std::string_view::npos)) return invalid;
  std::uint16_t port = 0;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data() + colon + 1, end, port).ptr != end || port == 0) return invalid;
  return Address{std::string(host), port};
}

Outcome<Descriptor> connect_to(const Address& address, const Deadline& deadline) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  const int error = ::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &first);
  if (error != 0) return Failure{"cannot resolve " + address.host + ": " + ::gai_strerror(error)};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(first, ::freeaddrinfo);
  for (const addrinfo* target = first;; target = target->ai_next) {
    Outcome<Descriptor> socket = connect_resolved(*target, address.text(), deadline);
    if (socket.has_value() || target->ai_next == nullptr) return socket;
  }
}

Outcome<ReservedPort> reserve_port(std::uint16_t port) {
  Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in local{};
  local.sin_family = AF_INET;
  local.sin_port = htons(port);
  local.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof local;
  if (socket.number() < 0 || !enable_option(socket, SOL_SOCKET, SO_REUSEADDR) ||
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
