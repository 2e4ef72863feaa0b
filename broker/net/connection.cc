#include "broker/net/connection.h"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <utility>

#include "broker/api/node.h"
#include "broker/config/endpoint.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/net/limits.h"
#include "broker/net/socket_close.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/peer/peers.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/security/sasl/authentication.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr auto kAsTuple = asio::as_tuple(asio::use_awaitable);

}  // namespace

Connection::Connection(asio::ip::tcp::socket socket, const ConnectionContext& context)
    : context_(context),
      scheduler_(ClientScheduler::of(context.loop)),
      opened_at_(context.clock.now()),
      stream_(std::move(socket)),
      session_(context.settings, context.dispatcher, opened_at_),
      input_(stream_),
      writer_(stream_, session_.pipeline(), context),
      wake_up_(context.loop, asio::steady_timer::time_point::max()) {}

void Connection::identify(Peer peer) {
  const ListenerSecurity* const security = context_.dispatcher.node().authentication.find(peer.listener);
  session_.identify({weak_from_this(), &context_.loop}, std::move(peer));
  writer_.set_owner(weak_from_this());
  if (security == nullptr) return;
  session_.require_login(*security, context_.login_bytes, context_.handshake_workers);
  if (security->tls) handshake_ = std::make_unique<TlsHandshake>(stream_, *security->tls, *context_.handshake_workers);
}

asio::awaitable<void> Connection::run() {
  if (handshake_) co_await run_for_client(context_.loop, session_.account(), handshake());
  while (is_active()) {
    if (read_awaits_ == Awaited::kInput && session_.wants_input()) {
      co_await prepare_read();
    } else {
      static_cast<void>(co_await wake_up_.async_wait(kAsTuple));  // it ends only by being cancelled
    }
  }
  session_.close();
  writer_.close();
  if (stream_.is_open()) co_await linger(stream_.socket(), context_.scratch);
  close();
}

asio::awaitable<void> Connection::handshake() {
  const error_code error = co_await handshake_->run(context_.loop);
  handshake_.reset();
  if (error == asio::error::operation_aborted) co_return close();
  if (!error) {
    session_.tls_established(stream_.channel().peer_subject(), context_.clock.now());
  } else if (error == asio::error::eof) {
    session_.end_input();
  } else {
    session_.fail_login(std::string("TLS handshake failed: ").append(error.message()));
  }
  settle();
}

asio::awaitable<void> Connection::prepare_read() {
  // A client that sends nothing must neither reserve memory nor queue for it.
  const ByteBudget& budget = context_.dispatcher.request_bytes();
  const bool needs_memory =
      session_.reader().lacking_bytes() > 0 || budget.is_short() || budget.used_bytes() >= budget.limit_bytes();
  const error_code wait_error = co_await input_.wait(context_.loop, needs_memory);
  if (wait_error || !is_active() || !session_.wants_input()) co_return;
  if (!session_.take_memory(context_.clock.now())) co_return queue_for_memory();
  read_awaits_ = Awaited::kTurn;
  request_turn();
}

void Connection::queue_for_memory() {
  ByteBudget& budget = context_.dispatcher.request_bytes();
  const std::size_t bytes = session_.reader().lacking_bytes();
  read_awaits_ = Awaited::kMemory;
  budget.wait(bytes, session_.reader().held_bytes(), context_.loop, [weak = weak_from_this(), bytes, &budget] {
    const auto self = weak.lock();
    if (!self) return budget.give_back(bytes);
    self->session_.took_memory(bytes, self->context_.clock.now());
    self->read_awaits_ = Awaited::kTurn;
    self->request_turn();
  });
}

void Connection::read_input() {
  const protocol::MutableBytes own = session_.reader().own_room();
  const protocol::MutableBytes into = own.empty() ? session_.reader().shared_room(context_.scratch) : own;
  const protocol::Result<std::size_t> bytes = input_.read(into);
  if (bytes.has_value() && *bytes == 0) return;
  if (bytes.has_error() && bytes.error() == asio::error::eof) {
    session_.end_input();
  } else if (bytes.has_error()) {
    session_.break_off(bytes.error().message());
  } else if (own.empty()) {
    session_.received_elsewhere(into.first(*bytes), context_.clock.now());
  } else {
    session_.received_in_room(*bytes, context_.clock.now());
  }
}

