#include "broker/net/network.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/api/api_table.h"
#include "broker/config/image_listeners.h"
#include "broker/config/listeners.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/net/addresses.h"
#include "broker/net/limits.h"
#include "broker/net/spill_thread.h"
#include "broker/partition/data_directory.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/partition/store_set.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/descriptors.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/thread_plan.h"
#include "broker/security/sasl/authentication.h"
#include "storage/env/posix_file_system.h"

namespace braid::broker {

namespace asio = boost::asio;

namespace {

/// A failure is no reason to stop: a proxy or a port mapping may lead from the advertised port to the listener's own.
Acceptors listen_on_second_port(asio::io_context& loop, ListenerSettings listener, const Config& config, int backlog) {
  const std::optional<std::uint16_t> port = second_listener_port(config, listener);
  if (!port) return {};
  listener.port = *port;
  auto bound = listen(loop, listener, backlog);
  if (bound.has_value()) return *std::move(bound);
  log(LogLevel::kWarning, "net", "the advertised port must be forwarded, because " + bound.error().message);
  return {};
}

}  // namespace

Network::Network(EventLoops& loops, const BrokerSettings& settings)
    : loops_(loops),
      settings_(settings),
      admission_(settings.limits, raise_descriptor_limit() - segment_descriptors_max(settings.storage) -
                                      MappedReads::extra_descriptors(loops.size()) -
                                      kDescriptorsPerLoop * static_cast<std::int64_t>(loops.size())) {}

asio::awaitable<void> Network::set_limits(ConnectionLimits limits) {
  const std::uint64_t update = ++limits_requested_;
  ConnectionLimits resolved = co_await resolve_overrides(std::move(limits));
  if (update < limits_applied_) co_return;
  limits_applied_ = update;
  admission_.set_limits(std::move(resolved));
  for (const auto& listener : listeners_) listener->resume();
}

void Network::open_sets(Node& node) {
  // Handshakes get at most half of the processors, so a storm of them leaves the rest to established connections.
  const auto has_tls = [](const ListenerSettings& each) { return each.security.tls; };
  const auto has_gssapi = [](const auto& named) { return named.second.sasl && named.second.sasl->kerberos; };
  if (node.authentication.http_tls() || std::ranges::any_of(settings_.listeners, has_tls) ||
      std::ranges::any_of(node.authentication.secured_listeners(), has_gssapi))
    handshake_workers_ = std::make_unique<Workers>((loops_.size() + 1) / 2);
  // The broker exits when the directory of its metadata fails, so the spill file adds no dependency on another disk.
  const LogDirectory* const directory = node.stores.directory_of(node.stores.metadata_store());
  const auto spill = std::make_shared<SpillThread>([path = directory != nullptr ? directory->path : std::string()] {
    return storage::open_posix_file_system(path);
  });
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    ConnectionSet::Events events{
        .closed = [this](const Peer& peer) { post_to(loops_.first(), [this, peer] { connection_closed(peer); }); },
        .drained = [this] { post_to(loops_.first(), [this] { set_drained(); }); }};
    sets_.push_back(std::make_unique<ConnectionSet>(loops_[i], settings_.connection, served_apis(), node.facts, node,
                                                    node.clock, handshake_workers_.get(), spill, std::move(events)));
  }
}

std::string Network::open(Node& node, BrokerFacts& facts) {
  open_sets(node);
  // As in Kafka, clients that use up the connection limits must not keep the other brokers out.
  const auto is_set = [&node](std::string_view key) {
    return node.config.given(key) && !node.config.text(key).empty();
  };
  const bool has_broker_listener = node.metadata.clustered() && settings_.listeners.size() > 1 &&
                                   (is_set("inter.broker.listener.name") || is_set("security.inter.broker.protocol"));
  reserve_descriptors(node, has_broker_listener);
  const Listener::Target target{
      .next_loop = [this] -> asio::io_context& {
        return loops_[ThreadPlan::connection_loop(next_loop_++, loops_.size())];
      },
      .hand_over = std::bind_front(&Network::hand_over, this),
      .quotas = node.quotas,
      .is_overloaded = [&lane = ClientScheduler::of(loops_.first())] { return lane.queued_count() >= kLaneBacklogMax; },
      .evict_idle = [this] { evict_idle(); },
      .inter_broker_listener = node.metadata.clustered() ? inter_broker_listener(node.config) : std::string(),
      .is_separate = has_broker_listener};
  for (const ListenerSettings& listener : settings_.listeners) {
    auto bound = listen(loops_.first(), listener, settings_.listen_backlog);
    if (bound.has_error()) return bound.error().message;
    for (auto& acceptor : listen_on_second_port(loops_.first(), listener, node.config, settings_.listen_backlog))
      bound->push_back(std::move(acceptor));
    for (auto& acceptor : *bound)
      listeners_.push_back(
          std::make_unique<Listener>(listener.name, std::move(acceptor), admission_, node.clock, target));
    const std::uint16_t port =
        listener.advertised_port != 0 ? listener.advertised_port : listeners_.back()->bound_port();
    facts.addresses.push_back({listener.name, listener.advertised_host, port});
  }
  return {};
}

