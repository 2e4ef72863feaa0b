#include "broker/cluster/testing/machines/simulated_etcd.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/cluster/testing/machines/etcd_gateway.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

constexpr int kEtcdOk = 200;
constexpr int kEtcdNotFound = 404;
constexpr int kEtcdUnavailable = 503;
constexpr std::chrono::milliseconds kLeaseCheckInterval{500};
constexpr std::uint64_t kConsensusUsMax = 8000;
constexpr std::chrono::hours kEtcdIdleWait{1};

struct GatewayRequest {
  std::string path;
  boost::json::object body;
};

/// Blocks until a whole request has arrived. Returns nothing if the connection ends first.
std::optional<GatewayRequest> read_gateway_request(MemorySocket& socket) {
  constexpr std::string_view kMethod = "POST ";
  constexpr std::string_view kLengthField = "Content-Length: ";
  constexpr std::string_view kHeaderEnd = "\r\n\r\n";
  for (;; block_on(&socket, kEtcdIdleWait)) {
    const std::string_view input = socket.input();
    if (const std::size_t header_end = input.find(kHeaderEnd); header_end != std::string_view::npos) {
      const std::string header(input.substr(0, header_end));
      const std::size_t length = std::stoul(header.substr(header.find(kLengthField) + kLengthField.size()));
      if (const std::size_t body = header_end + kHeaderEnd.size(); input.size() >= body + length) {
        GatewayRequest request{header.substr(kMethod.size(), header.find(' ', kMethod.size()) - kMethod.size()),
                               boost::json::parse(input.substr(body, length)).as_object()};
        socket.consume(body + length);
        return request;
      }
    }
    if (socket.has_input_ended()) return std::nullopt;
  }
}

void send_watch_message(MemorySocket& socket, const boost::json::object& message) {
  const std::string line = fmt::format("{{\"result\":{}}}\n", boost::json::serialize(message));
  socket.send_all(fmt::format("{:x}\r\n{}\r\n", line.size(), line));
}

}  // namespace

SimulatedEtcd::SimulatedEtcd(MemoryNetwork& network, std::uint64_t seed)
    : random_(seed), process_("etcd", network, kEtcdHost) {
  process_.start_thread([this] { accept_connections(); });
  process_.start_thread([this] {
    for (;; pass_time(kLeaseCheckInterval)) expire_leases();
  });
}

void SimulatedEtcd::set_has_leader(bool has_leader) {
  if (std::exchange(has_leader_, has_leader) == has_leader) return;
  for (auto& [id, lease] : leases_) lease.renewed_at = virtual_now();
  for (const MemorySocket* const socket : watching_) wake_threads(socket);
}

void SimulatedEtcd::accept_connections() {
  const auto wake_on_events = [](MemorySocket& socket) { socket.on_event([&socket] { wake_threads(&socket); }); };
  const std::shared_ptr<MemorySocket> listener = process_.open_socket();
  wake_on_events(*listener);
  listener->bind(kEtcdAddress.port);
  listener->listen();
  for (;; block_on(listener.get(), kEtcdIdleWait)) {
    while (const std::shared_ptr<MemorySocket> socket = process_.accept(*listener)) {
      wake_on_events(*socket);
      process_.start_thread([this, socket] {
        serve(*socket);
        socket->close();
      });
    }
  }
}

void SimulatedEtcd::serve(MemorySocket& socket) {
  while (const std::optional<GatewayRequest> request = read_gateway_request(socket)) {
    pass_time(std::chrono::microseconds(random_.below(kConsensusUsMax)));
    if (has_leader_ && request->path == "/v3/watch")
      return serve_watch(socket, range_in_request(request->body.at("create_request").as_object()));
    const Reply reply = respond(request->path, request->body);
    const std::string body = boost::json::serialize(reply.body);
    socket.send_all(fmt::format("HTTP/1.1 {} -\r\nContent-Length: {}\r\n\r\n{}", reply.status, body.size(), body));
  }
}

void SimulatedEtcd::serve_watch(MemorySocket& socket, const EtcdRange& range) {
  socket.send_all("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
  send_watch_message(socket, gateway_response(keys_.revision));
  // The watches are called in the order of their addresses, so they leave the sending to their threads.
  std::optional<std::int64_t> unsent_revision;
  const auto note_change = [&](std::int64_t revision) {
    unsent_revision = revision;
    wake_threads(&socket);
  };
  keys_.watches.emplace(&socket, std::pair(range, note_change));
  watching_.insert(&socket);
  for (; has_leader_ && !socket.has_input_ended(); block_on(&socket, kEtcdIdleWait)) {
    if (!unsent_revision) continue;
    boost::json::object message = gateway_response(*std::exchange(unsent_revision, std::nullopt));
    message["events"].emplace_array().emplace_back(boost::json::object());  // the client reads the keys itself
    send_watch_message(socket, message);
  }
  watching_.erase(&socket);
  keys_.watches.erase(&socket);
}

SimulatedEtcd::Reply SimulatedEtcd::respond(const std::string& path, const boost::json::object& request) {
  if (!has_leader_) return {kEtcdUnavailable, {{"code", 14}, {"message", "etcdserver: no leader"}}};
  if (path == "/v3/kv/txn") return transact(transaction_in_request(request));
  Reply reply{kEtcdOk, gateway_response(keys_.revision)};
  if (path == "/v3/lease/grant") {
    leases_[++last_lease_] = {std::chrono::seconds(number_in_request(request, "TTL")), virtual_now()};
    reply.body["ID"] = std::to_string(last_lease_);
  } else if (path == "/v3/lease/keepalive") {
    const auto lease = leases_.find(number_in_request(request, "ID"));
    if (lease == leases_.end()) return reply;
    lease->second.renewed_at = virtual_now();
    reply.body["TTL"] = std::to_string(lease->second.duration.count());
  } else {
    protocol::check(path == "/v3/maintenance/status" || path == "/v3/kv/compaction", "the simulated etcd has the call");
  }
  return reply;
}

SimulatedEtcd::Reply SimulatedEtcd::transact(const EtcdTransaction& transaction) {
  for (const EtcdOperation& operation : transaction.then) {
    const auto* const put = std::get_if<EtcdPut>(&operation);
    if (put != nullptr && put->lease != 0 && !leases_.contains(put->lease))
      return {kEtcdNotFound, {{"code", 5}, {"message", "etcdserver: requested lease not found"}}};
  }
  return {kEtcdOk, gateway_response(keys_.execute(transaction))};
}

void SimulatedEtcd::expire_leases() {
  const auto has_expired = [](const auto& each) {
    return virtual_now() - each.second.renewed_at > each.second.duration;
  };
  if (!has_leader_ || std::erase_if(leases_, has_expired) == 0) return;
  EtcdTransaction deletions;
  for (const auto& [key, entry] : keys_.entries)
    if (entry.lease != 0 && !leases_.contains(entry.lease)) deletions.then.emplace_back(EtcdDelete{{key}});
  keys_.execute(deletions);
}

}  // namespace braid::broker