void Connection::complete(ReplySlot slot, Completion completion) {
  session_.complete(slot, std::move(completion), context_.clock.now());
  settle_soon();
}

void Connection::took_effect(ReplySlot slot) {
  session_.pipeline().took_effect(slot);
  settle_soon();
}

void Connection::request_turn() {
  if (!is_active()) return;
  if (!std::exchange(waits_for_turn_, true))
    scheduler_.run(session_.account(), [self = shared_from_this()] { self->take_turn(); });
  if (!waits_for_turn_ || waits_for_writable_ || !session_.replies().has_output()) return;
  // A response ends work that has started, and frees its memory, so it does not wait behind new requests.
  scheduler_.resume(session_.account(), [self = shared_from_this()] {
    if (!self->waits_for_turn_) return;
    self->session_.pipeline().end_turn();
    self->settle();
  });
}

void Connection::take_turn() {
  waits_for_turn_ = false;
  if (!is_active()) return;
  const protocol::Instant now = context_.clock.now();
  session_.pipeline().begin_turn(now + kClientTurn);
  session_.resume(now);
  if (read_awaits_ == Awaited::kTurn) {
    read_awaits_ = Awaited::kInput;
    if (session_.wants_input()) read_input();
  }
  settle();
  if (session_.wants_input()) wake_up_.cancel();
}

void Connection::settle() {
  if (!is_active()) return;
  if (const Ending* ending = session_.ending(); ending != nullptr && context_.clock.now() < ending->not_before)
    return settle_at(ending->not_before);
  const bool all_sent = send_ready();
  if (session_.is_muted()) settle_at(session_.client().muted_until);
  if (session_.needs_turn() && !waits_for_turn_) settle_soon();
  if (session_.ending() != nullptr || session_.drained()) {
    const bool is_stream = session_.state() == ConnectionState::kHandingOver && session_.reader().kept().empty();
    return is_stream ? hand_over() : finish();
  }
  if (!all_sent && !writer_.awaits_disk()) send_when_writable();
}

void Connection::settle_soon() {
  if (std::exchange(settles_soon_, true)) return;
  asio::post(wake_up_.get_executor(), [self = shared_from_this()] {
    self->settles_soon_ = false;
    self->request_turn();
  });
}

void Connection::settle_at(protocol::Instant time) {
  if (!pause_) pause_ = std::make_unique<asio::steady_timer>(context_.loop);
  pause_->expires_after(time - context_.clock.now());
  pause_->async_wait([weak = weak_from_this()](const error_code& cancelled) {
    if (const auto self = weak.lock(); self && !cancelled) self->settle_soon();
  });
}

bool Connection::send_ready() {
  while (session_.replies().has_output()) {
    const protocol::Result<std::size_t> bytes = writer_.write();
    if (bytes.has_value()) {
      if (*bytes == 0) return false;
      input_.wrote();
      session_.sent(*bytes, context_.clock.now());
      continue;
    }
    if (writer_.read_failure().empty()) {
      session_.end({false, bytes.error().message()});
    } else if (!close_if_abandoned()) {
      // The response's size has been sent, so it cannot carry an error any more. The client's next fetch gets one.
      log(LogLevel::kError, "net", "cannot send records from their file; closing the connection",
          {{"peer", host_and_port(peer().address, peer().port)}, {"cause", writer_.read_failure()}});
      abort(writer_.read_failure());
    }
    break;
  }
  return true;
}

void Connection::send_when_writable() {
  if (std::exchange(waits_for_writable_, true)) return;
  stream_.socket().async_wait(asio::socket_base::wait_write, [self = shared_from_this()](const error_code& error) {
    self->waits_for_writable_ = false;
    if (!error) self->request_turn();
  });
}

