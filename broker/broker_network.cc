#include <algorithm>
#include <exception>
#include <utility>

#include "broker/api/api_table.h"
#include "broker/broker_wiring.h"
#include "broker/cluster/service/cluster_service.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/http/store_figures.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/metadata/applied_metadata.h"
#include "broker/partition/hosted_store.h"
#include "broker/replication/service/replication_service.h"
#include "broker/runtime/process_figures.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/thread_plan.h"
#include "broker/security/sasl/authentication.h"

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

}  // namespace

void Broker::Wiring::open_sets() {
  asio::io_context& first = loops.front()->context();
  for (const auto& loop : loops) {
    ConnectionSet::Events events{
        .closed = [this, &first](const Peer& peer) { post_to(first, [this, peer] { connection_closed(peer); }); },
        .drained = [this, &first] { post_to(first, [this] { set_drained(); }); }};
    sets.push_back(std::make_unique<ConnectionSet>(loop->context(), settings.connection, served_apis(), facts,
                                                   parts->node, clock, handshake_workers.get(), std::move(events)));
  }
}

std::string Broker::Wiring::open_listeners() {
  // As in Kafka, clients that use up the connection limits must not keep the other brokers out.
  const auto is_set = [this](std::string_view key) {
    return parts->node.config.given(key) && !parts->node.config.text(key).empty();
  };
  const bool has_broker_listener = parts->metadata.clustered() && settings.listeners.size() > 1 &&
                                   (is_set("inter.broker.listener.name") || is_set("security.inter.broker.protocol"));
  const Listener::Target target{
      .next_loop = [this]() -> asio::io_context& {
        return loops[ThreadPlan::connection_loop(next_loop++, loops.size())]->context();
      },
      .hand_over =
          [this](asio::io_context& loop, asio::ip::tcp::socket socket, Peer peer) {
            if (!serving) return connection_closed(peer);
            post_to(loop, [&set = set_of(loop), moved = std::move(socket), from = std::move(peer)]() mutable {
              set.add(std::move(moved), std::move(from));
            });
          },
      .quotas = parts->quotas,
      .exempt_listener = has_broker_listener ? inter_broker_listener(parts->node.config) : std::string()};
  for (const ListenerSettings& listener : settings.listeners) {
    auto bound = listen(loops.front()->context(), listener, settings.listen_backlog);
    if (auto* problem = std::get_if<std::string>(&bound)) return std::move(*problem);
    for (auto& acceptor : std::get<Acceptors>(bound))
      listeners.push_back(std::make_unique<Listener>(listener.name, std::move(acceptor), admission, clock, target));
    const std::uint16_t port =
        listener.advertised_port != 0 ? listener.advertised_port : listeners.back()->bound_port();
    facts.addresses.push_back({listener.name, listener.advertised_host, port});
  }
  return {};
}

std::string Broker::Wiring::open_http() {
  if (!settings.http) return {};
  auto bound = listen(loops.front()->context(), settings.http->listener, kHttpBacklog);
  if (auto* problem = std::get_if<std::string>(&bound)) {
    if (settings.http->asked_for) return std::move(*problem);
    // Several brokers on one machine are no fault of theirs, and none was told to serve there.
    log(LogLevel::kWarning, "http", *problem + "; set http.listener to serve metrics elsewhere");
    return {};
  }
  const bool on_loopback = std::ranges::all_of(
      std::get<Acceptors>(bound), [](const auto& each) { return each.local_endpoint().address().is_loopback(); });
  explorer_pages = std::make_unique<Explorer>(ExplorerSources{parts->node}, on_loopback);
  pages = std::make_unique<StatusPages>(*this, loops.front()->context(), parts->workers);
  const HttpServer::Environment environment{loops.front()->context(), clock, authentication.http_tls().get(),
                                            handshake_workers.get()};
  const auto handler = [this, login = config.boolean("http.metrics.login.enable")](const HttpRequest& request) {
    return route_http(*explorer_pages, *pages, login, request);
  };
  for (auto& acceptor : std::get<Acceptors>(bound))
    http.push_back(std::make_unique<HttpServer>(std::move(acceptor), environment, handler));
  return {};
}

std::vector<std::string_view> Broker::Wiring::unready_reasons() const {
  std::vector<std::string_view> reasons;
  const auto is_full = [this, full = full_stores()](const ReplicaKey& key) {
    const Partition* const partition = parts->registry.find(key.topic, key.index);
    return partition != nullptr && (partition->store().mask() & full) != 0;
  };
  if (cluster != nullptr) reasons = cluster->unready_reasons(is_full);
  if (disk->state() == DiskState::kHung) reasons.emplace_back("the disk is hung");
  if (parts->lane.failed()) reasons.emplace_back("the storage has failed");
  if (stopping) reasons.emplace_back("the broker is stopping");
  return reasons;
}

bool Broker::Wiring::alive() const { return !parts->lane.failed(); }

void Broker::Wiring::gather(MetricsDetail detail, Done done) {
  const auto snapshot = std::make_shared<MetricsSnapshot>();
  snapshot->detail = detail;
  snapshot->layout = settings.storage_layout;
  snapshot->tail_bytes_max = settings.storage.tail_bytes;
  snapshot->authentication = &authentication;
  snapshot->authorizer = &parts->authorizer;
  snapshot->quotas = &parts->quotas;
  snapshot->running = !stopping;
  add_directories(*snapshot);
  if (replication != nullptr) snapshot->replication.traffic = replication->traffic();
  snapshot->replication.metadata_available = parts->metadata.applied().backend_available();
  if (config.given("mirror.bootstrap.servers"))
    snapshot->mirror = std::make_shared<const MirrorReport>(parts->mirror.local_report({}));
  snapshot->growing.at = clock.now();
  spawn(loops.front()->context(), add_store_figures(parts->node, snapshot),
        [this, snapshot, told = std::move(done)] { gather_from_loop(0, snapshot, told); });
}

/// Each loop adds its own and hands on: nobody touches what is another's.
void Broker::Wiring::gather_from_loop(std::size_t index, const std::shared_ptr<MetricsSnapshot>& snapshot,
                                      const Done& done) {
  post_to(loops[index]->context(), [this, index, snapshot, done] {
    sets[index]->add_to(snapshot->requests, snapshot->loops.emplace_back());
    snapshot->growing.loops_ran += thread_ran();
    if (index + 1 < loops.size()) return gather_from_loop(index + 1, snapshot, done);
    post_to(loops.front()->context(), [snapshot, done] { done(snapshot); });
  });
}

ConnectionSet& Broker::Wiring::set_of(const asio::io_context& loop) {
  const auto found = std::ranges::find_if(loops, [&](const auto& each) { return &each->context() == &loop; });
  return *sets[static_cast<std::size_t>(found - loops.begin())];
}

/// Clients look for another broker only when their connection breaks or their request times out.
void Broker::Wiring::set_serving(bool serves) {
  serving = serves;
  if (serves) return;
  for (std::size_t i = 0; i < sets.size(); ++i) post_to(loops[i]->context(), [&set = *sets[i]] { set.abort(); });
}

void Broker::Wiring::connection_closed(const Peer& peer) {
  admission.release(peer.address);
  for (const auto& listener : listeners) listener->resume();
}

}  // namespace braid::broker
