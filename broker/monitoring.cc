#include "broker/monitoring.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <optional>
#include <utility>

#include "broker/api/subscription_recorder.h"
#include "broker/http/directory_figures.h"
#include "broker/http/limits.h"
#include "broker/http/store_figures.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/runtime/process_figures.h"
#include "broker/runtime/resource_limits.h"
#include "broker/runtime/spawn.h"
#include "broker/security/kerberos/limits.h"
#include "broker/security/sasl/authentication.h"
#include "broker/telemetry/telemetry.h"

namespace braid::broker {

namespace asio = boost::asio;

namespace {

asio::awaitable<HttpReply> route_http(Explorer& explorer, StatusPages& pages, bool metrics_need_login,
                                      const HttpRequest& request) {
  if (Explorer::handles(request)) co_return co_await explorer.respond(request);
  if (metrics_need_login && !is_health_check(request)) {
    std::optional<HttpReply> rejection = co_await explorer.require_login(request);
    if (rejection) co_return *std::move(rejection);
  }
  co_return co_await pages.answer(request.target);
}

std::shared_ptr<const TelemetrySnapshot> telemetry_snapshot(const Node& node, bool with_clients) {
  const ClientTable& table = node.telemetry.clients();
  if (table.statistics().instances == 0 && !has_client_subscription(*node.metadata.image())) return nullptr;
  auto snapshot = std::make_shared<TelemetrySnapshot>();
  snapshot->statistics = table.statistics();
  if (with_clients) snapshot->clients = table.reported_clients();
  return snapshot;
}

}  // namespace

std::string Monitoring::open() {
  Node& node = of_.parts.node;
  if (!of_.settings.http) return {};
  auto bound = listen(of_.loops.first(), of_.settings.http->listener, of_.settings.listen_backlog);
  if (bound.has_error()) {
    if (of_.settings.http->asked_for) return bound.error().message;
    // Several brokers on one machine are no fault of theirs, and none was told to serve there.
    log(LogLevel::kWarning, "http", bound.error().message + "; set http.listener to serve metrics elsewhere");
    return {};
  }
  const bool on_loopback =
      std::ranges::all_of(*bound, [](const auto& each) { return each.local_endpoint().address().is_loopback(); });
  explorer_ = std::make_unique<Explorer>(ExplorerSources{node}, on_loopback);
  const auto memory_bytes = static_cast<std::size_t>(read_resource_limits().memory_bytes);
  pages_ = std::make_unique<StatusPages>(
      static_cast<StatusSource&>(*this), of_.loops.first(), node.workers, node.clock,
      std::clamp(memory_bytes / kMetricsMemoryDivisor, kMetricsPageBaseBytes, kMetricsMemoryBytesMax));
  const bool takes_tickets = node.authentication.http_kerberos() != nullptr;
  const HttpServer::Environment environment{of_.loops.first(),
                                            node.clock,
                                            node.authentication.http_tls().get(),
                                            of_.network.handshake_workers(),
                                            takes_tickets ? kNegotiateHeaderBytesMax : kHttpHeaderBytesMax,
                                            std::max<std::size_t>(kHttpConnectionsMax / bound->size(), 1)};
  const auto handler = [this, login = node.config.boolean("http.metrics.login.enable")](const HttpRequest& request) {
    return route_http(*explorer_, *pages_, login, request);
  };
  for (auto& acceptor : *bound)
    servers_.push_back(std::make_unique<HttpServer>(std::move(acceptor), environment, handler));
  return {};
}

void Monitoring::start() {
  spawn(of_.loops.first(), record_subscription_starts(of_.parts.node));
  for (const auto& listener : of_.network.listeners()) bound_addresses_.push_back(listener->bound_address());
  for (const auto& server : servers_) {
    log(LogLevel::kInfo, "http", "monitoring at " + server->url(),
        {{"paths", "/healthz /readyz /metrics /public_metrics"}});
    server->start();
  }
  if (!servers_.empty() && explorer_->enabled())
    log(LogLevel::kInfo, "http", "explorer at " + servers_.front()->url() + "/");
}

std::vector<std::string_view> Monitoring::unready_reasons() const {
  std::vector<std::string_view> reasons;
  if (of_.cluster != nullptr) reasons = of_.cluster->unready_reasons();
  if (of_.parts.directories.disk_state() == DiskState::kHung) reasons.emplace_back("the disk is hung");
  if (!alive()) reasons.emplace_back("the storage has failed");
  if (of_.shutdown.is_stopping()) reasons.emplace_back("the broker is stopping");
  return reasons;
}

std::vector<std::string_view> Monitoring::restart_risks() const {
  return of_.cluster != nullptr ? of_.cluster->restart_risks() : std::vector<std::string_view>{};
}

bool Monitoring::is_disk_full() const {
  const DirectorySet& directories = of_.parts.directories;
  const DiskState state = directories.disk_state();
  if (state == DiskState::kFull || state == DiskState::kUnwritable) return true;
  // A cluster moves the leaders out of a full directory. On a single broker, its partitions refuse writes.
  const auto is_full = [](const Directory& directory) { return directory.is_in_state(DiskState::kFull); };
  return of_.cluster == nullptr && std::ranges::any_of(directories.all(), is_full);
}

std::vector<std::string> Monitoring::listener_addresses() const { return bound_addresses_; }

asio::awaitable<void> Monitoring::gather(std::shared_ptr<MetricsSnapshot> snapshot, bool with_clients) {
  Node& node = of_.parts.node;
  snapshot->layout = of_.settings.storage_layout;
  snapshot->tail_bytes_max = of_.settings.storage.tail_bytes;
  snapshot->authentication = &node.authentication;
  snapshot->audit = &node.audit;
  snapshot->authorizer = &node.authorizer;
  snapshot->quotas = &node.quotas;
  snapshot->running = !of_.shutdown.is_stopping();
  for (const Directory& directory : of_.parts.directories.all()) {
    add_directory(directory, *snapshot);
    if (const HostedStore* const store = directory.entry().store)
      snapshot->directories.back().set_aside_bytes = node.placement.spare_copies().set_aside_bytes(*store);
  }
  if (of_.cluster != nullptr) of_.cluster->add_to(*snapshot);
  const AppliedMetadata& applied = node.metadata.applied();
  snapshot->replication.has_etcd_alarm = !applied.etcd_alarm().empty();
  snapshot->replication.metadata_available = applied.backend_available() && applied.etcd_alarm().empty();
  if (node.config.given("mirror.bootstrap.servers")) {
    auto reporting = node.mirror.local_report({});
    MirrorReport report = co_await std::move(reporting);
    snapshot->mirror = std::make_shared<const MirrorReport>(std::move(report));
  }
  snapshot->telemetry = telemetry_snapshot(node, with_clients);
  snapshot->growing.at = node.clock.now();
  if (snapshot->detail == MetricsDetail::kSummary) {
    const std::chrono::duration<float> passed =
        snapshot->growing.at - std::exchange(summarized_at_, snapshot->growing.at);
    snapshot->activity_decay = std::exp2(-passed / kTopicActivityHalfLife);
  }
  co_await add_store_figures(node, snapshot);
  snapshot->lane_turns = of_.loops.lane_turns();
  Wake done(of_.loops.first());
  gather_from_loop(0, *snapshot, done);
  co_await done.wait();
}

/// Each loop adds its own and hands on: nobody touches what is another's.
void Monitoring::gather_from_loop(std::size_t index, MetricsSnapshot& snapshot, Wake& done) {
  post_to(of_.loops[index], [this, index, &snapshot, &done] {
    of_.network.connections(index).add_to(snapshot.requests, snapshot.loops.emplace_back());
    snapshot.growing.loops_ran += thread_ran();
    if (index + 1 < of_.loops.size()) return gather_from_loop(index + 1, snapshot, done);
    post_to(of_.loops.first(), [&done] { done.now(); });
  });
}

}  // namespace braid::broker
