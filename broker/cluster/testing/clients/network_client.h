#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/cluster/testing/clients/client_connection.h"
#include "broker/cluster/testing/clients/client_context.h"
#include "broker/directories/testing/machine/simulated_broker.h"

namespace braid::broker {

/// The Java client's retry.backoff.ms and retry.backoff.max.ms.
inline constexpr std::chrono::milliseconds kClientBackoffMin{100};
inline constexpr std::chrono::milliseconds kClientBackoffMax{1000};

struct KnownLeader {
  HostId broker = -1;
  std::int32_t epoch = -1;
};

/// Connections and cached metadata, with the rules of the Java client: the metadata is refreshed only after an error,
/// from the least loaded broker, and a lower leader epoch is ignored. One thread uses it.
class NetworkClient {
 public:
  /// Null stands for a failed connection.
  template <class Response>
  using Owned = std::unique_ptr<OwnedResponse<Response>>;

  /// Every broker is a bootstrap server. The process must outlive this object.
  NetworkClient(SimulatedProcess& process, const ClientContext& context);

  const ClientContext& context() const { return context_; }

  /// Requests a refresh if the leader is not known.
  std::optional<KnownLeader> leader_of(const NamedPartition& partition);
  /// Returns whether this leader is newer than the known one.
  bool learn_leader(const NamedPartition& partition, KnownLeader leader);
  void request_refresh() { needs_refresh_ = true; }
  /// Nothing while all connections back off.
  std::optional<HostId> least_loaded_broker();

  /// Opens the connection if necessary.
  bool is_ready(HostId broker);
  /// Waits for up to `duration` until something happens, and calls the handlers of completed requests.
  void poll(std::chrono::nanoseconds duration);
  /// Keeps polling for the whole time.
  void sleep(std::chrono::nanoseconds duration);

  /// The broker must be ready. `server_wait` is the time for which the protocol lets the broker delay the response.
  template <class Response, class Request>
  void send(HostId broker, const Request& request, std::int16_t version, std::function<void(Owned<Response>)> done,
            std::chrono::milliseconds server_wait = {}) {
    connections_.at(broker).send(frame_of(request, version), context_.timeouts.request + server_wait,
                                 [version, handler = std::move(done)](std::optional<protocol::Bytes> bytes) {
                                   handler(bytes ? decode_owned<Response>(*std::move(bytes), version) : nullptr);
                                 });
  }

  /// Sends the request once, and waits for its response.
  template <class Response, class Request>
  Owned<Response> call(std::optional<HostId> broker, const Request& request, std::int16_t version,
                       std::chrono::milliseconds server_wait = {}) {
    if (!broker || !await_ready(*broker)) return nullptr;
    std::optional<Owned<Response>> result;
    const auto keep = [&](Owned<Response> response) { result = std::move(response); };
    send<Response>(*broker, request, version, keep, server_wait);
    while (!result) poll(kClientBackoffMax);
    return *std::move(result);
  }

 private:
  bool await_ready(HostId broker);
  bool advance_connections();
  void refresh_if_needed();

  const ClientContext context_;
  std::map<HostId, ClientConnection> connections_;
  std::vector<HostId> listed_brokers_;
  std::map<NamedPartition, KnownLeader> leaders_;
  bool needs_refresh_ = true;
  bool is_refreshing_ = false;
  protocol::Instant refresh_at_;
  Backoff refreshes_{kClientBackoffMin, kClientBackoffMax};
};

}  // namespace braid::broker
