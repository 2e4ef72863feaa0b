#include "broker/replication/service/peer_streams.h"

#include <boost/asio/error.hpp>
#include <chrono>
#include <utility>
#include <variant>

#include "broker/config/endpoint.h"
#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/peer/api_versions_request.h"
#include "broker/replication/protocol/stream_codec.h"
#include "broker/replication/service/limits.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "protocol/base/bytes.h"
#include "protocol/base/errc.h"
#include "protocol/messages/api_key.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;

asio::awaitable<Result<StreamHello>> read_hello(MessageStream& stream, const protocol::Clock& clock) {
  const protocol::Instant deadline = clock.now() + kStreamConnectTimeout;
  while (clock.now() < deadline) {
    const Result<void> read = co_await stream.read(kStreamConnectTimeout);
    if (read.has_error()) co_return read.error();
    const StreamMessage* const message = stream.next();
    if (message == nullptr) continue;
    if (const auto* const hello = std::get_if<StreamHello>(message)) co_return *hello;
    co_return make_error_code(protocol::Errc::malformed);
  }
  co_return make_error_code(asio::error::timed_out);
}

bool may_wait_for_disk(const StreamMessage& message) {
  return std::holds_alternative<StreamOpen>(message) || std::holds_alternative<StreamReset>(message);
}

}  // namespace

PeerStreams::PeerStreams(LaneServices& lane, Peers& peers, Replicator& replicator, Options options)
    : lane_(lane), peers_(peers), replicator_(replicator), options_(std::move(options)) {
  peers_.accept_streams([this](Stream connection) { spawn(lane_.loop(), accept(std::move(connection))); });
}

void PeerStreams::set_live_brokers(std::map<BrokerId, LiveBroker> brokers) {
  for (const auto& [peer, live] : live_)
    if (!brokers.contains(peer)) links_[peer].was_fenced = true;
  live_ = std::move(brokers);
  for (const auto& [peer, live] : live_) {
    if (Link& link = links_[peer]; link.epoch < live.epoch) {
      if (link.stream != nullptr) disconnect(peer, "the broker has restarted");
      link.broke = false;
    } else if (std::exchange(link.was_fenced, false) && link.stream != nullptr) {
      // After a pause or a network partition, TCP may back off for as long again before it retransmits.
      link.stream->reset_on_close();
      disconnect(peer, "the broker has registered again");
    }
    dial_if_needed(peer);
  }
}

MessageStream* PeerStreams::find(BrokerId peer) const {
  const auto found = links_.find(peer);
  return found == links_.end() ? nullptr : found->second.stream.get();
}

void PeerStreams::flush() {
  for (const auto& [peer, link] : links_)
    if (link.stream != nullptr) link.stream->flush();
}

void PeerStreams::broadcast(const StreamMessage& message) {
  for (const auto& [peer, link] : links_)
    if (link.stream != nullptr) link.stream->send(message);
  flush();
}

void PeerStreams::close(BrokerId peer, std::string_view reason) {
  Link& link = links_[peer];
  if (link.stream == nullptr) return;
  std::exchange(link.stream, nullptr)->close();
  link.broke = true;
  log(LogLevel::kInfo, "replication", "stream closed",
      {{"broker", std::to_string(peer)}, {"cause", std::string(reason)}});
  dial_if_needed(peer);
}

void PeerStreams::disconnect(BrokerId peer, std::string_view reason) {
  close(peer, reason);
  replicator_.disconnected(peer);
  options_.on_events();
}

// The broker with the higher id dials only to find out whether its peer has died.
bool PeerStreams::should_dial(BrokerId peer) {
  const Link& link = links_[peer];
  return link.stream == nullptr && live_.contains(peer) && (options_.self < peer || link.broke);
}

void PeerStreams::dial_if_needed(BrokerId peer) {
  if (should_dial(peer) && !std::exchange(links_[peer].dialing, true)) spawn(lane_.loop(), keep_dialing(peer));
}

