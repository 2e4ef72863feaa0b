#include "broker/peer/peers.h"

#include <array>
#include <boost/asio/socket_base.hpp>
#include <iterator>
#include <list>
#include <optional>
#include <set>
#include <vector>

#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/metadata_change.h"
#include "broker/peer/limits.h"
#include "broker/peer/peer_connector.h"
#include "broker/peer/replaced_leaders.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/trigger.h"
#include "broker/security/sasl/authentication.h"
#include "broker/transport/request_frame.h"
#include "broker/transport/transport_errc.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

namespace asio = boost::asio;
using protocol::Bytes;
using protocol::ByteView;
using protocol::Instant;
using protocol::Result;
using std::chrono::milliseconds;

/// One request, from its wait for a slot until its response.
struct Peers::Call {
  Call(asio::io_context& loop, Instant now, milliseconds timeout, PeerRole callee)
      : started(now), deadline(now + timeout), role(callee), progress(loop) {}

  void abandon() {
    is_abandoned = true;
    progress.fire();
    reset_link();
  }

  /// After a plain close, the kernel would keep retransmitting the request, which could arrive after its repetition.
  void reset_link() {
    if (!link || link->has_error()) return;
    boost::system::error_code ignored;  // it fails only if the connection has ended already
    (*link)->stream.socket().set_option(asio::socket_base::linger(true, 0), ignored);
    (*link)->stream.close();
  }

  const Instant started;
  const Instant deadline;
  const PeerRole role;
  Trigger progress;  // it has got a slot or a link, or has been abandoned
  bool has_slot = false;
  bool is_abandoned = false;
  std::optional<Result<PeerLink>> link;
  std::optional<Timer> grace;
};

struct Peers::Pool {
  std::vector<PeerLink> idle;
  std::list<SharedCall> calls;  // oldest first; the first kPeerRequestsMax have a slot
  Instant doubted_until = {};   // a leader was replaced, and this broker has not responded since
};

Peers::Peers(asio::io_context& loop, const Authentication& authentication, const protocol::Clock& clock)
    : loop_(loop),
      authentication_(authentication),
      clock_(clock),
      connector_(std::make_unique<PeerConnector>(loop, authentication, clock)) {}

Peers::~Peers() = default;

const std::string& Peers::listener_name() const { return authentication_.inter_broker_listener_name(); }

void Peers::metadata_changed(const MetadataChange& change, const std::string& cluster_id) {
  if (change.before.cluster != change.after.cluster) {
    std::map<HostPort, BrokerId> brokers;
    for (const auto& [id, broker] : change.after.cluster->brokers) {
      const Endpoint* const endpoint = broker.endpoint(listener_name());
      if (id == change.after.node_id || endpoint == nullptr) continue;
      const HostPort address{endpoint->host, endpoint->port};
      if (broker.status.alive || !brokers.contains(address)) brokers[address] = id;
    }
    connector_->set_brokers(cluster_id, std::move(brokers));
  }
  // If this broker was replaced, it may be the one that is cut off, and its calls hold up its clients' requests.
  const std::set<BrokerId> replaced = replaced_leaders(change);
  for (const auto& [address, id] : connector_->brokers())
    if (replaced.contains(id) || replaced.contains(change.after.node_id)) doubt(pool_of(address));
}

// A broker that is reachable responds by itself, and may still lead what a call is about. The others never respond.
void Peers::doubt(Pool& pool) {
  if (pool.calls.empty()) return;
  pool.doubted_until = clock_.now() + kReplacedLeaderDoubt;
  for (const SharedCall& each : pool.calls) limit_to_grace(each);
}

void Peers::limit_to_grace(const SharedCall& pending) {
  if (pending->role != PeerRole::kLeader || pending->grace) return;
  pending->grace.emplace(loop_, pending->started + kReplacedLeaderGrace - clock_.now());
  pending->grace->on_expiry([weak = std::weak_ptr(pending)] {
    if (const SharedCall late = weak.lock()) late->abandon();
  });
}

Peers::Pool& Peers::pool_of(const HostPort& address) {
  std::unique_ptr<Pool>& pool = pools_[address];
  if (pool == nullptr) pool = std::make_unique<Pool>();
  return *pool;
}

