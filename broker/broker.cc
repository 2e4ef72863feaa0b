#include "broker/broker.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <exception>
#include <optional>
#include <thread>
#include <utility>

#include "broker/api/api_table.h"
#include "broker/api/cluster/features.h"
#include "broker/cleaner/log_cleaner.h"
#include "broker/config/endpoint.h"
#include "broker/config/excerpt.h"
#include "broker/http/explorer/explorer.h"
#include "broker/http/http_server.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/http/status_pages.h"
#include "broker/http/store_figures.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/net/addresses.h"
#include "broker/net/admission.h"
#include "broker/net/connection_set.h"
#include "broker/net/listener.h"
#include "broker/node_parts.h"
#include "broker/partition/data_directory.h"
#include "broker/runtime/build_info.h"
#include "broker/runtime/byte_budget.h"
#include "broker/runtime/descriptors.h"
#include "broker/runtime/loop.h"
#include "broker/runtime/process_figures.h"
#include "broker/runtime/random_uuid.h"
#include "broker/runtime/resource_limits.h"
#include "broker/runtime/service_state.h"
#include "broker/runtime/stop_signals.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

BrokerFacts facts_from(const BrokerSettings& settings) {
  BrokerFacts facts;
  facts.node_id = settings.node_id;
  facts.features = served_features();
  facts.rack = settings.rack;
  facts.log_dir = settings.storage.log_dir;
  return facts;
}

/// One loop for each processor but one, which is left to the disk and to everything else.
std::size_t loop_count(unsigned configured) {
  if (configured > 0) return configured;
  return static_cast<std::size_t>(std::max<std::int64_t>(1, read_resource_limits().cpu_count - 1));
}

}  // namespace

/// Members are in the order of construction: whatever runs on a loop is destroyed before it.
struct Broker::Wiring final : StatusSource {
  Wiring(BrokerSettings given_settings, const Config& given_config, const protocol::Clock& given_clock);
  ~Wiring() override;

  std::string open_storage();
  std::string open_relocated();
  void take_altered(const Config& altered);
  void open_sets();
  std::string open_listeners();
  std::string open_http();
  void log_banner() const;
  int run();

  // On the first loop, which is asked for the pages of monitoring:
  std::vector<std::string_view> unready_reasons() const override;
  bool alive() const override;
  void gather(MetricsDetail detail, Done done) override;
  void gather_from_loop(std::size_t index, const std::shared_ptr<MetricsSnapshot>& snapshot, const Done& done);

  // On the first loop, which accepts and stops:
  ConnectionSet& set_of(const asio::io_context& loop);
  void connection_closed(const Peer& peer);
  void asked_to_stop(int times);
  void drain();
  void set_drained();
  void give_up_what_is_left();
  void loop_answered();
  void give_up(const char* why);
  void storage_failed();
  void finish();
  void close_storage();

  const BrokerSettings settings;
  const Config& config;
  const protocol::Clock& clock;
  BrokerFacts facts;  // constant once it serves
  // What is left in a loop at its end still holds shares of these.
  ByteBudget request_bytes;
  ByteBudget fetch_bytes;
  std::vector<std::unique_ptr<Loop>> loops;
  std::unique_ptr<DataDirectory> data;
  std::unique_ptr<storage::RelocatingStore> relocating;  // around data->store(); null for a store in memory
  std::unique_ptr<NodeParts> parts;
  std::unique_ptr<LogCleaner> cleaner;               // likewise
  std::vector<std::unique_ptr<ConnectionSet>> sets;  // one a loop; each touched on its loop only
  Admission admission;
  std::uint64_t limits_requested = 0;  // updates of the admission limits, whose DNS lookups may finish in any order
  std::uint64_t limits_applied = 0;
  std::vector<std::unique_ptr<Listener>> listeners;
  std::unique_ptr<StatusPages> pages;
  std::unique_ptr<Explorer> explorer_pages;
  std::vector<std::unique_ptr<HttpServer>> http;  // one per address
  std::size_t next_loop = 0;
  bool stopping = false;
  std::size_t sets_to_drain = 0;
  std::size_t loops_to_answer = 0;
  asio::steady_timer drain_timer;
  StopSignals signals;
  int exit_code = 0;
};

