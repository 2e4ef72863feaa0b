#include <algorithm>
#include <array>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <condition_variable>
#include <exception>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>

#include "broker/config/value.h"
#include "broker/runtime/system_clock.h"
#include "broker/transport/http_caller.h"
#include "broker/transport/tls_context.h"
#include "broker/transport/transport_errc.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;

/// The part of a body that must be transferred within one timeout.
constexpr std::size_t kHttpSliceBytes = 256 * 1024;
/// S3 closes connections that are idle for about 20 seconds, and a firewall may drop them without notice.
constexpr std::chrono::seconds kHttpIdleTimeMax{15};
constexpr std::size_t kHttpIdleConnectionsMax = 32;
/// How long to look for a response after the server stopped accepting the request.
constexpr std::chrono::milliseconds kHttpEarlyResponseWait{500};

/// A connection with its own event loop, which runs on the calling thread. After an error it must be discarded.
class BlockingHttpConnection {
 public:
  explicit BlockingHttpConnection(HttpUrl server) : server_(std::move(server)) {}

  Result<void> connect(std::shared_ptr<const TlsContext> tls, Stream::Timeout timeout) {
    const Result<void> opened = run(open(std::move(tls), timeout));
    boost::system::error_code is_name;
    asio::ip::make_address(server_.address.host, is_name);
    may_be_resolving_ = is_name && opened.has_error() && (loop_.stopped() || opened.error() == asio::error::timed_out);
    return opened;
  }

  Result<HttpCallReply> exchange(const HttpCall& call) {
    reusable_ = false;
    const Result<void> sent =
        call.upload != nullptr ? upload(call) : run(connection_->send(call.request, call.timeout));
    if (sent.has_error() && (upload_failed_ || loop_.stopped())) return sent.error();
    if (sent.has_error()) return early_reply(sent.error());
    TRY(HttpCallReply reply, receive(call.timeout));
    reusable_ = connection_->reusable();
    used_at_ = SystemClock().now();
    return reply;
  }

  bool serves(const HttpUrl& server) const {
    return server.secure == server_.secure && server.authority == server_.authority;
  }
  bool connected() const { return connection_.has_value(); }
  bool may_be_resolving() const { return may_be_resolving_; }
  bool reusable() const { return reusable_; }

  /// Whether an idle connection is recent, and the server has neither closed it nor sent anything.
  bool still_open() {
    if (SystemClock().now() - used_at_ > kHttpIdleTimeMax) return false;
    std::array<std::byte, 1> unexpected{};
    const Result<std::size_t> count = connection_->stream().try_read(unexpected);
    return count.has_value() && *count == 0;
  }

  /// Any thread.
  void abort() { loop_.stop(); }

 private:
  /// An aborted step is never resumed, so it may refer to the caller's variables.
  Result<void> run(asio::awaitable<Result<void>> step) {
    outcome_.reset();
    asio::co_spawn(loop_, std::move(step),
                   [this](const std::exception_ptr& /*none is thrown*/, Result<void> result) { outcome_ = result; });
    while (!outcome_) {
      if (loop_.run_one() == 0) return boost::system::error_code(asio::error::operation_aborted);
    }
    return *outcome_;
  }

  asio::awaitable<Result<void>> open(std::shared_ptr<const TlsContext> tls, Stream::Timeout timeout) {
    auto connecting = dial(server_.address, std::move(tls), timeout);
    Result<Stream> stream = co_await std::move(connecting);
    if (stream.has_error()) co_return stream.error();
    connection_.emplace(*std::move(stream), server_.authority);
    co_return protocol::ok();
  }

  /// Gathers the pieces into slices, because they may be as small as one record batch.
  Result<void> upload(const HttpCall& call) {
    TRY_DO(run(connection_->send_header(call.request, call.upload->size_bytes, call.timeout)));
    protocol::Bytes slice;
    protocol::ByteView piece;
    for (std::uint64_t unsent = call.upload->size_bytes; unsent > 0; unsent -= slice.size()) {
      const std::size_t slice_bytes = std::min<std::uint64_t>(unsent, kHttpSliceBytes);
      slice.clear();
      slice.reserve(slice_bytes);
      while (slice.size() < slice_bytes) {
        if (piece.empty()) {
          const Result<protocol::ByteView> next = call.upload->next();
          upload_failed_ = next.has_error();
          if (upload_failed_) return next.error();
          protocol::check(!next->empty(), "an upload has the announced size");
          piece = *next;
        }
        const protocol::ByteView taken = piece.first(std::min(piece.size(), slice_bytes - slice.size()));
        slice.insert(slice.end(), taken.begin(), taken.end());
        piece = piece.subspan(taken.size());
      }
      TRY_DO(run(connection_->stream().write_all(protocol::ByteView(slice), call.timeout)));
    }
    return protocol::ok();
  }

  /// A server may refuse a request after its header, and close the connection. Its response then says why.
  Result<HttpCallReply> early_reply(boost::system::error_code send_error) {
    constexpr unsigned kFirstUnsuccessfulStatus = 300;
    Result<HttpCallReply> reply = receive(kHttpEarlyResponseWait);
    if (reply.has_error() || reply->status < kFirstUnsuccessfulStatus) return send_error;
    return reply;
  }

