#include "broker/net/connection_set.h"

#include <algorithm>
#include <utility>

#include "broker/api/node.h"
#include "broker/config/endpoint.h"
#include "broker/config/resource_plan.h"
#include "broker/limits.h"
#include "broker/logging/log.h"
#include "broker/net/connection.h"
#include "broker/net/limits.h"
#include "broker/net/spill_thread.h"
#include "broker/net/stalled_responses.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr const char* kShuttingDown = "the broker is shutting down";

/// Often enough that no connection outlives its deadline by much more than a quarter of it.
std::chrono::milliseconds sweep_period(const ConnectionSettings& settings) {
  constexpr auto kNever = std::chrono::milliseconds::max();
  const auto shortest = std::min(settings.first_request_max.value_or(kNever), settings.idle_max.value_or(kNever));
  return std::clamp(shortest / 4, std::chrono::milliseconds(kSweepPeriodMsMin),
                    std::chrono::milliseconds(kSweepPeriodMsMax));
}

std::shared_ptr<ByteBudget> new_login_budget() {
  return std::make_shared<ByteBudget>(std::min(kLoginBytesPerLoop, resource_plan().pipeline_bytes / 2));
}

/// The running requests of a deep pipeline hold memory even after their socket is closed.
bool awaits_deep_pipeline(const Connection& connection) {
  const RequestPipeline& pipeline = connection.session().pipeline();
  return pipeline.is_deep() && pipeline.has_running();
}

}  // namespace

ConnectionSet::ConnectionSet(asio::io_context& loop, const ConnectionSettings& settings,
                             std::span<const ServedApi> apis, const BrokerFacts& facts, Node& node,
                             const protocol::Clock& clock, Workers* handshake_workers,
                             std::shared_ptr<SpillThread> spill, Events events)
    : loop_(loop),
      settings_(settings),
      clock_(clock),
      events_(std::move(events)),
      sweep_period_(sweep_period(settings)),
      dispatcher_(apis, facts, node),
      scratch_(kReceiveScratchBytes),
      stalled_(std::make_unique<StalledResponses>(loop, clock, dispatcher_.fetch_bytes(), std::move(spill))),
      context_{loop, settings, clock, dispatcher_, *stalled_, scratch_, new_login_budget(), handshake_workers},
      sweep_timer_(loop) {
  ClientScheduler::of(loop).use_clock(clock);
}

ConnectionSet::~ConnectionSet() = default;

bool ConnectionSet::OldestFirst::operator()(const std::shared_ptr<Connection>& a,
                                            const std::shared_ptr<Connection>& b) const {
  return a->opened_at() != b->opened_at() ? a->opened_at() < b->opened_at() : a < b;
}

void ConnectionSet::add(asio::ip::tcp::socket socket, Peer peer) {
  ++accepted_;
  prepare(socket);
  auto connection = std::make_shared<Connection>(std::move(socket), context_);
  connection->identify(std::move(peer));
  connections_.insert(connection);
  start(connection);
  if (draining_) connection->drain(kShuttingDown);
  sweep_later();
}

/// A socket that refuses an option still works; it only costs some speed.
void ConnectionSet::prepare(asio::ip::tcp::socket& socket) const {
  error_code ignored;
  socket.non_blocking(true, ignored);
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  if (settings_.receive_buffer_bytes)
    socket.set_option(asio::socket_base::receive_buffer_size(*settings_.receive_buffer_bytes), ignored);
  if (settings_.send_buffer_bytes)
    socket.set_option(asio::socket_base::send_buffer_size(*settings_.send_buffer_bytes), ignored);
}

void ConnectionSet::start(std::shared_ptr<Connection> connection) {
  const auto serve = [](ConnectionSet& set, std::shared_ptr<Connection> served) -> asio::awaitable<void> {
    co_await served->run();
    set.finished(served);
  };
  spawn(loop_, serve(*this, std::move(connection)));
}

void ConnectionSet::finished(const std::shared_ptr<Connection>& connection) {
  connections_.erase(connection);
  if (awaits_deep_pipeline(*connection)) closed_pipelines_.push_back(connection);
  log_ending(*connection);
  events_.closed(connection->peer());
  report_if_drained();
}

void ConnectionSet::log_ending(const Connection& connection) {
  const Peer& peer = connection.peer();
  const Ending& ending = *connection.session().ending();
  if (!ending.misbehaved) {
    if (!log_is_on(LogLevel::kDebug)) return;
    log(LogLevel::kDebug, "net", "closed a connection",
        {{"listener", peer.listener}, {"peer", host_and_port(peer.address, peer.port)}, {"reason", ending.reason}});
    return;
  }
  ++misbehaved_;
  const auto left_out = misbehaviour_rate_.admit(clock_.now());
  if (!left_out) return;
  log(LogLevel::kWarning, "net", "closed a connection: " + ending.reason,
      {{"listener", peer.listener},
       {"peer", host_and_port(peer.address, peer.port)},
       {"client", connection.session().client().software_name},
       {"lines_left_out", std::to_string(*left_out)}});
}