asio::awaitable<void> PeerStreams::keep_dialing(BrokerId peer) {
  Link& link = links_[peer];
  const protocol::Instant began = lane_.clock().now();
  Backoff backoff(kStreamRedialMin, kStreamRedialMax);
  while (should_dial(peer)) {
    co_await delay(backoff.next());
    if (!should_dial(peer)) break;
    const HostPort address = live_.at(peer).address;
    auto opening = peers_.open_stream(address, kStreamConnectTimeout);
    Result<Stream> opened = co_await std::move(opening);
    std::string problem;
    const bool is_refused = opened.has_error() && opened.error() == asio::error::connection_refused;
    if (opened.has_error()) {
      if (is_refused && std::exchange(link.broke, false)) options_.on_peer_down(peer, link.epoch);
      problem = opened.error().message();
    } else if (options_.self < peer) {
      auto establishing = establish(*std::move(opened), peer);
      problem = co_await std::move(establishing);
    } else {
      link.broke = false;
    }
    // A broker registers shortly before it listens, and its lease ends shortly after it stops.
    if (!problem.empty() && lane_.clock().now() - began >= kStreamConnectTimeout)
      warn(peer, std::string("cannot open a stream to ").append(host_and_port(address.host, address.port)), problem);
  }
  link.dialing = false;
}

// The probe uses the same pool of connections as the coordinators' requests. The next heartbeat flushes its outcome.
asio::awaitable<void> PeerStreams::keep_probing(BrokerId peer) {
  Link& link = links_[peer];
  bool failed_before = false;
  while (link.stream != nullptr) {
    co_await delay(kPeerProbeInterval);
    if (link.stream == nullptr || !live_.contains(peer) || !options_.may_probe()) continue;
    const HostPort address = live_.at(peer).address;
    auto probing = peers_.exchange(address, protocol::ApiKey::kApiVersions, kPeerApiVersionsVersion,
                                   protocol::encode_to_bytes(peer_api_versions_request(), kPeerApiVersionsVersion),
                                   kPeerProbeTimeout, PeerRole::kBroker);
    const Result<protocol::Bytes> response = co_await std::move(probing);
    replicator_.probed(peer, response.has_value());
    if (response.has_error() && failed_before && replicator_.contacts().cannot_call(peer))
      warn(peer,
           std::string("the stream works, but requests fail to ").append(host_and_port(address.host, address.port)),
           response.error().message());
    failed_before = response.has_error();
  }
  link.probing = false;
}

asio::awaitable<void> PeerStreams::accept(Stream connection) {
  std::string problem = "too many streams have not sent a hello";
  if (unidentified_ < kUnidentifiedStreamsMax) {
    ++unidentified_;
    auto establishing = establish(std::move(connection), kNoBroker);
    problem = co_await std::move(establishing);
    --unidentified_;
  }
  if (!problem.empty()) warn(kNoBroker, "refused a stream", problem);
}

asio::awaitable<std::string> PeerStreams::establish(Stream connection, BrokerId dialed) {
  const auto started =
      MessageStream::start(std::move(connection), {lane_.loop(), options_.next_loop()}, options_.write_timeout);
  if (started.has_error()) co_return started.error().message();
  const std::shared_ptr<MessageStream>& stream = *started;
  if (dialed != kNoBroker) send_hello(*stream, dialed);
  const Result<StreamHello> hello = co_await read_hello(*stream, lane_.clock());
  if (hello.has_error()) stream->close();
  if (hello.has_error() && hello.error() == asio::error::eof && dialed == kNoBroker)
    co_return std::string();  // a probe
  if (hello.has_error()) co_return std::string("no valid hello: ").append(hello.error().message());
  if (std::string problem = check_hello(*hello, dialed); !problem.empty()) {
    stream->close();
    co_return problem;
  }

  const BrokerId peer = hello->sender;
  if (dialed == kNoBroker) send_hello(*stream, peer);
  Link& link = links_[peer];
  if (link.stream != nullptr) link.stream->close();
  link.stream = stream;
  link.epoch = hello->sender_epoch;
  link.broke = link.was_fenced = false;
  log(LogLevel::kInfo, "replication", "stream established", {{"broker", std::to_string(peer)}});
  replicator_.connected(peer, link.epoch);
  spawn(lane_.loop(), receive(stream, peer));
  if (!std::exchange(link.probing, true)) spawn(lane_.loop(), keep_probing(peer));
  co_return std::string();
}

