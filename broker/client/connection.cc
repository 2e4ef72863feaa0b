#include "broker/client/connection.h"

#include <fmt/core.h>
#include <poll.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <vector>

#include "protocol/messages/18_api_versions.h"

namespace braid::client {

using protocol::ApiKey;

namespace {

struct VersionRange {
  ApiKey key;
  std::int16_t first;
  std::int16_t last;
};

/// The versions that this client speaks. All of them identify topics by name, and take one group per request.
constexpr VersionRange kClientVersions[] = {
    {ApiKey::kProduce, 3, 12},
    {ApiKey::kFetch, 4, 12},
    {ApiKey::kListOffsets, 1, 9},
    {ApiKey::kMetadata, 4, 12},
    {ApiKey::kDescribeCluster, 0, 2},
    {ApiKey::kDescribeTopicPartitions, 0, 0},
    {ApiKey::kDescribeQuorum, 0, 2},
    {ApiKey::kDescribeLogDirs, 1, 5},
    {ApiKey::kAlterReplicaLogDirs, 1, 2},
    {ApiKey::kListPartitionReassignments, 0, 0},
    {ApiKey::kAlterPartitionReassignments, 0, 1},
    {ApiKey::kElectLeaders, 1, 2},
    {ApiKey::kUnregisterBroker, 0, 0},
    {ApiKey::kUpdateFeatures, 1, 2},
    {ApiKey::kOffsetCommit, 2, 8},
    {ApiKey::kOffsetFetch, 2, 7},
    {ApiKey::kFindCoordinator, 1, 3},
    {ApiKey::kDescribeGroups, 0, 5},
    {ApiKey::kListGroups, 0, 5},
    {ApiKey::kCreateTopics, 2, 7},
    {ApiKey::kDeleteTopics, 1, 5},
    {ApiKey::kInitProducerId, 0, 4},
    {ApiKey::kEndTxn, 1, 5},
    {ApiKey::kDescribeAcls, 1, 3},
    {ApiKey::kDescribeConfigs, 1, 4},
    {ApiKey::kCreatePartitions, 0, 3},
    {ApiKey::kDeleteGroups, 0, 2},
    {ApiKey::kIncrementalAlterConfigs, 0, 1},
    {ApiKey::kDescribeTransactions, 0, 0},
    {ApiKey::kListTransactions, 0, 0},
    {ApiKey::kDescribeClientQuotas, 0, 1},
    {ApiKey::kDescribeUserScramCredentials, 0, 0},
    {ApiKey::kConsumerGroupDescribe, 0, 1},
    {ApiKey::kListConfigResources, 1, 1},
    {ApiKey::kShareGroupDescribe, 1, 1},
    {ApiKey::kStreamsGroupDescribe, 0, 1},
    {ApiKey::kDescribeShareGroupOffsets, 0, 1},
    {ApiKey::kAlterShareGroupOffsets, 0, 0},
    {ApiKey::kDeleteShareGroupOffsets, 0, 0},
    {ApiKey::kDeleteRecords, 0, 2},
    {ApiKey::kOffsetDelete, 0, 0},
    {ApiKey::kCreateAcls, 1, 3},
    {ApiKey::kDeleteAcls, 1, 3},
    {ApiKey::kAlterClientQuotas, 0, 1},
    {ApiKey::kAlterUserScramCredentials, 0, 0},
    {ApiKey::kCreateDelegationToken, 1, 3},
    {ApiKey::kRenewDelegationToken, 1, 2},
    {ApiKey::kExpireDelegationToken, 1, 2},
    {ApiKey::kDescribeDelegationToken, 1, 3},
    {ApiKey::kDescribeProducers, 0, 0},
    {ApiKey::kWriteTxnMarkers, 1, 1},
};

std::chrono::milliseconds login_timeout(const Deadline& deadline) {
  const double login_ms = std::clamp<double>(std::ceil(deadline.seconds_left() * 1000), 1, kLoginTimeoutMs);
  return std::chrono::milliseconds(static_cast<std::int64_t>(login_ms));
}

}  // namespace

Outcome<> Connection::open(const Deadline& deadline) {
  close();
  Outcome<std::vector<SocketAddress>> targets = resolve(address_);
  if (targets.has_error()) return Failure{targets.error().message, true};
  for (std::size_t attempts_left = targets->size();; --attempts_left) {
    Outcome<Descriptor> socket = connect_to_any(*targets, address_.text(), deadline);
    if (socket.has_error()) return Failure{socket.error().message, true};
    // A server that accepts the connection and then hangs must leave time for the other addresses.
    const Deadline limit = attempts_left > 1 ? deadline.within(deadline.seconds_left() / 2) : deadline;
    Outcome<> greeted = greet(*std::move(socket), limit);
    if (greeted.has_value() || attempts_left == 1 || limit.seconds_left() > 0) return greeted;
  }
}

Outcome<> Connection::greet(Descriptor socket, const Deadline& deadline) {
  auto channel = login_.start(socket.number(), address_.host, login_timeout(deadline));
  if (channel.has_error()) return Failure{address_.text() + ": " + channel.error().message, true};
  socket_ = std::move(socket);
  channel_ = *std::move(channel);
  inbox_.emplace(address_.security.tls != nullptr);
  is_negotiating_ = true;
  Outcome<> negotiated = negotiate_versions(deadline);
  is_negotiating_ = false;
  return negotiated;
}

Outcome<> Connection::renew_session(const Deadline& deadline) {
  if (is_negotiating_ || !login_.needs_renewal()) return {};
  if (login_.renew(channel_, login_timeout(deadline)).has_value()) return {};
  // A broker refuses a renewal that follows another too soon, or that changes the user.
  return open(deadline.within(kConnectSecondsMax));
}

Outcome<> Connection::negotiate_versions(const Deadline& deadline) {
  versions_ = {{ApiKey::kApiVersions, std::int16_t{0}}};
  const auto supported = call<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, deadline);
  if (supported.has_error() || supported->error_code != protocol::ErrorCode::kNone) close();
  if (supported.has_error()) return supported.error();
  TRY_DO(require_no_error("negotiate API versions", supported->error_code));
  for (const auto& theirs : supported->api_keys)
    for (const VersionRange& ours : kClientVersions)
      if (static_cast<std::int16_t>(ours.key) == theirs.api_key && ours.first <= theirs.max_version &&
          theirs.min_version <= ours.last)
        versions_[ours.key] = std::min(ours.last, theirs.max_version);
  served_.clear();
  for (const auto& theirs : supported->api_keys)
    served_[static_cast<ApiKey>(theirs.api_key)] = {theirs.min_version, theirs.max_version};
  return {};
}

