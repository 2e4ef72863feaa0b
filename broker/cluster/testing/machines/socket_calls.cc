#include "broker/cluster/testing/machines/socket_calls.h"

#include <dlfcn.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <cstring>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "broker/cluster/testing/machines/simulated_process.h"
#include "broker/directories/testing/machine/memory_epoll.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

/// Far above the descriptors of the kernel. A number is never reused.
constexpr int kFirstSocketDescriptor = 1 << 24;

/// Null where a socket was closed. It is never destroyed, because detached threads outlive main().
std::vector<std::shared_ptr<MemorySocket>>* socket_table = nullptr;

bool is_socket_descriptor(int descriptor) { return descriptor >= kFirstSocketDescriptor; }

std::shared_ptr<MemorySocket>& socket_of(int descriptor) {
  protocol::check(is_socket_descriptor(descriptor), "a socket call names a socket");
  auto& socket = socket_table->at(static_cast<std::size_t>(descriptor - kFirstSocketDescriptor));
  protocol::check(socket != nullptr, "a closed socket is not used");
  return socket;
}

int descriptor_for(std::shared_ptr<MemorySocket> socket) {
  const int descriptor = kFirstSocketDescriptor + static_cast<int>(socket_table->size());
  socket->on_event([descriptor] { signal_epoll(descriptor); });
  socket_table->push_back(std::move(socket));
  return descriptor;
}

int fail_call(int error) {
  errno = error;
  return -1;
}

template <class Value>
int return_value(const Value& value, void* into, socklen_t* size) {
  *size = std::min<socklen_t>(*size, sizeof value);
  std::memcpy(into, &value, *size);
  return 0;
}

int return_address(SocketAddress address, sockaddr* into, socklen_t* size) {
  const in_addr host{htonl(kSimulatedSubnet | static_cast<std::uint32_t>(address.host))};
  return return_value(sockaddr_in{AF_INET, htons(address.port), host, {}}, into, size);
}

SocketAddress address_in(const sockaddr* address) {
  sockaddr_in given{};
  std::memcpy(&given, address, sizeof given);
  return {static_cast<HostId>(ntohl(given.sin_addr.s_addr) - kSimulatedSubnet), ntohs(given.sin_port)};
}

/// The control message of TCP_INQ, in which the end of the stream counts as one byte.
void report_bytes_left(const MemorySocket& socket, msghdr& message) {
  cmsghdr* const header = CMSG_FIRSTHDR(&message);
  if (header == nullptr) return;
  const int left_bytes = static_cast<int>(socket.input().size()) + (socket.has_input_ended() ? 1 : 0);
  header->cmsg_len = CMSG_LEN(sizeof left_bytes);
  header->cmsg_level = IPPROTO_TCP;
  header->cmsg_type = TCP_CM_INQ;
  std::memcpy(CMSG_DATA(header), &left_bytes, sizeof left_bytes);
}

template <class Function>
Function* real_socket_call(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

void start_socket_calls() { socket_table = new std::vector<std::shared_ptr<MemorySocket>>; }

}  // namespace braid::broker

namespace sockets = braid::broker;

