#pragma once

#include <atomic>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/system/error_code.hpp>
#include <cstdint>

#include "broker/transport/stream.h"

namespace braid::broker {

class Workers;

/// The server's side of one TLS handshake. It waits for the socket on the loop, and runs each step on a worker. The
/// stream must stay open while a worker has it, so its owner asks cancel() before it closes the stream.
class TlsHandshake {
 public:
  /// The arguments must outlive this object.
  TlsHandshake(Stream& stream, const TlsContext& context, Workers& workers)
      : stream_(stream), context_(context), workers_(workers) {}

  /// Fails with operation_aborted if it was cancelled or the stream was closed.
  boost::asio::awaitable<boost::system::error_code> run(boost::asio::io_context& loop);
  /// Returns whether the stream may be closed now. Otherwise run() fails once the worker has finished.
  bool cancel();
  bool is_on_worker() const { return place_ != Place::kLoop; }

 private:
  enum class Place : std::uint8_t { kLoop, kWorker, kWorkerCancelled };

  Stream& stream_;
  const TlsContext& context_;
  Workers& workers_;
  std::atomic<Place> place_ = Place::kLoop;  // only the loop changes it
};

}  // namespace braid::broker