Broker::Wiring::Wiring(BrokerSettings given_settings, const Config& given_config, const protocol::Clock& given_clock)
    : settings(std::move(given_settings)),
      config(given_config),
      clock(given_clock),
      facts(facts_from(settings)),
      request_bytes(settings.request_bytes_max),
      fetch_bytes(settings.fetch_bytes_max),
      loops([this] {
        std::vector<std::unique_ptr<Loop>> made(loop_count(settings.loop_count));
        for (auto& loop : made) loop = std::make_unique<Loop>();
        return made;
      }()),
      admission(settings.limits, raise_descriptor_limit() - segment_descriptors_max(settings.storage) -
                                     kDescriptorsPerLoop * static_cast<std::int64_t>(loops.size())),
      drain_timer(loops.front()->context()),
      signals(loops.front()->context(), [this](int times) { asked_to_stop(times); }) {}

Broker::Wiring::~Wiring() = default;

/// On the thread that will run the first loop: it acts as the lane until the broker serves.
std::string Broker::Wiring::open_storage() {
  log(LogLevel::kInfo, "storage", "opening the data directory", {{"log.dirs", settings.storage.log_dir}});
  auto opened = open_data_directory(settings.storage, clock);
  if (auto* problem = std::get_if<std::string>(&opened)) return std::move(*problem);
  data = std::get<std::unique_ptr<DataDirectory>>(std::move(opened));
  for (const std::string& finding : data->findings()) log(LogLevel::kWarning, "storage", finding);
  if (std::string failure = open_relocated(); !failure.empty()) return failure;
  parts =
      std::make_unique<NodeParts>(NodeParts::Surroundings{.loop = loops.front()->context(),
                                                          .store = relocating != nullptr ? *relocating : data->store(),
                                                          .config = config,
                                                          .clock = clock,
                                                          .facts = facts,
                                                          .request_bytes = request_bytes,
                                                          .fetch_bytes = fetch_bytes,
                                                          .worker_threads = kWorkerThreads},
                                  [this] { storage_failed(); });
  parts->shard.start();

  const std::string new_id = settings.cluster_id.empty() ? protocol::to_text(random_uuid()) : settings.cluster_id;
  std::optional<std::string> problem;
  asio::co_spawn(loops.front()->context(), parts->metadata.start(new_id),
                 [&](const std::exception_ptr&, std::string text) { problem = std::move(text); });
  while (!problem && !stopping) loops.front()->context().run_one();
  if (!problem) return {};  // asked to stop
  facts.cluster_id = parts->metadata.state().cluster_id();
  if (problem->empty() && !settings.cluster_id.empty() && settings.cluster_id != facts.cluster_id)
    return "cluster.id=" + excerpt(settings.cluster_id) + ", but the data directory belongs to cluster " +
           excerpt(facts.cluster_id);
  if (!problem->empty()) return *problem;
  take_altered(*parts->metadata.image()->broker);
  while (limits_applied < limits_requested && !stopping) loops.front()->context().run_one();
  parts->configs.on_broker_altered([this](const Config& altered) { take_altered(altered); });
  if (data->files() != nullptr) parts->indexer.start(*data->files(), data->queue_tags());
  parts->groups.start();
  parts->renew_in_each_file();
  if (relocating != nullptr)
    cleaner = std::make_unique<LogCleaner>(parts->shard, parts->metadata, *relocating, [this] { parts->renew(); });
  return {};
}

/// What of the broker's own can be altered while it runs. On the first loop, which is the lane's and accepts.
void Broker::Wiring::take_altered(const Config& altered) {
  ConfigProblems none;  // it was checked when it was altered
  asio::co_spawn(
      loops.front()->context(), resolve_overrides(connection_limits(altered, none)),
      [this, update = ++limits_requested](const std::exception_ptr& /*none is thrown*/, ConnectionLimits limits) {
        if (update < limits_applied) return;
        limits_applied = update;
        admission.set_limits(std::move(limits));
        for (const auto& listener : listeners) listener->resume();
      });
  parts->shard.set_producer_expiration(altered.integer("producer.id.expiration.ms"));
}

std::string Broker::Wiring::open_relocated() {
  std::unique_ptr<storage::LayoutSpace> space = data->space();
  if (space == nullptr) return {};
  auto opened = storage::RelocatingStore::open(std::move(space), clock);
  if (opened.has_error())
    return "cannot load the catalog of relocated segments in " + settings.storage.log_dir + ": " +
           opened.error().message() + "; run `braid inspect verify` on the directory";
  relocating = *std::move(opened);
  return {};
}

void Broker::Wiring::open_sets() {
  asio::io_context& first = loops.front()->context();
  for (const auto& loop : loops) {
    ConnectionSet::Events events{
        .closed = [this, &first](const Peer& peer) { asio::post(first, [this, peer] { connection_closed(peer); }); },
        .drained = [this, &first] { asio::post(first, [this] { set_drained(); }); }};
    sets.push_back(std::make_unique<ConnectionSet>(loop->context(), settings.connection, served_apis(), facts,
                                                   parts->node, clock, std::move(events)));
  }
}

