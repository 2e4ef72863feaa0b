#include "broker/bench/client/load.h"

#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <deque>
#include <optional>
#include <utility>

#include "broker/bench/client/inbox.h"

namespace braid::bench {
namespace {

constexpr std::size_t kPiecesMax = 512;  // per sendmsg; the kernel's limit is 1,024

class SingleRequest final : public Dialogue {
 public:
  explicit SingleRequest(PreparedRequest request) : request_(std::move(request)) {}

  PreparedRequest next() override { return request_; }
  Outcome<> complete(ByteView frame) override {
    response_.emplace(frame.begin(), frame.end());
    return {};
  }
  std::optional<protocol::Bytes>& response() { return response_; }

 private:
  const PreparedRequest request_;
  std::optional<protocol::Bytes> response_;
};

}  // namespace

class Load::Connection {
 public:
  Connection(std::string peer, Descriptor socket, Dialogue& dialogue, const ConnectionOptions& options)
      : peer_(std::move(peer)), socket_(std::move(socket)), dialogue_(dialogue), options_(options) {
    inbox_.reserve(options.inbox_bytes);
  }

  double due() const { return started_ - completed_ < options_.in_flight_max ? dialogue_.due() : kNever; }

  Outcome<> send_due_requests(double now) {
    if (due() > now) return {};
    while (due() <= now)
      unsent_.emplace_back(dialogue_.next()).set_correlation_id(static_cast<std::int32_t>(started_++));
    return with_peer(flush());
  }

  Outcome<> handle(std::uint32_t events) {
    if ((events & EPOLLIN) != 0) {
      TRY_DO(with_peer(inbox_.receive(socket_.number(), [this](ByteView frame) { return take(frame); })));
    }
    if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0)
      return with_peer(Failure{"connection closed by the broker"});
    return with_peer(flush());
  }

 private:
  Outcome<> with_peer(const Outcome<>& outcome) const {
    if (outcome.has_error()) return Failure{peer_ + ": " + outcome.error().message};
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
      const ssize_t count = send_some();
      if (count < 0 && errno == EAGAIN) return {};
      if (count < 0) return system_failure("connection lost");
      sent_bytes_ += static_cast<std::size_t>(count);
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

  ssize_t send_some() {
    pieces_.clear();
    std::size_t skip = sent_bytes_;
    for (const PreparedRequest& request : unsent_) {
      if (pieces_.size() >= kPiecesMax) break;
      request.add_pieces(std::exchange(skip, 0), pieces_);
    }
    std::array<iovec, kPiecesMax> vectors;
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = std::min(pieces_.size(), kPiecesMax);
    for (std::size_t i = 0; i < message.msg_iovlen; ++i)
      vectors[i] = {const_cast<std::byte*>(pieces_[i].data()), pieces_[i].size()};  // sendmsg only reads them
    return ::sendmsg(socket_.number(), &message, MSG_NOSIGNAL);
  }

  const std::string peer_;
  const Descriptor socket_;
  Dialogue& dialogue_;
  const ConnectionOptions options_;
  std::uint32_t started_ = 0;  // request counts, which are also the correlation ids and may wrap
  std::uint32_t completed_ = 0;
  std::deque<PreparedRequest> unsent_;
  std::size_t sent_bytes_ = 0;  // of the first unsent request
  std::vector<ByteView> pieces_;
  Inbox inbox_;
};

Load::Load() : epoll_(::epoll_create1(EPOLL_CLOEXEC)) {}
Load::~Load() = default;

Outcome<> Load::connect(const Address& address, Dialogue& dialogue, const ConnectionOptions& options,
                        const Deadline& deadline) {
  TRY(Descriptor socket, connect_to(address, deadline));
  const int number = socket.number();
  connections_.push_back(std::make_unique<Connection>(address.text(), std::move(socket), dialogue, options));
  epoll_event event{.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, .data = {.ptr = connections_.back().get()}};
  if (::epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, number, &event) != 0) return system_failure("epoll_ctl");
  return {};
}

Outcome<> Load::run_until(const std::function<bool()>& done, const Deadline& deadline) {
  while (!done()) {
    TRY_DO(deadline.check("the broker to respond"));
    const double now = seconds_now();
    for (const auto& connection : connections_) {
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

Outcome<protocol::Bytes> round_trip(const Address& address, PreparedRequest request, const Deadline& deadline) {
  SingleRequest dialogue(std::move(request));
  Load load;
  TRY_DO(load.connect(address, dialogue, {}, deadline));
  TRY_DO(load.run_until([&] { return dialogue.response().has_value(); }, deadline));
  return *std::move(dialogue.response());
}

}  // namespace braid::bench
