#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/system/error_code.hpp>
#include <cstddef>

#include "broker/transport/stream.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Reads a connection with one system call per request. Asio's own wait rearms the socket with epoll_ctl each time,
/// because it cannot know whether input is left. Here each read also asks the kernel for that (TCP_INQ). TLS
/// connections, and kernels without the option, use Asio's wait. Used on the stream's loop.
class SocketInput {
 public:
  /// The stream must outlive this object.
  explicit SocketInput(Stream& stream);

  /// Yields to the loop, and returns when read() is likely to make progress. With `must_be_sure`, it does not return
  /// while the socket is empty, which may cost a system call. Fails if the wait is cancelled.
  boost::asio::awaitable<boost::system::error_code> wait(boost::asio::io_context& loop, bool must_be_sure);
  /// As Stream::try_read().
  protocol::Result<std::size_t> read(protocol::MutableBytes into);

  /// A reset that arrives together with data is not reported by the read, and raises no further event. It shows when a
  /// response is written. For requests without one, call check_for_reset() regularly. If that finds one, it
  /// cancels the socket's waits and returns true.
  void wrote() { may_miss_reset_ = false; }
  bool check_for_reset();

 private:
  enum class Left { kUnknown, kNothing, kMore };

  Stream& stream_;
  bool reports_left_ = false;
  bool may_miss_reset_ = false;
  Left left_ = Left::kUnknown;
};

}  // namespace braid::broker
