#include "broker/runtime/service_state.h"

#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <system_error>

#include "broker/logging/log.h"
#include "storage/env/descriptor.h"

namespace braid::broker {
namespace {

constexpr timeval kSendTimeout{.tv_sec = 5, .tv_usec = 0};

/// `name` is the path of a Unix datagram socket, or '@' and an abstract name.
std::error_code send_datagram(std::string_view name, std::string_view message) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (!name.starts_with('/') && !name.starts_with('@'))
    return std::make_error_code(std::errc::address_family_not_supported);
  if (name.size() > sizeof address.sun_path) return std::make_error_code(std::errc::filename_too_long);
  name.copy(address.sun_path, name.size());
  if (name.starts_with('@')) address.sun_path[0] = '\0';
  const auto address_size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());

  const storage::Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (socket.number() < 0 ||
      ::setsockopt(socket.number(), SOL_SOCKET, SO_SNDTIMEO, &kSendTimeout, sizeof kSendTimeout) != 0)
    return {errno, std::generic_category()};
  const auto* const target = reinterpret_cast<const sockaddr*>(&address);
  while (::sendto(socket.number(), message.data(), message.size(), MSG_NOSIGNAL, target, address_size) < 0)
    if (errno != EINTR) return {errno, std::generic_category()};
  return {};
}

}  // namespace

void report_service_state(ServiceState state) {
  const char* const name = std::getenv("NOTIFY_SOCKET");
  if (name == nullptr) return;
  if (const std::error_code error = send_datagram(name, state == ServiceState::kReady ? "READY=1" : "STOPPING=1"))
    log(LogLevel::kWarning, "broker", "cannot notify systemd: " + error.message(), {{"NOTIFY_SOCKET", name}});
}

}  // namespace braid::broker
