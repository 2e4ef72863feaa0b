#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/cluster_member.h"
#include "broker/http/explorer/explorer.h"
#include "broker/http/http_server.h"
#include "broker/http/status_pages.h"
#include "broker/net/network.h"
#include "broker/runtime/wake.h"
#include "broker/shutdown_sequence.h"

namespace braid::broker {

/// The broker's HTTP side: health checks, metrics and the explorer. Used on the first loop.
class Monitoring final : private StatusSource {
 public:
  /// All of it must outlive the Monitoring.
  struct Sources {
    const BrokerSettings& settings;
    EventLoops& loops;
    NodeParts& parts;
    const Network& network;
    const ShutdownSequence& shutdown;
    ClusterMember* cluster = nullptr;  // null on a single broker
  };

  explicit Monitoring(const Sources& sources) : of_(sources) {}

  /// Binds http.listener, if there is one. Returns the problem, or nothing.
  std::string open();
  /// Logs the addresses, and accepts connections. Even without a listener, it records what lag is computed from.
  void start();

 private:
  std::vector<std::string_view> unready_reasons() const override;
  std::vector<std::string_view> restart_risks() const override;
  bool is_disk_full() const override;
  std::vector<std::string> listener_addresses() const override;
  bool alive() const override { return !of_.parts.lane.failed(); }
  boost::asio::awaitable<void> gather(std::shared_ptr<MetricsSnapshot> snapshot, bool with_clients) override;
  void gather_from_loop(std::size_t index, MetricsSnapshot& snapshot, Wake& done);

  const Sources of_;
  protocol::Instant summarized_at_{};  // when the last summary was gathered
  std::unique_ptr<StatusPages> pages_;
  std::unique_ptr<Explorer> explorer_;
  std::vector<std::string> bound_addresses_;          // of the Kafka listeners, which close before the HTTP servers do
  std::vector<std::unique_ptr<HttpServer>> servers_;  // one for each address
};

}  // namespace braid::broker
