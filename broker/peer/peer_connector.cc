#include "broker/peer/peer_connector.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/peer/api_versions_request.h"
#include "broker/peer/limits.h"
#include "broker/peer/peer_login.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/security/sasl/authentication.h"
#include "broker/transport/address_race.h"
#include "broker/transport/lookup_limits.h"
#include "broker/transport/request_frame.h"
#include "broker/transport/transport_errc.h"
#include "protocol/messages/18_api_versions.h"
#include "protocol/messages/encoded.h"
#include "protocol/messages/error_code.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/reader.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Bytes;
using protocol::ByteView;
using protocol::Instant;
using protocol::Result;

/// Whether whoever accepts the connection would receive a password or a token. Anyone can claim a broker's identity.
bool exposes_reusable_secret(const ClientSecurity& security) {
  if (security.tls || !security.sasl) return false;
  return security.sasl->mechanism == SaslMechanism::kPlain || security.sasl->mechanism == SaslMechanism::kOAuthBearer;
}

}  // namespace

void PeerConnector::set_brokers(std::string cluster_id, std::map<HostPort, std::int32_t> brokers) {
  cluster_id_ = std::move(cluster_id);
  brokers_ = std::move(brokers);
  for (const auto& [address, id] : brokers_) {
    if (is_ip_address(address.host)) continue;
    addresses_.look_up(address.host, clock_.now());
    if (!std::exchange(is_resolving_, true)) spawn(loop_, keep_resolving());
  }
}

asio::awaitable<void> PeerConnector::keep_resolving() {
  while (true) {
    co_await delay(kNameRefreshInterval);
    for (const auto& [address, id] : brokers_) addresses_.look_up(address.host, clock_.now());
  }
}

Stream::Timeout PeerConnector::time_until(Instant deadline) const {
  return std::chrono::ceil<Stream::Timeout>(deadline - clock_.now());
}

asio::awaitable<Result<Bytes>> PeerConnector::round_trip(Stream& stream, ByteView request, Instant deadline) {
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

asio::awaitable<Result<PeerLink>> PeerConnector::connect(HostPort address, Instant deadline) {
  const SaslClientCredentials* const sasl = authentication_.inter_broker_security().sasl.get();
  auto connecting = connect_as(sasl, address, deadline);
  Result<PeerLink> link = co_await std::move(connecting);
  if (sasl == nullptr || !sasl->fallback || link.error() != make_error_code(TransportErrc::sasl_credentials_rejected))
    co_return std::move(link);
  auto repeating = connect_as(sasl->fallback.get(), std::move(address), deadline);
  co_return co_await std::move(repeating);
}

asio::awaitable<Result<PeerLink>> PeerConnector::connect_as(const SaslClientCredentials* sasl, HostPort address,
                                                            Instant deadline) {
  const ClientSecurity& security = authentication_.inter_broker_security();
  const Instant started = clock_.now();
  const bool is_known = brokers_.contains(address);
  const std::int32_t expected = is_known ? brokers_.at(address) : -1;
  const DialOptions options{.tls = security.tls,
                            .timeout = time_until(deadline),
                            .may_use_remembered = is_known && !exposes_reusable_secret(security)};
  auto connecting = dial_with(addresses_, address, options);
  Result<Dialed> dialed = co_await std::move(connecting);
  if (dialed.has_error()) co_return dialed.error();
  boost::system::error_code is_reset;
  const asio::ip::address reached = dialed->stream.socket().remote_endpoint(is_reset).address();
  if (is_reset) co_return is_reset;
  PeerLink link{std::move(dialed->stream), Instant::max(), reached};
  if (dialed->is_remembered) {
    const Result<void> checked = co_await check_identity(link.stream, expected, deadline);
    if (checked.has_error()) co_return checked.error();
  }
  if (sasl == nullptr) co_return std::move(link);

  PeerLogin login(*sasl, address.host, clock_, deadline);
  if (const Result<void> begun = co_await login.begin(); begun.has_error()) co_return begun.error();
  const SaslClient& client = login.client();
  while (!client.done()) {
    const Result<Bytes> frame = co_await round_trip(link.stream, client.request(), deadline);
    if (frame.has_error()) co_return frame.error();
    if (const Result<void> step = co_await login.receive(*frame); step.has_error()) co_return step.error();
  }
  if (client.session_lifetime().count() > 0) link.reusable_until = started + client.session_lifetime() / 2;
  co_return std::move(link);
}

bool PeerConnector::has_moved(const std::string& host, const PeerLink& link) {
  if (is_ip_address(host)) return false;
  constexpr AddressBook::LookupNumber kFirstLookup = 1;
  const auto latest = addresses_.poll(host, kFirstLookup, clock_.now()).addresses;
  return std::ranges::find(latest, link.reached) == latest.end();
}

// From version 5 on, ApiVersions names the intended cluster and node, and any other one refuses it. It needs no login.
asio::awaitable<Result<void>> PeerConnector::check_identity(Stream& stream, std::int32_t broker, Instant deadline) {
  constexpr std::int16_t kKey = protocol::ApiVersionsRequest::kApiKey;
  protocol::ApiVersionsRequest request = peer_api_versions_request();
  request.cluster_id = cluster_id_;
  request.node_id = broker;
  const Bytes sent =
      frame_request(kKey, kPeerApiVersionsVersion, protocol::encode_to_bytes(request, kPeerApiVersionsVersion));
  const Result<Bytes> frame = co_await round_trip(stream, sent, deadline);
  if (frame.has_error()) co_return frame.error();
  const Result<ByteView> response = unframe_response(kKey, kPeerApiVersionsVersion, *frame);
  if (response.has_error()) co_return response.error();
  protocol::Reader in(*response);
  const auto error = static_cast<protocol::ErrorCode>(in.i16());
  if (!in.ok() || error != protocol::ErrorCode::kNone) co_return make_error_code(TransportErrc::address_reassigned);
  co_return protocol::ok();
}

}  // namespace braid::broker
