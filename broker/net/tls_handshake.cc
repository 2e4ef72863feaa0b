#include "broker/net/tls_handshake.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/use_awaitable.hpp>

#include "broker/runtime/workers.h"

namespace braid::broker {

namespace asio = boost::asio;

asio::awaitable<boost::system::error_code> TlsHandshake::run(asio::io_context& loop) {
  const boost::system::error_code aborted = asio::error::operation_aborted;
  const auto token = asio::as_tuple(asio::use_awaitable);
  protocol::Result<HandshakeProgress> progress = HandshakeProgress::kWantsRead;
  const auto step = [&] {
    if (place_ == Place::kWorkerCancelled) return;  // it timed out in the queue
    SocketChannel& channel = stream_.channel();
    const auto ready = channel.is_encrypted() ? protocol::ok() : channel.start_tls(context_);
    progress = ready.has_value() ? channel.continue_handshake() : ready.error();
  };
  while (progress.has_value() && *progress != HandshakeProgress::kDone) {
    const auto event =
        *progress == HandshakeProgress::kWantsRead ? asio::socket_base::wait_read : asio::socket_base::wait_write;
    const auto [error] = co_await stream_.socket().async_wait(event, token);
    if (error || !stream_.is_open()) co_return aborted;
    place_ = Place::kWorker;
    co_await workers_.finish(loop, step);
    if (place_.exchange(Place::kLoop) == Place::kWorkerCancelled) co_return aborted;
  }
  co_return progress.error();
}

bool TlsHandshake::cancel() {
  if (!is_on_worker()) return true;
  place_ = Place::kWorkerCancelled;
  return false;
}

}  // namespace braid::broker
