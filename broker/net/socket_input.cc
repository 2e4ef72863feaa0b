#include "broker/net/socket_input.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/detail/reactor.hpp>
#include <boost/asio/detail/reactor_op.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "broker/runtime/spawn.h"
#include "protocol/base/recycled_memory.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

/// Completes with the socket's next edge-triggered event, or at once if one has come since the last such wait. Asio has
/// no public operation for this. Its reactor does it for any operation that reports the socket as exhausted.
template <class Handler>
class EdgeWait final : public asio::detail::reactor_op {
 public:
  explicit EdgeWait(Handler handler) : reactor_op(error_code(), &attempt, &deliver), handler_(std::move(handler)) {}

  static void* operator new(std::size_t bytes) { return protocol::take_recycled(bytes); }
  static void operator delete(void* block, std::size_t bytes) noexcept { protocol::give_recycled(block, bytes); }

 private:
  static status attempt(reactor_op* /*self*/) { return done_and_exhausted; }
  static void deliver(void* loop, asio::detail::operation* base, const error_code& /*unused*/, std::size_t /*unused*/) {
    std::unique_ptr<EdgeWait> self(static_cast<EdgeWait*>(base));
    Handler handler = std::move(self->handler_);
    const error_code error = self->ec_;
    self.reset();
    // NOLINTNEXTLINE(clang-analyzer-core.StackAddressEscape): Asio uses its resume context only during the call
    if (loop != nullptr) std::move(handler)(error);  // null while the loop is being destroyed
  }

  Handler handler_;
};

/// Reaches the socket's registration with the reactor, which is a protected member.
struct SocketRegistration : asio::ip::tcp::socket {
  static auto& of(asio::ip::tcp::socket& open) {
    return (open.*&SocketRegistration::impl_).get_implementation().reactor_data_;
  }
};

struct StartEdgeWait {
  asio::io_context* loop = nullptr;
  asio::ip::tcp::socket* socket = nullptr;

  template <class Handler>
  void operator()(Handler handler) const {
    using Reactor = asio::detail::reactor;
    auto wait = std::make_unique<EdgeWait<Handler>>(std::move(handler));
    asio::use_service<Reactor>(static_cast<asio::execution_context&>(*loop))
        .start_op(Reactor::read_op, socket->native_handle(), SocketRegistration::of(*socket), wait.release(),
                  /*is_continuation=*/true, /*allow_speculative=*/true);
  }
};

}  // namespace

SocketInput::SocketInput(Stream& stream) : stream_(stream) {
  const int enabled = 1;
  reports_left_ = ::setsockopt(stream_.socket().native_handle(), IPPROTO_TCP, TCP_INQ, &enabled, sizeof enabled) == 0;
}

asio::awaitable<error_code> SocketInput::wait(asio::io_context& loop, bool must_be_sure) {
  const Left left = std::exchange(left_, Left::kUnknown);
  if (left == Left::kMore || stream_.channel().has_buffered_input()) {
    co_await yield_to(loop);
    co_return error_code();
  }
  auto token = asio::as_tuple(asio::use_awaitable);
  if (left == Left::kUnknown || must_be_sure) {
    const auto [error] = co_await stream_.socket().async_wait(asio::socket_base::wait_read, token);
    co_return error;
  }
  const StartEdgeWait start{&loop, &stream_.socket()};
  auto edge = asio::async_initiate<decltype(token), void(error_code)>(start, token);
  const auto [error] = co_await std::move(edge);
  co_return error;
}

protocol::Result<std::size_t> SocketInput::read(protocol::MutableBytes into) {
  if (!reports_left_ || !stream_.is_open() || stream_.channel().is_encrypted()) return stream_.try_read(into);
  iovec piece{into.data(), into.size()};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr message{};
  message.msg_iov = &piece;
  message.msg_iovlen = 1;
  message.msg_control = control.data();
  message.msg_controllen = control.size();
  const ssize_t count = ::recvmsg(stream_.socket().native_handle(), &message, MSG_DONTWAIT);
  if (count == 0) return error_code(asio::error::eof);
  if (count < 0 && errno != EAGAIN) return error_code(errno, boost::system::system_category());
  if (count < 0) {
    left_ = Left::kNothing;
    return std::size_t{0};
  }
  if (cmsghdr* const header = CMSG_FIRSTHDR(&message); header != nullptr && header->cmsg_type == TCP_CM_INQ) {
    int left_bytes = 0;  // the end of the stream counts as one
    std::memcpy(&left_bytes, CMSG_DATA(header), sizeof left_bytes);
    left_ = left_bytes > 0 ? Left::kMore : Left::kNothing;
    may_miss_reset_ = true;
  }
  return static_cast<std::size_t>(count);
}

bool SocketInput::check_for_reset() {
  if (!std::exchange(may_miss_reset_, false)) return false;
  pollfd watched{.fd = stream_.socket().native_handle(), .events = 0, .revents = 0};
  if (::poll(&watched, 1, 0) <= 0) return false;
  left_ = Left::kUnknown;
  error_code ignored;  // it fails only for a closed socket
  stream_.socket().cancel(ignored);
  return true;
}

}  // namespace braid::broker