void Connection::check_deadline(protocol::Instant now) {
  if (close_if_abandoned()) return;
  if (input_.check_for_reset()) settle_soon();
  if (writer_.awaits_disk()) session_.restart_rate(now);  // a slow disk must not count as a slow client
  if (const Login* login = session_.login(); login != nullptr && login->has_timed_out(now)) {
    session_.fail_login("the client did not authenticate within connections.authentication.timeout.ms");
    close();
  } else if (waits_for_turn_) {
    session_.restart_rate(now);  // the delay is not the client's
  } else if (const char* reason = find_overdue(now)) {
    disconnect(reason);
  }
}

void Connection::disconnect(const char* reason) {
  session_.break_off(reason);
  close();
}

const char* Connection::find_overdue(protocol::Instant now) {
  if (context_.dispatcher.request_bytes().is_short() && session_.sends_too_slowly(now))
    return "the client sends its request too slowly while request memory is exhausted";
  if (session_.pipeline().holds_scarce_memory() && session_.reads_too_slowly(now))
    return "the client reads responses too slowly while the memory for pipelined requests is short";
  if (has_client_left(now)) return "the client closed it while its request was waiting";
  const std::optional<protocol::Instant> deadline = session_.deadline();
  return deadline && now >= *deadline ? "idle timeout" : nullptr;
}

// No read notices a hang-up behind a long Fetch or JoinGroup, or a reset after the end of the input.
bool Connection::has_client_left(protocol::Instant now) {
  const RequestPipeline& pipeline = session_.pipeline();
  const bool is_unread = session_.state() == ConnectionState::kHalfClosed ||
                         (session_.reader().has_waiting_request() && !pipeline.is_pipelined());
  const auto waited = now - session_.active_at();
  if (!is_unread || !pipeline.has_running() || waited < kParkedHangupCheckAfter || !has_hung_up(stream_.socket()))
    return false;
  session_.note_hang_up();
  const bool is_draining = session_.state() == ConnectionState::kDraining;  // a shutdown does not wait that long
  return is_draining || waited >= kHalfClosedWaitMax || is_disconnected(stream_.socket());
}

bool Connection::close_if_abandoned() {
  MappedReads& reads = context_.dispatcher.node().mapped_reads;
  const auto is_abandoned = [&reads](const storage::MappingSet& files) { return reads.has_abandoned(files); };
  if (!stream_.is_open() || !session_.replies().any_files(is_abandoned)) return false;
  reads.count_abandoned_response();
  log(LogLevel::kWarning, "net", "closing a connection whose unread response keeps deleted log files",
      {{"peer", host_and_port(peer().address, peer().port)},
       {"limits", "fetch.deleted.files.max.bytes, fetch.deleted.files.max.ms"}});
  abort("its response kept deleted log files");
  return true;
}

std::optional<protocol::Instant> Connection::idle_since() const {
  const bool awaits_broker =
      waits_for_turn_ || read_awaits_ == Awaited::kMemory || (handshake_ && handshake_->is_on_worker());
  if (awaits_broker || !stream_.is_open() || !session_.is_idle()) return std::nullopt;
  return session_.active_at();
}

void Connection::drain(std::string reason) {
  session_.drain(std::move(reason));
  settle();
}

void Connection::abort(std::string reason) {
  session_.end({false, std::move(reason)});
  close();
}

void Connection::hand_over() {
  const protocol::Result<void> handed = context_.dispatcher.node().peers.hand_over(std::move(stream_));
  session_.end({false, handed.has_value() ? "it became a replication stream" : handed.error().message()});
  wake_up_.cancel();
}

void Connection::finish() {
  session_.close();
  if (handshake_ || !stream_.is_open() || !shut_down_sending(stream_)) return close();
  error_code ignored;                // it fails only for a closed socket
  stream_.socket().cancel(ignored);  // run() lingers, wherever it waits now
  wake_up_.cancel();
}

void Connection::close() {
  if (handshake_ && !handshake_->cancel()) return;
  stream_.close();
  wake_up_.cancel();
}

}  // namespace braid::broker