void Peers::take_idle_link(Pool& pool, Call& pending) {
  const Instant now = clock_.now();
  for (const auto& [address, each] : pools_)
    std::erase_if(each->idle, [now](const PeerLink& link) {
      return now >= link.reusable_until || now - link.idle_since >= kPeerConnectionIdleMax;
    });
  for (; !pool.idle.empty() && !pending.link; pool.idle.pop_back()) {
    std::array<std::byte, 1> probe{};
    const Result<std::size_t> unexpected = pool.idle.back().stream.try_read(probe);
    if (unexpected.has_value() && *unexpected == 0) pending.link.emplace(std::move(pool.idle.back()));
  }
}

asio::awaitable<void> Peers::connect(HostPort address, SharedCall pending) {
  auto connecting = connector_->connect(std::move(address), pending->deadline);
  Result<PeerLink> link = co_await std::move(connecting);
  pending->link.emplace(std::move(link));
  pending->progress.fire();
}

asio::awaitable<Result<Bytes>> Peers::send(const HostPort& address, const SharedCall& pending, ByteView request) {
  if (!pending->has_slot) static_cast<void>(co_await pending->progress.wait(pending->deadline - clock_.now()));
  if (!pending->has_slot || pending->is_abandoned) co_return boost::system::error_code(asio::error::timed_out);
  Pool& pool = pool_of(address);
  std::erase_if(pool.idle, [&](const PeerLink& link) { return connector_->has_moved(address.host, link); });
  take_idle_link(pool, *pending);
  if (!pending->link) spawn(loop_, connect(address, pending));  // it cannot be interrupted, so it may outlive the call
  while (!pending->link && !pending->is_abandoned) static_cast<void>(co_await pending->progress.wait());
  if (pending->is_abandoned) co_return boost::system::error_code(asio::error::timed_out);
  if (pending->link->has_error()) co_return pending->link->error();
  co_return co_await connector_->round_trip((*pending->link)->stream, request, pending->deadline);
}

asio::awaitable<Result<Bytes>> Peers::exchange(HostPort address, protocol::ApiKey key, std::int16_t version, Bytes body,
                                               milliseconds timeout, PeerRole role) {
  const Bytes request = frame_request(static_cast<std::int16_t>(key), version, body);
  const auto pending = std::make_shared<Call>(loop_, clock_.now(), timeout, role);
  Pool& pool = pool_of(address);
  pending->has_slot = pool.calls.size() < kPeerRequestsMax;
  const auto place = pool.calls.insert(pool.calls.end(), pending);
  if (pending->started < pool.doubted_until) limit_to_grace(pending);

  const Result<Bytes> frame = co_await send(address, pending, request);

  if (frame.has_error()) pending->reset_link();
  pool.calls.erase(place);
  if (pending->has_slot && pool.calls.size() >= kPeerRequestsMax) {
    Call& next = **std::next(pool.calls.begin(), kPeerRequestsMax - 1);
    next.has_slot = true;
    next.progress.fire();
  }
  if (pending->is_abandoned) co_return make_error_code(TransportErrc::leader_replaced);
  if (frame.has_error()) co_return frame.error();
  const Result<ByteView> response = unframe_response(static_cast<std::int16_t>(key), version, *frame);
  if (response.has_error()) co_return response.error();
  pool.doubted_until = {};
  (*pending->link)->idle_since = clock_.now();
  pool.idle.push_back(**std::move(pending->link));
  pending->link.reset();
  co_return Bytes(response->begin(), response->end());
}

asio::awaitable<Result<Stream>> Peers::open_stream(HostPort address, milliseconds timeout) {
  const Instant deadline = clock_.now() + timeout;
  auto connecting = connector_->connect(std::move(address), deadline);
  Result<PeerLink> link = co_await std::move(connecting);
  if (link.has_error()) co_return link.error();
  const Bytes request = frame_request(kOpenStreamApiKey, 0, {});
  const Result<Bytes> frame = co_await connector_->round_trip(link->stream, request, deadline);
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
  post_to(loop_, [this, moved = std::move(stream)] mutable { stream_handler_(std::move(moved)); });
  return protocol::ok();
}

}  // namespace braid::broker
