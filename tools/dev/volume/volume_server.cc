// Serves a disk image from memory as one FUSE file, for a loop device, and delays each reply as a cloud volume would.
// It prints a line once the file is mounted, and exits once the file is unmounted and closed. It has one thread.

#define FUSE_USE_VERSION 34
#include <fuse_lowlevel.h>
#include <poll.h>
#include <sys/mman.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <optional>
#include <span>
#include <string_view>

#include "broker/runtime/system_clock.h"

namespace braid::volume {
namespace {

using protocol::Instant;

constexpr std::size_t kOperationBytesMax = 256 << 10;  // a larger request counts as several operations
constexpr std::chrono::milliseconds kBurst{50};        // how much unused capacity is kept
constexpr unsigned kRequestsInFlightMax = 256;         // more than a loop device sends
constexpr double kAttributeCacheSeconds = 1e6;         // the attributes never change
constexpr std::int64_t kNanosecondsPerSecond = 1'000'000'000;

/// A token bucket for operations or bytes.
class RateLimit {
 public:
  explicit RateLimit(std::size_t per_second) : per_second_(per_second) {}

  /// Returns when the amount is paid for, which may be in the past.
  Instant charge(std::size_t amount, Instant now) {
    const std::chrono::duration<double> cost(static_cast<double>(amount) / static_cast<double>(per_second_));
    paid_at_ = std::max(paid_at_, now - kBurst) + std::chrono::ceil<std::chrono::nanoseconds>(cost);
    return paid_at_;
  }

 private:
  const std::size_t per_second_;
  Instant paid_at_;
};

/// The image and its first-come queue. The image must outlive this object.
class Device {
 public:
  Device(std::span<char> image, RateLimit operations, RateLimit bytes, std::chrono::microseconds latency)
      : image_(image), latency_(latency), operations_(operations), bytes_(bytes) {}

  static Device& of(fuse_req_t request) { return *static_cast<Device*>(fuse_req_userdata(request)); }

  void send_attributes(fuse_req_t request) const {
    struct stat status{};
    status.st_ino = FUSE_ROOT_ID;
    status.st_nlink = 1;
    status.st_mode = S_IFREG | S_IRUSR | S_IWUSR;
    status.st_size = static_cast<off_t>(image_.size());
    fuse_reply_attr(request, &status, kAttributeCacheSeconds);
  }

  /// Queues a write of `source`, or a read if that is null. A request beyond the end of the image is shortened.
  void submit(fuse_req_t request, off_t at, std::size_t bytes, const char* source) {
    const std::span<char> rest = image_.subspan(std::min(static_cast<std::size_t>(at), image_.size()));
    const std::span<char> range = rest.first(std::min(bytes, rest.size()));
    const Instant now = clock_.now();
    if (source != nullptr) std::memcpy(range.data(), source, range.size());
    const std::size_t operations = (bytes + kOperationBytesMax - 1) / kOperationBytesMax;
    const Instant begin = std::max({now, operations_.charge(operations, now), bytes_.charge(bytes, now)});
    replies_.push_back({begin + latency_, request, range, source != nullptr});
  }

  /// Returns the time until the next reply is due, if there is one. libfuse logs a reply that fails.
  std::optional<timespec> send_due_replies() {
    for (; !replies_.empty(); replies_.pop_front()) {
      const Reply& reply = replies_.front();
      const std::int64_t left_ns = std::chrono::nanoseconds(reply.due - clock_.now()).count();
      if (left_ns > 0) return timespec{left_ns / kNanosecondsPerSecond, left_ns % kNanosecondsPerSecond};
      if (reply.is_write) {
        fuse_reply_write(reply.request, reply.range.size());
      } else {
        fuse_reply_buf(reply.request, reply.range.data(), reply.range.size());
      }
    }
    return std::nullopt;
  }

 private:
  struct Reply {
    Instant due;
    fuse_req_t request;
    std::span<const char> range;
    bool is_write;
  };