std::string Broker::Wiring::open_listeners() {
  const Listener::Target target{
      .next_loop = [this]() -> asio::io_context& { return loops[next_loop++ % loops.size()]->context(); },
      .hand_over =
          [this](asio::io_context& loop, asio::ip::tcp::socket socket, Peer peer) {
            asio::post(loop, [&set = set_of(loop), moved = std::move(socket), from = std::move(peer)]() mutable {
              set.add(std::move(moved), std::move(from));
            });
          }};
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
  explorer_pages =
      std::make_unique<Explorer>(explorer_sources(parts->node, data->store(), relocating.get()), on_loopback);
  pages = std::make_unique<StatusPages>(*this, loops.front()->context(), parts->workers);
  for (auto& acceptor : std::get<Acceptors>(bound))
    http.emplace_back() = std::make_unique<HttpServer>(std::move(acceptor), [this](const HttpRequest& request) {
      return Explorer::handles(request) ? explorer_pages->respond(request) : pages->answer(request.target);
    });
  return {};
}

std::vector<std::string_view> Broker::Wiring::unready_reasons() const {
  std::vector<std::string_view> reasons;
  if (parts->shard.failed()) reasons.emplace_back("the storage has failed");
  if (stopping) reasons.emplace_back("the broker is stopping");
  return reasons;
}

bool Broker::Wiring::alive() const { return !parts->shard.failed(); }

void Broker::Wiring::gather(MetricsDetail detail, Done done) {
  const auto snapshot = std::make_shared<MetricsSnapshot>();
  snapshot->detail = detail;
  snapshot->layout = settings.storage_layout;
  snapshot->tail_bytes_max = settings.storage.tail_bytes;
  snapshot->running = !stopping;
  snapshot->footprint = data->footprint();
  if (cleaner != nullptr) snapshot->cleaner = cleaner->status();
  snapshot->growing.at = clock.now();
  asio::co_spawn(loops.front()->context(), add_store_figures(parts->node, snapshot),
                 [this, snapshot, told = std::move(done)](const std::exception_ptr& /*none is thrown*/) {
                   gather_from_loop(0, snapshot, told);
                 });
}

/// Each loop adds its own and hands on: nobody touches what is another's.
void Broker::Wiring::gather_from_loop(std::size_t index, const std::shared_ptr<MetricsSnapshot>& snapshot,
                                      const Done& done) {
  asio::post(loops[index]->context(), [this, index, snapshot, done] {
    sets[index]->add_to(snapshot->requests, snapshot->loops.emplace_back());
    snapshot->growing.loops_ran += thread_ran();
    if (index + 1 < loops.size()) return gather_from_loop(index + 1, snapshot, done);
    asio::post(loops.front()->context(), [snapshot, done] { done(snapshot); });
  });
}

ConnectionSet& Broker::Wiring::set_of(const asio::io_context& loop) {
  const auto found = std::ranges::find_if(loops, [&](const auto& each) { return &each->context() == &loop; });
  return *sets[static_cast<std::size_t>(found - loops.begin())];
}

void Broker::Wiring::log_banner() const {
  log(LogLevel::kInfo, "broker", "Braid " + std::string(version()),
      {{"commit", std::string(revision())},
       {"node.id", std::to_string(settings.node_id)},
       {"cluster.id", facts.cluster_id},
       {"storage.layout", settings.storage_layout},
       {"flush.mode", std::string(parts->metadata.image()->broker->text("flush.mode"))},
       {"loops", std::to_string(loops.size())},
       {"topics", std::to_string(parts->metadata.image()->by_name.size())},
       {"partitions", std::to_string(parts->metadata.image()->partition_count)}});
  for (const auto& listener : listeners) {
    const AdvertisedAddress& address = facts.address_for(listener->name());
    log(LogLevel::kInfo, "broker", "clients connect to " + host_and_port(address.host, address.port),
        {{"listener", address.listener}, {"bound", listener->bound_address()}});
  }
  for (const auto& server : http)
    log(LogLevel::kInfo, "http", "monitoring at http://" + server->bound_address(),
        {{"paths", "/healthz /readyz /metrics /public_metrics"}});
  if (!http.empty() && explorer_pages->enabled())
    log(LogLevel::kInfo, "http", "explorer at http://" + http.front()->bound_address() + "/");
}