void ConnectionSet::tell_left_out(std::int64_t lines) {
  if (lines > 0)
    log(LogLevel::kWarning, "net", "closed more connections after protocol errors",
        {{"lines_left_out", std::to_string(lines)}});
}

void ConnectionSet::drain() {
  draining_ = true;
  const std::vector<std::shared_ptr<Connection>> all(connections_.begin(), connections_.end());
  for (const auto& connection : all) {
    // A client that has closed its side is most likely gone, and must not delay the shutdown.
    const Session& session = connection->session();
    if (session.state() == ConnectionState::kHalfClosed && session.pipeline().has_running()) {
      connection->abort(kShuttingDown);
    } else {
      connection->drain(kShuttingDown);
    }
  }
  report_if_drained();
}

void ConnectionSet::force_reconnects(bool aborts) {
  const protocol::Instant latest = clock_.now() - kReconnectAgeMin;
  const std::vector<std::shared_ptr<Connection>> all(connections_.begin(), connections_.end());
  for (const auto& connection : all) {
    if (connection->opened_at() > latest) continue;
    if (aborts) {
      connection->abort("the broker's metadata may be outdated, and its disk is hung");
    } else {
      connection->drain("the broker's metadata may be outdated");
    }
  }
}

void ConnectionSet::log_undrained() const {
  std::size_t logged = 0;
  for (const auto& connection : connections_) {
    if (logged++ == kLoggedUndrainedConnectionsMax) return;
    const Peer& peer = connection->peer();
    const Session& session = connection->session();
    log(LogLevel::kWarning, "net", "a connection has not received all its responses",
        {{"listener", peer.listener},
         {"peer", host_and_port(peer.address, peer.port)},
         {"client", session.client().software_name},
         {"requests_in_flight", std::to_string(session.replies().in_flight())},
         {"unsent_bytes", std::to_string(session.replies().queued_bytes())}});
  }
}

void ConnectionSet::abort() {
  for (const auto& connection : connections_) connection->abort(kShuttingDown);
}

void ConnectionSet::evict_idle() {
  const protocol::Instant latest = clock_.now() - kEvictionIdleMin;
  std::vector<std::pair<protocol::Instant, Connection*>> idle;
  for (const auto& connection : connections_)
    if (const auto since = connection->idle_since(); since && *since <= latest)
      idle.emplace_back(*since, connection.get());
  const auto end = idle.begin() + static_cast<std::ptrdiff_t>(std::min(idle.size(), kEvictedConnectionsMax));
  std::ranges::nth_element(idle, end);
  for (auto each = idle.begin(); each != end; ++each)
    each->second->abort("it was idle while the broker had no file descriptor for a new connection");
}

void ConnectionSet::add_to(std::map<std::int16_t, RequestSum>& requests, ConnectionFigures& figures) const {
  dispatcher_.counters().add_to(requests, clock_.now());
  figures.accepted = accepted_;
  figures.misbehaved = misbehaved_;
  figures.slow_clients_disconnected = stalled_->disconnected_count();
  figures.spill_file_bytes = stalled_->spill().file_bytes();
  for (const auto& connection : connections_) {
    const std::string& listener = connection->peer().listener;
    const ClientFacts& client = connection->session().client();
    const bool named = !client.software_name.empty();
    ++figures.by_listener[listener];
    ++figures.by_software[{listener, named ? client.software_name : "unknown",
                           named ? client.software_version : "unknown"}];
    figures.receive_buffer_bytes += connection->session().reader().buffered_bytes();
    figures.reply_bytes_queued += connection->session().replies().queued_bytes();
  }
}

void ConnectionSet::report_if_drained() {
  if (!draining_ || reported_ || !connections_.empty()) return;
  reported_ = true;
  tell_left_out(misbehaviour_rate_.take_left_out());
  events_.drained();
}

void ConnectionSet::sweep_later() {
  const bool has_leftovers = misbehaviour_rate_.left_out() > 0 || !closed_pipelines_.empty();
  if (sweeping_ || (connections_.empty() && (draining_ || !has_leftovers))) return;
  sweeping_ = true;
  sweep_timer_.expires_after(sweep_period_);
  sweep_timer_.async_wait([this, due = clock_.now() + sweep_period_](const error_code& error) {
    sweeping_ = false;
    if (error) return;
    // Whoever was away reads first what came meanwhile: nobody is late for that.
    reads_first_ = !reads_first_ && clock_.now() - due >= kTimersLateMin;
    if (!reads_first_) sweep();
    sweep_later();
  });
}

void ConnectionSet::sweep() {
  const protocol::Instant now = clock_.now();
  for (const auto& connection : connections_) connection->check_deadline(now);
  stalled_->sweep(now);
  std::erase_if(closed_pipelines_, [](const auto& closed) { return !awaits_deep_pipeline(*closed); });
  tell_left_out(misbehaviour_rate_.admit_left_out(now));
}

}  // namespace braid::broker
