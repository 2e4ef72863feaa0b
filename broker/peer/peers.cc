#include "broker/peer/peers.h"

#include <algorithm>
#include <array>

#include "broker/peer/limits.h"
#include "broker/peer/peer_login.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/security/sasl/authentication.h"
#include "broker/transport/request_frame.h"
#include "broker/transport/transport_errc.h"
#include "protocol/messages/error_code.h"
#include "protocol/wire/frame.h"

namespace braid::broker {

namespace asio = boost::asio;
using protocol::Bytes;
using protocol::ByteView;
using protocol::Instant;
using protocol::Result;
using std::chrono::milliseconds;

Peers::Peers(asio::io_context& loop, const Authentication& authentication, const protocol::Clock& clock)
    : loop_(loop), authentication_(authentication), clock_(clock) {}

const std::string& Peers::listener_name() const { return authentication_.inter_broker_listener_name(); }

milliseconds Peers::time_until(Instant deadline) const {
  return std::chrono::ceil<milliseconds>(deadline - clock_.now());
}

asio::awaitable<Result<Bytes>> Peers::round_trip(Stream& stream, ByteView request, Instant deadline) {
  Bytes frame(protocol::kFramePrefixBytes);
  Result<void> done = co_await stream.write_all(request, time_until(deadline));
  if (done.has_value()) done = co_await stream.read_exactly(frame, time_until(deadline));
  if (done.has_error()) co_return done.error();
  const std::int32_t size = protocol::Reader(frame).i32();
  if (size < 0 || size > kPeerResponseBytesMax) co_return make_error_code(TransportErrc::unexpected_response);
  frame.resize(static_cast<std::size_t>(size));
  done = co_await stream.read_exactly(frame, time_until(deadline));
  if (done.has_error()) co_return done.error();
  co_return std::move(frame);
}

asio::awaitable<Result<Peers::Link>> Peers::connect(const HostPort& address, Instant deadline) {
  const ClientSecurity& security = authentication_.inter_broker_security();
  const Instant started = clock_.now();
  auto connecting = dial(address, security.tls, time_until(deadline));
  Result<Stream> stream = co_await std::move(connecting);
  if (stream.has_error()) co_return stream.error();
  Link link{*std::move(stream), started + kPeerConnectionAgeMax};
  if (!security.sasl) co_return std::move(link);

  PeerLogin login(*security.sasl, address.host, clock_, deadline);
  if (const Result<void> begun = co_await login.begin(); begun.has_error()) co_return begun.error();
  const SaslClient& client = login.client();
  while (!client.done()) {
    const Result<Bytes> frame = co_await round_trip(link.stream, client.request(), deadline);
    if (frame.has_error()) co_return frame.error();
    if (const Result<void> step = co_await login.receive(*frame); step.has_error()) co_return step.error();
  }
  if (client.session_lifetime().count() > 0)
    link.reusable_until = std::min(link.reusable_until, started + client.session_lifetime() / 2);
  co_return std::move(link);
}

asio::awaitable<bool> Peers::take_slot(Pool& pool, Instant deadline) {
  if (pool.in_use < kPeerRequestsMax) {
    ++pool.in_use;
    co_return true;
  }
  Timer timer(loop_, time_until(deadline));
  pool.waiting.push_back(&timer);
  const bool expired = co_await timer.wait();
  // release_slot() takes the request to which it passes a slot off the list, perhaps just after the timer expired.
  co_return !expired || pool.waiting.remove(&timer) == 0;
}

void Peers::release_slot(Pool& pool) {
  if (pool.waiting.empty()) {
    --pool.in_use;
    return;
  }
  pool.waiting.front()->cancel();
  pool.waiting.pop_front();
}

asio::awaitable<Result<Peers::Link>> Peers::acquire(const HostPort& address, Instant deadline) {
  const Instant now = clock_.now();
  for (auto& [other, pool] : pools_)
    std::erase_if(pool.idle, [now](const Link& link) { return now >= link.reusable_until; });
  for (std::vector<Link>& idle = pools_[address].idle; !idle.empty();) {
    Link link = std::move(idle.back());
    idle.pop_back();
    std::array<std::byte, 1> probe{};
    const Result<std::size_t> unexpected = link.stream.try_read(probe);
    if (unexpected.has_value() && *unexpected == 0) co_return std::move(link);
  }
  co_return co_await connect(address, deadline);
}

asio::awaitable<Result<Bytes>> Peers::exchange(HostPort address, protocol::ApiKey key, std::int16_t version, Bytes body,
                                               milliseconds timeout) {
  const Instant deadline = clock_.now() + timeout;
  const Bytes request = frame_request(static_cast<std::int16_t>(key), version, body);
  Pool& pool = pools_[address];
  const bool has_slot = co_await take_slot(pool, deadline);
  if (!has_slot) co_return boost::system::error_code(asio::error::timed_out);
  Result<Link> link = co_await acquire(address, deadline);
  Result<Bytes> frame = link.error();
  if (link.has_value()) frame = co_await round_trip(link->stream, request, deadline);
  release_slot(pool);
  if (frame.has_error()) co_return frame.error();
  const Result<ByteView> response = unframe_response(static_cast<std::int16_t>(key), version, *frame);
  if (response.has_error()) co_return response.error();
  pool.idle.push_back(*std::move(link));
  co_return Bytes(response->begin(), response->end());
}

asio::awaitable<Result<Stream>> Peers::open_stream(HostPort address, milliseconds timeout) {
  const Instant deadline = clock_.now() + timeout;
  Result<Link> link = co_await connect(address, deadline);
  if (link.has_error()) co_return link.error();
  const Bytes request = frame_request(kOpenStreamApiKey, 0, {});
  const Result<Bytes> frame = co_await round_trip(link->stream, request, deadline);
  if (frame.has_error()) co_return frame.error();
  const Result<ByteView> response = unframe_response(kOpenStreamApiKey, 0, *frame);
  if (response.has_error()) co_return response.error();
  protocol::Reader in(*response);
  const auto error = static_cast<protocol::ErrorCode>(in.i16());
  if (error == protocol::ErrorCode::kClusterAuthorizationFailed)
    co_return make_error_code(TransportErrc::stream_not_authorized);
  if (!in.ok() || error != protocol::ErrorCode::kNone) co_return make_error_code(TransportErrc::stream_not_accepted);
  co_return std::move(link->stream);
}

Result<void> Peers::hand_over(Stream stream) {
  TRY_DO(stream.move_to(loop_));
  post_to(loop_, [this, moved = std::move(stream)]() mutable { stream_handler_(std::move(moved)); });
  return protocol::ok();
}

}  // namespace braid::broker
