#include "tools/bench/host/loopback.h"

#include <fmt/core.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <string_view>

#include "tools/bench/host/socket.h"

namespace braid::bench {
namespace {

constexpr std::string_view kCubic = "cubic";

std::string congestion_control_in_use() {
  const Outcome<SocketPair> pair = connect_over_loopback();
  std::array<char, 32> name{};
  socklen_t size = name.size() - 1;
  if (pair.has_error() || ::getsockopt(pair->server.number(), IPPROTO_TCP, TCP_CONGESTION, name.data(), &size) != 0)
    return "unknown";
  return name.data();
}

// The functions below return 0 or an errno value, which fits into the exit code of the rehearsal.

int write_process_file(const char* path, const std::string& text) {
  const Outcome<Descriptor> file = create_file(path);
  if (file.has_error()) return EPERM;
  return ::write(file->number(), text.data(), text.size()) >= 0 ? 0 : errno;
}

/// Root gets no user namespace, in which it would lose its rights to the files of other users.
int unshare_network() {
  if (::unshare(CLONE_NEWNET) == 0) return 0;
  const uid_t user = ::geteuid();
  const gid_t group = ::getegid();
  if (user == 0 || ::unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0) return errno;
  if (const int error = write_process_file("/proc/self/setgroups", "deny"); error != 0) return error;
  if (const int error = write_process_file("/proc/self/uid_map", fmt::format("{0} {0} 1", user)); error != 0)
    return error;
  return write_process_file("/proc/self/gid_map", fmt::format("{0} {0} 1", group));
}

int enable_loopback_interface() {
  const Descriptor socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq request{};
  std::string_view("lo").copy(request.ifr_name, IFNAMSIZ - 1);
  request.ifr_flags = IFF_UP;
  return socket.number() >= 0 && ::ioctl(socket.number(), SIOCSIFFLAGS, &request) == 0 ? 0 : errno;
}

/// Does what `ip route replace table local local 127.0.0.1 dev lo congctl cubic` does. The namespace's sysctl would
/// accept only the algorithms that the host allows for unprivileged sockets.
int route_loopback_with_cubic() {
  struct RouteRequest {
    nlmsghdr header{};
    rtmsg route{};
    rtattr destination_header{8, RTA_DST};
    std::uint32_t destination = htonl(INADDR_LOOPBACK);
    rtattr device_header{8, RTA_OIF};
    std::uint32_t device = ::if_nametoindex("lo");
    rtattr metrics_header{16, RTA_METRICS};
    rtattr algorithm_header{12, RTAX_CC_ALGO};
    std::array<char, 8> algorithm{};
  } request;
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = RTM_NEWROUTE;
  request.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE;
  request.route.rtm_family = AF_INET;
  request.route.rtm_dst_len = 32;
  request.route.rtm_table = RT_TABLE_LOCAL;
  request.route.rtm_protocol = RTPROT_BOOT;
  request.route.rtm_scope = RT_SCOPE_HOST;
  request.route.rtm_type = RTN_LOCAL;
  kCubic.copy(request.algorithm.data(), kCubic.size());
  struct RouteResponse {
    nlmsghdr header{};
    int negated_error = 0;
  } response;
  const Descriptor socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
  // The kernel has queued its response when send() returns.
  if (socket.number() < 0 || ::send(socket.number(), &request, sizeof request, 0) < 0 ||
      ::recv(socket.number(), &response, sizeof response, MSG_DONTWAIT) < 0)
    return errno;
  return -response.negated_error;
}

int enter_cubic_namespace() {
  if (const int error = unshare_network(); error != 0) return error;
  if (const int error = enable_loopback_interface(); error != 0) return error;
  return route_loopback_with_cubic();
}

/// A process cannot leave a namespace again, and some systems let it create one but not configure it. So a child tries.
int rehearse_cubic_namespace() {
  const pid_t child = ::fork();
  if (child < 0) return errno;
  if (child == 0) ::_exit(enter_cubic_namespace());
  int status = 0;
  while (::waitpid(child, &status, 0) < 0)
    if (errno != EINTR) return errno;
  return WIFEXITED(status) ? WEXITSTATUS(status) : EPERM;
}

}  // namespace

std::string Loopback::text() const {
  if (fallback_reason.empty())
    return fmt::format("TCP on loopback used {}{}.", congestion_control,
                       has_own_namespace ? ", in a network namespace of its own" : "");
  return fmt::format("TCP on loopback used {} instead of cubic, because {}. That can distort the rates of reads.",
                     congestion_control, fallback_reason);
}

Loopback prepare_loopback(const std::string& refusal) {
  const std::string of_host = congestion_control_in_use();
  if (of_host == kCubic) return {of_host};
  if (!refusal.empty()) return {of_host, false, refusal};
  // Asking for a missing algorithm could load its module into the host's kernel.
  const std::string available = read_text("/proc/sys/net/ipv4/tcp_available_congestion_control");
  if (!available.empty() && available.find(kCubic) == std::string::npos)
    return {of_host, false, "the kernel has not loaded cubic"};
  int error = rehearse_cubic_namespace();
  if (error == 0) error = enter_cubic_namespace();
  Loopback loopback{congestion_control_in_use(), error == 0};
  if (loopback.congestion_control != kCubic)
    loopback.fallback_reason = error == 0 ? "the kernel ignores the algorithm of a route"
                                          : system_failure("a network namespace could not be set up", error).message;
  return loopback;
}

}  // namespace braid::bench