int Broker::Wiring::run() {
  log_banner();
  for (const auto& listener : listeners) listener->start();
  for (const auto& server : http) server->start();
  std::vector<std::jthread> threads;
  for (std::size_t i = 1; i < loops.size(); ++i) threads.emplace_back([&loop = *loops[i]] { loop.run(); });
  // Tools that start a broker wait for these words of Kafka's.
  log(LogLevel::kInfo, "broker",
      "[BrokerLifecycleManager id=" + std::to_string(settings.node_id) + "] Transitioning from RECOVERY to RUNNING");
  report_service_state(ServiceState::kReady);
  loops.front()->run();
  threads.clear();
  request_bytes.end_waiting();
  fetch_bytes.end_waiting();
  close_storage();
  log(LogLevel::kInfo, "broker", "stopped", {{"exit_code", std::to_string(exit_code)}});
  return exit_code;
}

void Broker::Wiring::connection_closed(const Peer& peer) {
  admission.release(peer.address);
  for (const auto& listener : listeners) listener->resume();
}

void Broker::Wiring::asked_to_stop(int times) {
  if (times == 1) {
    drain();
  } else {
    give_up("forced shutdown after a second signal; abandoning requests in flight");
  }
}

void Broker::Wiring::drain() {
  stopping = true;
  report_service_state(ServiceState::kStopping);
  parts->fetch_sessions.end_waiting();
  parts->groups.end_waiting();
  for (const auto& listener : listeners) listener->close();
  sets_to_drain = sets.size();
  for (std::size_t i = 0; i < sets.size(); ++i) asio::post(loops[i]->context(), [&set = *sets[i]] { set.drain(); });
  drain_timer.expires_after(settings.drain_max);
  drain_timer.async_wait([this](const boost::system::error_code& error) {
    if (!error) give_up_what_is_left();
  });
}

/// Connections without a reply under way close within one turn of their loop, however early the timer was. The first
/// post comes behind the turn that drains, the second behind the endings that this turn has queued, and the answer
/// behind the news of them.
void Broker::Wiring::give_up_what_is_left() {
  asio::io_context& first = loops.front()->context();
  loops_to_answer = loops.size();
  for (const auto& each : loops) {
    asio::io_context& loop = each->context();
    const auto answer = [this, &first] { asio::post(first, [this] { loop_answered(); }); };
    asio::post(loop, [&loop, answer] { asio::post(loop, answer); });
  }
}

void Broker::Wiring::loop_answered() {
  --loops_to_answer;
  if (loops_to_answer == 0 && sets_to_drain > 0)
    give_up("forced shutdown: responses were not sent within stop.drain.max.ms");
}

void Broker::Wiring::set_drained() {
  if (sets_to_drain == 0) return;
  --sets_to_drain;
  if (sets_to_drain == 0) finish();
}

void Broker::Wiring::give_up(const char* why) {
  log(LogLevel::kWarning, "broker", why);
  exit_code = 1;
  finish();
}

/// What waited has its answer already; it leaves, and then the process ends.
void Broker::Wiring::storage_failed() {
  exit_code = 1;
  asio::post(loops.front()->context(), [this] {
    for (const auto& listener : listeners) listener->close();
    drain_timer.expires_after(std::chrono::milliseconds(kFailureDrainMs));
    drain_timer.async_wait([this](const boost::system::error_code& error) {
      if (!error) finish();
    });
  });
}

void Broker::Wiring::close_storage() {
  cleaner.reset();
  parts->workers.stop();
  parts->indexer.stop();
  parts->shard.stop();
  if (parts->shard.failed()) return;
  if (const std::string problem = data->close(); !problem.empty()) {
    log(LogLevel::kError, "storage", "the data directory could not be closed: " + problem);
    exit_code = 1;
    return;
  }
  parts->indexer.close();
}

void Broker::Wiring::finish() {
  drain_timer.cancel();
  for (const auto& loop : loops) loop->stop();
}

Broker::Broker(BrokerSettings settings, const Config& config, const protocol::Clock& clock)
    : wiring_(std::make_unique<Wiring>(std::move(settings), config, clock)) {}
Broker::~Broker() = default;

std::string Broker::open() {
  if (std::string problem = wiring_->open_storage(); !problem.empty() || wiring_->stopping) return problem;
  wiring_->open_sets();
  if (std::string problem = wiring_->open_listeners(); !problem.empty()) return problem;
  return wiring_->open_http();
}

int Broker::run() {
  if (!wiring_->stopping) return wiring_->run();
  log(LogLevel::kInfo, "broker", "stopped during startup");
  return 0;
}

}  // namespace braid::broker