extern "C" {

int socket(int family, int /*type*/, int /*protocol*/) noexcept {
  sockets::SimulatedProcess* const process = sockets::SimulatedProcess::own();
  if (family != AF_INET || process == nullptr) return sockets::fail_call(EAFNOSUPPORT);
  return sockets::descriptor_for(process->open_socket());
}

int bind(int descriptor, const sockaddr* address, socklen_t /*size*/) noexcept {
  sockets::socket_of(descriptor)->bind(sockets::address_in(address).port);
  return 0;
}

int listen(int descriptor, int /*backlog*/) noexcept {
  sockets::socket_of(descriptor)->listen();
  return 0;
}

int accept(int descriptor, sockaddr* address, socklen_t* size) {
  auto accepted = sockets::SimulatedProcess::own()->accept(*sockets::socket_of(descriptor));
  if (accepted == nullptr) return sockets::fail_call(EAGAIN);
  if (address != nullptr) sockets::return_address(accepted->remote(), address, size);
  return sockets::descriptor_for(std::move(accepted));
}

int connect(int descriptor, const sockaddr* address, socklen_t /*size*/) {
  sockets::socket_of(descriptor)->connect(sockets::address_in(address));
  return sockets::fail_call(EINPROGRESS);
}

int getsockname(int descriptor, sockaddr* address, socklen_t* size) noexcept {
  return sockets::return_address(sockets::socket_of(descriptor)->local(), address, size);
}

int getpeername(int descriptor, sockaddr* address, socklen_t* size) noexcept {
  const sockets::MemorySocket& socket = *sockets::socket_of(descriptor);
  return socket.is_connected() ? sockets::return_address(socket.remote(), address, size) : sockets::fail_call(ENOTCONN);
}

int setsockopt(int descriptor, int level, int name, const void* value, socklen_t /*size*/) noexcept {
  if (level != SOL_SOCKET || name != SO_LINGER) return 0;
  const auto* const given = static_cast<const struct linger*>(value);
  if (given->l_onoff != 0 && given->l_linger == 0) sockets::socket_of(descriptor)->reset_on_close();
  return 0;
}

int getsockopt(int descriptor, int level, int name, void* value, socklen_t* size) noexcept {
  const sockets::MemorySocket& socket = *sockets::socket_of(descriptor);
  if (level == SOL_SOCKET && name == SO_ERROR) return sockets::return_value(socket.error(), value, size);
  if (level != IPPROTO_TCP || name != TCP_INFO) return sockets::fail_call(ENOPROTOOPT);
  tcp_info info{};
  info.tcpi_state = socket.is_connected() ? TCP_ESTABLISHED : TCP_CLOSE;
  return sockets::return_value(info, value, size);
}

ssize_t recvmsg(int descriptor, msghdr* message, int /*flags*/) {
  sockets::MemorySocket& socket = *sockets::socket_of(descriptor);
  if (socket.input().empty() && socket.error() != 0) return sockets::fail_call(socket.error());
  if (socket.input().empty() && !socket.has_input_ended()) return sockets::fail_call(EAGAIN);
  std::size_t count = 0;
  for (const iovec& piece : std::span(message->msg_iov, message->msg_iovlen))
    count += socket.input().copy(static_cast<char*>(piece.iov_base), piece.iov_len, count);
  socket.consume(count);
  sockets::report_bytes_left(socket, *message);
  return static_cast<ssize_t>(count);
}

ssize_t sendmsg(int descriptor, const msghdr* message, int /*flags*/) {
  sockets::MemorySocket& socket = *sockets::socket_of(descriptor);
  if (!socket.is_connected()) return sockets::fail_call(EPIPE);
  if ((socket.poll_events() & POLLOUT) == 0) return sockets::fail_call(EAGAIN);
  std::size_t count = 0;
  for (const iovec& piece : std::span(message->msg_iov, message->msg_iovlen))
    count += socket.send({static_cast<const char*>(piece.iov_base), piece.iov_len});
  return static_cast<ssize_t>(count);
}

ssize_t recv(int descriptor, void* into, size_t size, int flags) {
  iovec piece{into, size};
  msghdr message{nullptr, 0, &piece, 1, nullptr, 0, 0};
  return ::recvmsg(descriptor, &message, flags);
}

ssize_t send(int descriptor, const void* bytes, size_t size, int flags) {
  iovec piece{const_cast<void*>(bytes), size};
  const msghdr message{nullptr, 0, &piece, 1, nullptr, 0, 0};
  return ::sendmsg(descriptor, &message, flags);
}

int shutdown(int descriptor, int /*direction*/) noexcept {
  sockets::socket_of(descriptor)->shut_down_sending();
  return 0;
}

// The remaining functions also serve the descriptors of the kernel.

int close(int descriptor) {
  static auto* const real = sockets::real_socket_call<int(int)>("close");
  if (!sockets::is_socket_descriptor(descriptor)) return real(descriptor);
  std::exchange(sockets::socket_of(descriptor), nullptr)->close();
  sockets::forget_in_epoll(descriptor);
  return 0;
}

int ioctl(int descriptor, unsigned long request, ...) noexcept {
  static auto* const real = sockets::real_socket_call<int(int, unsigned long, ...)>("ioctl");
  va_list list;
  va_start(list, request);
  int* const argument = va_arg(list, int*);
  va_end(list);
  if (!sockets::is_socket_descriptor(descriptor)) return real(descriptor, request, argument);
  if (request == FIONREAD) *argument = static_cast<int>(sockets::socket_of(descriptor)->input().size());
  if (request == SIOCOUTQ) *argument = static_cast<int>(sockets::socket_of(descriptor)->undelivered_bytes());
  return 0;
}

int poll(pollfd* watched, nfds_t count, int timeout_ms) {
  static auto* const real = sockets::real_socket_call<int(pollfd*, nfds_t, int)>("poll");
  if (count == 0 || !sockets::is_socket_descriptor(watched->fd)) return real(watched, count, timeout_ms);
  braid::protocol::check(count == 1 && timeout_ms == 0, "a broker waits for its sockets only in epoll");
  watched->revents =
      static_cast<short>(sockets::socket_of(watched->fd)->poll_events() & (watched->events | POLLERR | POLLHUP));
  return watched->revents == 0 ? 0 : 1;
}

}  // extern "C"
