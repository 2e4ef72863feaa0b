#include "tools/bench/client/load.h"

#include <poll.h>
#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <deque>
#include <span>
#include <utility>

#include "broker/security/sasl/client_login.h"

namespace braid::bench {
namespace {

constexpr std::size_t kPiecesMax = 512;  // per sendmsg; the kernel's limit is 1,024

}  // namespace

class Load::Connection {
 public:
  Connection(const Address& peer, Descriptor socket, broker::SocketChannel channel, broker::ClientLogin login,
             Dialogue& dialogue, const ConnectionOptions& options)
      : peer_(peer.text()),
        socket_(std::move(socket)),
        channel_(std::move(channel)),
        login_(std::move(login)),
        dialogue_(dialogue),
        options_(options),
        inbox_(peer.security.tls != nullptr) {
    inbox_.reserve(options.inbox_bytes);
  }

  double due() const {
    return started_ - completed_ < (is_draining_ ? 1 : options_.in_flight_max) ? dialogue_.due() : kNever;
  }

  Outcome<> check_responsive(double now, double silence_seconds_max) {
    if (completed_ == started_ || std::exchange(completed_at_check_, completed_) != completed_) responsive_at_ = now;
    if (now - responsive_at_ <= silence_seconds_max) return {};
    return with_peer(Failure{"the broker has stopped responding", true});
  }

  Outcome<> send_due_requests(double now) {
    if (due() > now) return {};
    is_draining_ = login_.needs_renewal();
    if (is_draining_ && started_ != completed_) return {};
    if (std::exchange(is_draining_, false)) {
      TRY_DO(with_peer(login_.renew(channel_, std::chrono::milliseconds(kLoginTimeoutMs))));
    }
    while (due() <= now)
      unsent_.emplace_back(dialogue_.next()).set_correlation_id(static_cast<std::int32_t>(started_++));
    return with_peer(flush());
  }

  Outcome<> handle(std::uint32_t events) {
    if ((events & EPOLLIN) != 0) {
      TRY_DO(with_peer(inbox_.receive(channel_, [this](ByteView frame) { return take(frame); })));
    }
    if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0)
      return with_peer(Failure{"connection closed by the broker", true});
    return with_peer(flush());
  }

 private:
  Outcome<> with_peer(const Outcome<>& outcome) const {
    if (outcome.has_error()) return Failure{peer_ + ": " + outcome.error().message, outcome.error().retriable};
    return {};
  }

  Outcome<> take(ByteView frame) {
    if (!options_.has_responses || completed_ == started_ || protocol::Reader(frame).u32() != completed_)
      return Failure{"a response has an unexpected correlation id"};
    ++completed_;
    return dialogue_.complete(frame);
  }

  Outcome<> flush() {
    while (!unsent_.empty()) {
      const auto count = send_some();
      if (count.has_error()) return connection_failure(count.error());
      if (*count == 0) return {};
      sent_bytes_ += *count;
      while (!unsent_.empty() && sent_bytes_ >= unsent_.front().size_bytes()) {
        sent_bytes_ -= unsent_.front().size_bytes();
        unsent_.pop_front();
        if (options_.has_responses) continue;
        ++completed_;
        TRY_DO(dialogue_.complete({}));
      }
    }
    return {};
  }

  protocol::Result<std::size_t> send_some() {
    pieces_.clear();
    std::size_t skip = sent_bytes_;
    for (const PreparedRequest& request : unsent_) {
      if (pieces_.size() >= kPiecesMax) break;
      request.add_pieces(std::exchange(skip, 0), pieces_);
    }
    return channel_.try_write(std::span(pieces_).first(std::min(pieces_.size(), kPiecesMax)));
  }

  const std::string peer_;
  const Descriptor socket_;
  broker::SocketChannel channel_;
  broker::ClientLogin login_;
  bool is_draining_ = false;  // the session is renewed once no request is in flight
  Dialogue& dialogue_;
  const ConnectionOptions options_;
  std::uint32_t started_ = 0;  // request counts, which are also the correlation ids and may wrap
  std::uint32_t completed_ = 0;
  std::uint32_t completed_at_check_ = 0;
  double responsive_at_ = 0;
  std::deque<PreparedRequest> unsent_;
  std::size_t sent_bytes_ = 0;  // of the first unsent request
  std::vector<ByteView> pieces_;
  Inbox inbox_;
};

Load::Load(double silence_seconds_max)
    : silence_seconds_max_(silence_seconds_max), epoll_(::epoll_create1(EPOLL_CLOEXEC)) {}
Load::~Load() = default;

Outcome<> Load::connect(const Address& address, Dialogue& dialogue, const ConnectionOptions& options,
                        const Deadline& deadline) {
  Outcome<Descriptor> socket = connect_to(address, deadline);
  if (socket.has_error()) return Failure{socket.error().message, true};
  const int number = socket->number();
  broker::ClientLogin login(address.security);
  auto channel = login.start(number, address.host, std::chrono::milliseconds(kLoginTimeoutMs));
  if (channel.has_error()) return Failure{address.text() + ": " + channel.error().message, true};
  connections_.push_back(std::make_unique<Connection>(address, *std::move(socket), *std::move(channel),
                                                      std::move(login), dialogue, options));
  epoll_event event{.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data = {.ptr = connections_.back().get()}};
  if (::epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, number, &event) != 0) return system_failure("epoll_ctl");
  return {};
}

Outcome<> Load::run_until(const std::function<bool()>& done, const Deadline& deadline) {
  while (!done()) {
    TRY_DO(deadline.check("the broker to respond"));
    const double now = seconds_now();
    for (const auto& connection : connections_) {
      TRY_DO(connection->check_responsive(now, silence_seconds_max_));
      TRY_DO(connection->send_due_requests(now));
    }
    if (done()) break;  // with acks=0, sending completes a request
    TRY_DO(handle_events());
  }
  return {};
}

Outcome<> Load::handle_events() {
  double due = kNever;
  for (const auto& connection : connections_) due = std::min(due, connection->due());
  int timeout_ms = static_cast<int>(kWaitSliceSeconds * kMillisecondsPerSecond);
  if (due != kNever) {  // the milliseconds of epoll_wait are too coarse for a send schedule
    if (!wait_for_events(epoll_.number(), POLLIN, std::min(due - seconds_now(), kWaitSliceSeconds))) return {};
    timeout_ms = 0;
  }
  std::array<epoll_event, 128> events;
  const int count = ::epoll_wait(epoll_.number(), events.data(), events.size(), timeout_ms);
  if (count < 0 && errno != EINTR) return system_failure("epoll_wait");
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    TRY_DO(static_cast<Connection*>(event.data.ptr)->handle(event.events));
  }
  return {};
}

Outcome<> retry_in_cluster(bool retries, std::uint64_t& reconnects, const std::function<Outcome<>(Load&)>& session) {
  constexpr double kRetryPauseSeconds = 0.02;
  for (std::string cause;; wait_for_events(-1, 0, kRetryPauseSeconds)) {
    Load load(retries ? kRequestTimeoutMs / kMillisecondsPerSecond : kNever);
    const Outcome<> outcome = session(load);
    if (outcome.has_value()) return {};
    if (!retries || !outcome.error().retriable) return Failure{outcome.error().message + cause};
    cause = " (after reconnecting because of: " + outcome.error().message + ")";
    ++reconnects;
  }
}

}  // namespace braid::bench
