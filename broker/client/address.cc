#include "broker/client/address.h"

#include <arpa/inet.h>
#include <fmt/core.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <chrono>
#include <cstring>
#include <memory>
#include <utility>

#include "broker/config/value.h"
#include "broker/transport/address_race.h"

namespace braid::client {
namespace {

bool is_scheme_character(unsigned char c) {
  return std::isalnum(c) != 0 || c == '-' || c == '%' || c == '.' || c == '_';
}

bool is_ipv6_text(std::string_view host) {
  in6_addr parsed{};
  return ::inet_pton(AF_INET6, std::string(host.substr(0, host.find('%'))).c_str(), &parsed) == 1;
}

/// Returns an errno value, or 0 if the attempt is under way.
int begin_connecting(const SocketAddress& target, Descriptor& socket) {
  socket = Descriptor(::socket(target.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int yes = 1;
  if (socket.number() < 0) return errno;
  static_cast<void>(::setsockopt(socket.number(), IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes));  // only for speed
  const bool began = ::connect(socket.number(), reinterpret_cast<const sockaddr*>(&target.storage), target.size) == 0;
  return began || errno == EINPROGRESS ? 0 : errno;
}

int connect_result(const Descriptor& socket) {
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(socket.number(), SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

}  // namespace

std::string Address::text() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port) : fmt::format("[{}]:{}", host, port);
}

Outcome<Address> parse_address(std::string_view text) {
  Failure invalid{fmt::format("'{}' is not HOST:PORT with a port from 1 to 65535", text)};
  text = broker::trimmed(text);
  if (const std::size_t end = text.find("://");
      end != std::string_view::npos && std::ranges::all_of(text.substr(0, end), is_scheme_character))
    text.remove_prefix(end + 3);
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return invalid;
  std::string_view host = text.substr(0, colon);
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (host.empty() || host.find_first_of("/[] \t\r\n") != std::string_view::npos) return invalid;
  if (!bracketed && host.find(':') != std::string_view::npos && !is_ipv6_text(host)) return invalid;
  std::uint16_t port = 0;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data() + colon + 1, end, port).ptr != end || port == 0) return invalid;
  return Address{std::string(host), port};
}

Outcome<std::vector<Address>> parse_addresses(std::string_view list) {
  std::vector<Address> addresses;
  for (const std::string_view item : broker::split_list(list)) {
    if (item.empty()) continue;
    TRY(Address address, parse_address(item));
    addresses.push_back(std::move(address));
  }
  if (addresses.empty()) return Failure{"the list of brokers is empty"};
  return addresses;
}

Outcome<std::vector<SocketAddress>> resolve(const Address& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  const int error = ::getaddrinfo(address.host.c_str(), std::to_string(address.port).c_str(), &hints, &first);
  if (error != 0) return Failure{"cannot resolve " + address.host + ": " + ::gai_strerror(error)};
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(first, ::freeaddrinfo);
  std::vector<SocketAddress> targets;
  for (const addrinfo* found = first; found != nullptr; found = found->ai_next) {
    SocketAddress& target = targets.emplace_back();
    target.size = found->ai_addrlen;
    std::memcpy(&target.storage, found->ai_addr, found->ai_addrlen);
  }
  return targets;
}

Outcome<Descriptor> connect_to_any(std::vector<SocketAddress>& targets, const std::string& name,
                                   const Deadline& deadline) {
  std::vector<Descriptor> sockets;  // of the targets that have been tried
  std::vector<pollfd> watched;      // the same; a failed one has the descriptor -1
  std::size_t failures = 0;
  int last_error = 0;
  double next_at = 0;
  const auto fail = [&](pollfd& attempt, int error) {
    attempt.fd = -1;
    ++failures;
    last_error = error;
    next_at = 0;
  };
  while (failures < targets.size()) {
    TRY_DO(deadline.check("a connection to " + name));
    if (sockets.size() < targets.size() && seconds_now() >= next_at) {
      const SocketAddress& target = targets[sockets.size()];
      const int error = begin_connecting(target, sockets.emplace_back());
      watched.push_back({sockets.back().number(), POLLOUT, 0});
      const std::chrono::duration<double> time_left(deadline.seconds_left());
      next_at = seconds_now() + broker::next_address_delay(time_left, targets.size() - sockets.size()).count();
      if (error != 0) fail(watched.back(), error);
      continue;
    }
    const double pause =
        std::clamp(sockets.size() < targets.size() ? next_at - seconds_now() : kNever, 0.0, kWaitSliceSeconds);
    if (::poll(watched.data(), watched.size(), static_cast<int>(pause * 1000) + 1) <= 0) continue;
    for (std::size_t i = 0; i < watched.size(); ++i) {
      if (watched[i].revents == 0) continue;
      if (const int error = connect_result(sockets[i]); error != 0) {
        fail(watched[i], error);
        continue;
      }
      std::ranges::rotate(targets, targets.begin() + static_cast<std::ptrdiff_t>(i + 1));
      return std::move(sockets[i]);
    }
  }
  return system_failure("cannot connect to " + name, last_error);
}

Outcome<Descriptor> connect_to(const Address& address, const Deadline& deadline) {
  TRY(std::vector<SocketAddress> targets, resolve(address));
  return connect_to_any(targets, address.text(), deadline);
}

}  // namespace braid::client