bool Connection::serves(ApiKey key, std::int16_t version) const {
  const auto found = served_.find(key);
  return found != served_.end() && found->second.first <= version && version <= found->second.second;
}

bool Connection::is_open() const { return socket_.number() >= 0 && !wait_for_events(socket_.number(), POLLRDHUP, 0); }

Outcome<std::int16_t> Connection::version_of(ApiKey key) const {
  if (const auto found = versions_.find(key); found != versions_.end()) return found->second;
  return Failure{fmt::format("the broker supports no compatible version of {}",
                             protocol::find_api(static_cast<std::int16_t>(key))->name)};
}

Outcome<ByteView> Connection::exchange(PreparedRequest request, const Deadline& deadline) {
  if (socket_.number() < 0) return Failure{address_.text() + ": not connected", true};
  TRY_DO(renew_session(deadline));
  request.set_correlation_id(static_cast<std::int32_t>(++correlation_id_));
  Outcome<> outcome = send(request, deadline);
  if (outcome.has_value()) outcome = receive(deadline);
  if (outcome.has_value()) return ByteView(response_);
  close();
  return Failure{address_.text() + ": " + outcome.error().message, outcome.error().retriable};
}

Outcome<> Connection::exchange_all(std::vector<PreparedRequest> requests,
                                   const std::function<Outcome<>(std::size_t, ByteView)>& take,
                                   const Deadline& deadline) {
  if (socket_.number() < 0) return Failure{address_.text() + ": not connected", true};
  TRY_DO(renew_session(deadline));
  const std::uint32_t first_id = correlation_id_ + 1;
  std::vector<ByteView> pieces;
  for (PreparedRequest& request : requests) {
    request.set_correlation_id(static_cast<std::int32_t>(++correlation_id_));
    request.add_pieces(0, pieces);
  }
  protocol::Bytes frames;
  for (const ByteView piece : pieces) frames.insert(frames.end(), piece.begin(), piece.end());
  ByteView unsent = frames;
  std::uint32_t received = 0;
  const auto take_next = [&](ByteView frame) -> Outcome<> {
    if (received == requests.size() || protocol::Reader(frame).u32() != first_id + received)
      return Failure{"a response has an unexpected correlation id"};
    TRY_DO(take(received, frame));
    ++received;
    return {};
  };
  // A broker stops reading while its responses are not read, so this does both at once.
  const auto proceed = [&] -> Outcome<> {
    TRY_DO(wait(static_cast<short>(unsent.empty() ? POLLIN : POLLIN | POLLOUT), deadline));
    if (!unsent.empty()) {
      const auto count = channel_.try_write({&unsent, 1});
      if (count.has_error()) return connection_failure(count.error());
      unsent = unsent.subspan(*count);
    }
    return inbox_->receive(channel_, take_next);
  };
  while (received < requests.size()) {
    const Outcome<> outcome = proceed();
    if (outcome.has_value()) continue;
    close();
    if (received < requests.size())
      return Failure{address_.text() + ": " + outcome.error().message, outcome.error().retriable};
  }
  return {};
}

Outcome<> Connection::send(const PreparedRequest& request, const Deadline& deadline) {
  std::vector<ByteView> pieces;
  for (std::size_t sent = 0; sent < request.size_bytes();) {
    TRY_DO(wait(POLLOUT, deadline));
    pieces.clear();
    request.add_pieces(sent, pieces);
    const auto count = channel_.try_write(pieces);
    if (count.has_error()) return connection_failure(count.error());
    sent += *count;
  }
  return {};
}

Outcome<> Connection::receive(const Deadline& deadline) {
  bool received = false;
  const auto take = [&](ByteView frame) -> Outcome<> {
    if (received || protocol::Reader(frame).u32() != correlation_id_)
      return Failure{"a response has an unexpected correlation id"};
    response_.assign(frame.begin(), frame.end());
    received = true;
    return {};
  };
  while (!received) {
    TRY_DO(wait(POLLIN, deadline));
    Outcome<> read = inbox_->receive(channel_, take);
    // The broker may close the connection right after a complete response.
    if (read.has_error() && !(received && read.error().retriable)) return read;
  }
  return {};
}

Outcome<> Connection::wait(short events, const Deadline& deadline) const {
  const Outcome<> ready = deadline.wait(socket_.number(), events, "the broker to respond");
  if (ready.has_error()) return Failure{ready.error().message, true};
  return {};
}

void Connection::close() {
  channel_ = broker::SocketChannel();
  socket_ = Descriptor();
}

}  // namespace braid::client