  Result<HttpCallReply> receive(Stream::Timeout timeout) {
    const SystemClock clock;
    const protocol::Instant start = clock.now();
    while (!connection_->missing_body_bytes()) {
      const auto slices = static_cast<std::int64_t>(connection_->received().size() / kHttpSliceBytes);
      const auto time_left = std::chrono::ceil<Stream::Timeout>(start + timeout * (slices + 1) - clock.now());
      if (time_left.count() <= 0) return boost::system::error_code(asio::error::timed_out);
      TRY_DO(run(connection_->receive(time_left)));
    }
    const std::string received = std::move(connection_->received());
    HttpCallReply reply{connection_->status(), connection_->headers(),
                        protocol::Bytes(received.size() + *connection_->missing_body_bytes())};
    std::ranges::copy(protocol::as_bytes(received), reply.body.begin());
    for (auto unread = protocol::MutableBytes(reply.body).subspan(received.size()); !unread.empty();) {
      const protocol::MutableBytes slice = unread.first(std::min(unread.size(), kHttpSliceBytes));
      TRY_DO(run(connection_->stream().read_exactly(slice, timeout)));
      unread = unread.subspan(slice.size());
    }
    return reply;
  }

  const HttpUrl server_;
  asio::io_context loop_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_ = asio::make_work_guard(loop_);
  std::optional<HttpConnection> connection_;
  std::optional<Result<void>> outcome_;
  bool may_be_resolving_ = false;
  bool upload_failed_ = false;
  bool reusable_ = false;
  protocol::Instant used_at_;
};

class HttpPool final : public HttpCaller {
 public:
  explicit HttpPool(std::shared_ptr<TlsContext> tls) : tls_(std::move(tls)) {}

  Result<HttpCallReply> call(const HttpCall& call) override {
    if (call.server.secure && !tls_) return make_error_code(boost::system::errc::protocol_not_supported);
    try {  // Asio throws if the process has no descriptor or thread left
      Lease lease(*this, take_connection(call.server));
      if (!lease.connection->connected()) {
        const Result<void> connected = lease.connection->connect(call.server.secure ? tls_ : nullptr, call.timeout);
        if (connected.has_error() && is_certificate_error(connected.error())) reload_trust_store();
        if (connected.has_error()) return connected.error();
      }
      return lease.connection->exchange(call);
    } catch (const boost::system::system_error& failure) {
      return failure.code();
    }
  }

  bool pause(std::chrono::milliseconds duration) override {
    std::unique_lock lock(mutex_);
    return !cancellation_.wait_for(lock, duration, [this] { return cancelled_; });
  }

  void cancel() override {
    const std::scoped_lock lock(mutex_);
    cancelled_ = true;
    for (BlockingHttpConnection* const connection : busy_) connection->abort();
    cancellation_.notify_all();
  }

 private:
  using Connection = std::unique_ptr<BlockingHttpConnection>;

  /// Keeps a connection within reach of cancel() while a call uses it.
  struct Lease {
    Lease(HttpPool& owner, Connection taken) : pool(owner), connection(std::move(taken)) {
      const std::scoped_lock lock(pool.mutex_);
      pool.busy_.push_back(connection.get());
      if (pool.cancelled_) connection->abort();
    }
    ~Lease() { pool.release(std::move(connection)); }
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    HttpPool& pool;
    Connection connection;
  };

  Connection take_connection(const HttpUrl& server) {
    while (Connection idle = take_idle(server)) {
      if (idle->still_open()) return idle;
    }
    return std::make_unique<BlockingHttpConnection>(server);
  }

  Connection take_idle(const HttpUrl& server) {
    const std::scoped_lock lock(mutex_);
    const auto newest =
        std::find_if(idle_.rbegin(), idle_.rend(), [&](const Connection& each) { return each->serves(server); });
    if (newest == idle_.rend()) return nullptr;
    Connection taken = std::move(*newest);
    idle_.erase(std::next(newest).base());
    return taken;
  }

  void release(Connection connection) {
    std::unique_lock lock(mutex_);
    std::erase(busy_, connection.get());
    if (connection->reusable() && !cancelled_) {
      if (idle_.size() == kHttpIdleConnectionsMax) idle_.erase(idle_.begin());
      idle_.push_back(std::move(connection));
      return;
    }
    lock.unlock();
    if (connection->may_be_resolving()) discard_in_background(std::move(connection));
  }

  /// Destroying a loop waits for its DNS lookup, which cannot be cancelled, and must not delay a shutdown.
  static void discard_in_background(Connection connection) {
    try {
      std::thread([discarded = std::move(connection)] {}).detach();
    } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): this thread has destroyed it instead
    }
  }

  void reload_trust_store() {
    const std::scoped_lock lock(reload_mutex_);
    static_cast<void>(tls_->reload_if_changed());  // the caller reports the rejected certificate
  }

  const std::shared_ptr<TlsContext> tls_;
  std::mutex reload_mutex_;
  std::mutex mutex_;
  std::condition_variable cancellation_;
  // Guarded by mutex_.
  std::vector<Connection> idle_;  // the oldest is first
  std::vector<BlockingHttpConnection*> busy_;
  bool cancelled_ = false;
};

}  // namespace

std::string_view HttpCallReply::header(std::string_view name) const {
  for (const auto& [each, value] : headers)
    if (equal_ignoring_case(each, name)) return value;
  return {};
}

std::unique_ptr<HttpCaller> make_http_pool(std::shared_ptr<TlsContext> tls) {
  return std::make_unique<HttpPool>(std::move(tls));
}

}  // namespace braid::broker
