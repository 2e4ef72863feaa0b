#include "broker/client/address.h"

#include <fmt/core.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <charconv>
#include <memory>

namespace braid::client {
namespace {

Outcome<Descriptor> connect_resolved(const addrinfo& target, const std::string& name, const Deadline& deadline) {
  const std::string what = "cannot connect to " + name;
  Descriptor socket(::socket(target.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int yes = 1;
  if (socket.number() < 0 || ::setsockopt(socket.number(), IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0)
    return system_failure(what);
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

}  // namespace braid::client