  const std::span<char> image_;
  const std::chrono::microseconds latency_;
  broker::SystemClock clock_;
  RateLimit operations_;
  RateLimit bytes_;
  std::deque<Reply> replies_;  // ordered by due time; the kernel bounds their number
};

/// There is no fsync callback, so the kernel completes a flush by itself.
fuse_lowlevel_ops device_callbacks() {
  fuse_lowlevel_ops callbacks{};
  callbacks.init = [](void*, fuse_conn_info* connection) {
    connection->max_background = kRequestsInFlightMax;
    connection->congestion_threshold = kRequestsInFlightMax;
  };
  callbacks.getattr = [](fuse_req_t request, fuse_ino_t, fuse_file_info*) {
    Device::of(request).send_attributes(request);
  };
  callbacks.read = [](fuse_req_t request, fuse_ino_t, std::size_t bytes, off_t at, fuse_file_info*) {
    Device::of(request).submit(request, at, bytes, nullptr);
  };
  callbacks.write = [](fuse_req_t request, fuse_ino_t, const char* data, std::size_t bytes, off_t at, fuse_file_info*) {
    Device::of(request).submit(request, at, bytes, data);
  };
  return callbacks;
}

/// Returns whether the session ended without an error.
bool serve(fuse_session* session, Device& device) {
  fuse_buf buffer{};
  int status = 0;
  while (fuse_session_exited(session) == 0 && (status >= 0 || status == -EINTR)) {
    const std::optional<timespec> timeout = device.send_due_replies();
    pollfd requests{.fd = fuse_session_fd(session), .events = POLLIN, .revents = 0};
    status = ::ppoll(&requests, 1, timeout ? &*timeout : nullptr, nullptr);
    if (status < 0) status = -errno;
    if (status > 0) status = fuse_session_receive_buf(session, &buffer);
    if (status > 0) fuse_session_process_buf(session, &buffer);
  }
  std::free(buffer.mem);
  if (status == -ECONNABORTED) return true;  // the unmount came while the last request was being received
  if (status < 0) std::fprintf(stderr, "volume_server: cannot receive a request: %s\n", std::strerror(-status));
  return status >= 0;
}

/// Returns 0 unless the whole text is a number.
std::size_t parse_number(std::string_view text) {
  std::size_t number = 0;
  const char* const end = text.data() + text.size();
  return std::from_chars(text.data(), text.data() + text.size(), number).ptr == end ? number : 0;
}

int run(std::span<char*> words) {
  if (words.size() != 6 || std::ranges::count(words.subspan(2), 0U, parse_number) != 0) {
    std::fputs("usage: volume_server FILE BYTES IOPS BYTES_PER_SECOND LATENCY_US, with positive integers\n", stderr);
    return 2;
  }
  const std::size_t bytes = parse_number(words[2]);
  void* const image =
      ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (image == MAP_FAILED) {
    std::perror("volume_server: cannot map the image");
    return 1;
  }
  Device device({static_cast<char*>(image), bytes}, RateLimit(parse_number(words[3])),
                RateLimit(parse_number(words[4])), std::chrono::microseconds(parse_number(words[5])));
  const fuse_lowlevel_ops callbacks = device_callbacks();
  fuse_args arguments = FUSE_ARGS_INIT(1, words.data());
  fuse_session* const session = fuse_session_new(&arguments, &callbacks, sizeof callbacks, &device);
  fuse_opt_free_args(&arguments);
  if (session == nullptr) return 1;  // libfuse has printed the reason, as it does for a failed mount
  const bool succeeded = fuse_session_mount(session, words[1]) == 0 && std::puts("mounted") >= 0 &&
                         std::fflush(stdout) == 0 && serve(session, device);
  fuse_session_unmount(session);
  fuse_session_destroy(session);
  return succeeded ? 0 : 1;
}

}  // namespace
}  // namespace braid::volume

int main(int count, char** words) { return braid::volume::run({words, static_cast<std::size_t>(count)}); }