std::string PeerStreams::check_hello(const StreamHello& hello, BrokerId dialed) const {
  const std::string sender = std::string("broker ").append(std::to_string(hello.sender));
  if (hello.version != kStreamVersion) return sender + " uses stream version " + std::to_string(hello.version);
  if (protocol::as_text(hello.cluster_id) != options_.cluster_id)
    return sender + " belongs to cluster " + excerpt(protocol::as_text(hello.cluster_id));
  if (hello.receiver != options_.self)
    return sender + " expected broker " + std::to_string(hello.receiver) + " here; check advertised.listeners";
  if (dialed == kNoBroker ? hello.sender < 0 || hello.sender >= options_.self : hello.sender != dialed)
    return sender + " is not expected on this stream";
  const auto live = live_.find(hello.sender);
  const auto link = links_.find(hello.sender);
  if ((live != live_.end() && hello.sender_epoch < live->second.epoch) ||
      (find(hello.sender) != nullptr && hello.sender_epoch < link->second.epoch))
    return sender + " has been replaced by a newer process";
  return {};
}

void PeerStreams::send_hello(MessageStream& stream, BrokerId receiver) const {
  stream.send(
      StreamHello{kStreamVersion, protocol::as_bytes(options_.cluster_id), options_.self, options_.epoch, receiver});
  stream.flush();
}

asio::awaitable<void> PeerStreams::receive(std::shared_ptr<MessageStream> stream, BrokerId peer) {
  const Result<void> outcome = co_await deliver_messages(*stream, peer);
  if (find(peer) == stream.get()) disconnect(peer, outcome.error().message());
}

/// Ends without an error once the stream has been closed or replaced.
asio::awaitable<Result<void>> PeerStreams::deliver_messages(MessageStream& stream, BrokerId peer) {
  const Link& link = links_[peer];
  protocol::Instant yielded_at = lane_.clock().now();
  while (link.stream.get() == &stream) {
    const StreamMessage* const message = stream.next();
    if (message == nullptr) {
      options_.on_events();
      const Result<void> read = co_await stream.read(Stream::kNoTimeout);  // the Replicator closes a silent stream
      if (read.has_error()) co_return read;
      // A large message may take long to arrive, and its sender is not silent meanwhile.
      if (link.stream.get() == &stream) static_cast<void>(replicator_.receive(peer, StreamHeartbeat{}));
      yielded_at = lane_.clock().now();
      continue;
    }
    if (const auto* const clock = std::get_if<StreamClock>(message); clock != nullptr && options_.on_clock)
      options_.on_clock(peer, *clock);
    while (link.stream.get() == &stream && !replicator_.receive(peer, *message)) {
      options_.on_events();
      co_await lane_.moved_by(lane_.clock().now() + kStreamStallRetry);
    }
    if (may_wait_for_disk(*message) && lane_.clock().now() - yielded_at >= kStreamSliceMax) {
      options_.on_events();
      ++paused_count_;
      co_await delay(kStreamSlicePause);
      --paused_count_;
      yielded_at = lane_.clock().now();
    }
  }
  co_return protocol::ok();
}

void PeerStreams::warn(BrokerId peer, std::string_view message, std::string_view cause) {
  if (const auto suppressed = links_[peer].warnings.admit(lane_.clock().now()))
    log(LogLevel::kWarning, "replication", message,
        {{"cause", std::string(cause)}, {"suppressed", std::to_string(*suppressed)}});
}

}  // namespace braid::broker