void Network::reserve_descriptors(const Node& node, bool has_broker_listener) {
  std::int64_t descriptors =
      kDescriptorsPerFurtherDirectory * std::max<std::int64_t>(std::ssize(settings_.storage.log_dirs) - 1, 0);
  if (node.remote_admin != nullptr) descriptors += kDescriptorsPerRemoteService;
  if (node.config.given("mirror.bootstrap.servers")) descriptors += kDescriptorsPerRemoteService;
  admission_.reserve(descriptors);
  if (node.metadata.clustered()) admission_.reserve_for_peers(has_broker_listener);
}

void Network::evict_idle() {
  if (sets_evicting_ > 0) return;
  sets_evicting_ = sets_.size();
  for (std::size_t i = 0; i < sets_.size(); ++i) {
    post_to(loops_[i], [this, &set = *sets_[i]] {
      set.evict_idle();
      post_to(loops_.first(), [this] { --sets_evicting_; });
    });
  }
}

void Network::start() {
  for (const auto& listener : listeners_) listener->start();
}

void Network::hand_over(asio::io_context& loop, asio::ip::tcp::socket socket, Peer peer) {
  if (!serving_) return connection_closed(peer);
  std::size_t index = 0;
  while (&loops_[index] != &loop) ++index;
  post_to(loop, [&set = *sets_[index], moved = std::move(socket), from = std::move(peer)] mutable {
    set.add(std::move(moved), std::move(from));
  });
}

void Network::connection_closed(const Peer& peer) {
  admission_.release(peer.address, peer.is_on_broker_listener ? Entrant::kBroker : Entrant::kClient);
  for (const auto& listener : listeners_) listener->resume();
}

/// Clients look for another broker only when their connection breaks or their request times out.
void Network::set_serving(bool serves) {
  const bool has_served = std::exchange(serving_, serves);
  if (serves || !has_served) return;
  for (std::size_t i = 0; i < sets_.size(); ++i) post_to(loops_[i], [&set = *sets_[i]] { set.abort(); });
}

void Network::force_reconnects(bool aborts) {
  for (std::size_t i = 0; i < sets_.size(); ++i)
    post_to(loops_[i], [&set = *sets_[i], aborts] { set.force_reconnects(aborts); });
}

void Network::close_listeners() {
  for (const auto& listener : listeners_) listener->close();
}

void Network::drain(std::function<void()> drained) {
  close_listeners();
  drained_ = std::move(drained);
  sets_to_drain_ = sets_.size();
  for (std::size_t i = 0; i < sets_.size(); ++i) post_to(loops_[i], [&set = *sets_[i]] { set.drain(); });
}

void Network::set_drained() {
  if (sets_to_drain_ == 0) return;
  if (--sets_to_drain_ == 0) drained_();
}

/// Connections without a reply under way close within one turn of their loop, however early the timer was. The first
/// post comes behind the turn that drains, the second behind the endings that this turn has queued, and the answer
/// behind the news of them.
void Network::check_drained(std::function<void()> undrained) {
  undrained_ = std::move(undrained);
  loops_to_answer_ = loops_.size();
  for (std::size_t i = 0; i < loops_.size(); ++i) {
    const auto answer = [this, i] {
      sets_[i]->log_undrained();
      post_to(loops_.first(), [this] { loop_answered(); });
    };
    post_to(loops_[i], [&loop = loops_[i], answer] { post_to(loop, answer); });
  }
}

void Network::loop_answered() {
  if (--loops_to_answer_ == 0 && sets_to_drain_ > 0) undrained_();
}

}  // namespace braid::broker
