// The second phase of a commit or abort: from a prepared transaction, through its markers, to the complete state.
#include <algorithm>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/coordinator/transactions/limits.h"
#include "broker/coordinator/transactions/transaction_log.h"
#include "broker/coordinator/transactions/transaction_rules.h"
#include "broker/coordinator/transactions/transaction_stores.h"
#include "broker/logging/log.h"
#include "broker/peer/leader_route.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/together.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;

std::vector<TransactionTarget> targets_of(const TransactionMetadata& metadata) {
  std::vector<TransactionTarget> targets;
  targets.reserve(metadata.partitions.size());
  for (const TransactionPartition& each : metadata.partitions) targets.push_back({each.topic, each.index});
  return targets;
}

/// The markers for one broker.
struct MarkerRoute {
  std::optional<HostPort> leader;  // none: this broker, which also refuses partitions that have no leader
  std::vector<TransactionTarget> targets = {};
};

asio::awaitable<void> send_markers(TransactionContext& shared, MarkerRoute& route, MarkerWrite markers,
                                   protocol::Instant deadline) {
  markers.targets = route.targets;
  if (route.leader) {
    co_await shared.peers.write(*route.leader, markers);
  } else {
    const std::span<const MarkerWrite> writes(&markers, 1);
    co_await shared.markers.write(writes, deadline);
  }
}

}  // namespace

MarkerWrite TransactionLog::markers_of(const TransactionMetadata& prepared) const {
  const auto type = prepared.commits() ? protocol::ControlType::kCommit : protocol::ControlType::kAbort;
  return {.marker = {type, prepared.producer.id.value, prepared.producer.epoch, epoch()},
          .version = prepared.version,
          .from_sole_coordinator = !shared_.metadata.clustered()};
}

void TransactionLog::complete(std::string_view id, TransactionMetadata prepared) {
  if (shared_.appends_are_ordered() && is_available() && !shared_.stores.spans_stores(partition(), prepared)) {
    // The prepare record, the markers and the complete record share one fsync.
    std::vector<TransactionTarget> targets = targets_of(prepared);
    MarkerWrite markers = markers_of(prepared);
    markers.targets = targets;
    if (shared_.markers.try_append(markers)) return finish(id, std::move(prepared));
  }
  auto self = std::static_pointer_cast<TransactionLog>(shared_from_this());
  spawn(lane().loop(), complete_later(std::move(self), std::string(id), std::move(prepared)));
}

asio::awaitable<void> TransactionLog::complete_later(std::shared_ptr<TransactionLog> self, std::string id,
                                                     TransactionMetadata prepared) {
  std::vector<TransactionTarget> pending = targets_of(prepared);
  MarkerWrite markers = self->markers_of(prepared);
  ErrorCode undecided = ErrorCode::kCoordinatorNotAvailable;
  Backoff backoff(kMarkerBackoffMin, kMarkerBackoffMax);
  while (!self->has_resigned() && !self->lane().failed()) {
    const protocol::Instant deadline = self->lane().clock().now() + kTransactionCommitTimeout;
    if (undecided != ErrorCode::kNone)
      undecided = co_await self->durable_by(deadline, self->shared_.stores.has_several());
    if (undecided == ErrorCode::kNone) {
      markers.targets = pending;
      pending = co_await self->deliver(markers);
      if (pending.empty() && self->is_available()) {
        self->finish(id, std::move(prepared));
        co_return;
      }
      self->shared_.counters.marker_retries += pending.size();
      if (!pending.empty() && backoff.pause() == kMarkerBackoffMax) self->report_retry(id, pending.front());
    }
    co_await delay(backoff.next());
  }
}

asio::awaitable<std::vector<TransactionTarget>> TransactionLog::deliver(MarkerWrite markers) {
  std::vector<MarkerRoute> routes;
  const auto image = shared_.metadata.image();
  for (const TransactionTarget& target : markers.targets) {
    const TopicImage* const topic = image->find(target.topic);
    if (topic == nullptr || topic->settings->view || target.index >= topic->partition_count)
      continue;  // it has no records
    const std::optional<HostPort> leader =
        route_to_leader(*image, *topic, target.index, shared_.inter_broker_listener).remote;
    auto route = std::ranges::find(routes, leader, &MarkerRoute::leader);
    if (route == routes.end()) route = routes.insert(route, MarkerRoute{leader});
    route->targets.push_back(target);
  }
  const protocol::Instant deadline = lane().clock().now() + kTransactionCommitTimeout;
  const auto send = [&](std::size_t i) { return send_markers(shared_, routes[i], markers, deadline); };
  co_await together(lane().loop(), routes.size(), send);

  // A partition that knows a later epoch of the producer has already seen the end of this transaction.
  std::vector<TransactionTarget> failed;
  for (const MarkerRoute& route : routes)
    for (const TransactionTarget& target : route.targets)
      if (target.error != ErrorCode::kNone && target.error != ErrorCode::kInvalidProducerEpoch)
        failed.push_back(target);
  co_return failed;
}

void TransactionLog::report_retry(std::string_view id, const TransactionTarget& target) {
  const auto suppressed = shared_.log_rate.admit(lane().clock().now());
  if (!suppressed) return;
  log(LogLevel::kWarning, "transactions", "cannot write a transaction marker yet; retrying",
      {{"transactional_id", excerpt(id)},
       {"topic", std::string(target.topic)},
       {"partition", std::to_string(target.index)},
       {"error", std::string(protocol::name(target.error))},
       {"suppressed", std::to_string(*suppressed)}});
}

// Nobody waits for this record: if it is lost, the next coordinator repeats the markers.
void TransactionLog::finish(std::string_view id, TransactionMetadata prepared) {
  ++(prepared.commits() ? shared_.counters.committed : shared_.counters.aborted);
  // Waiters resume after this job. Waking them before the writer lets the next transaction share this record's fsync.
  const auto [first, end] = completion_waiters_.equal_range(id);
  for (auto waiter = first; waiter != end; ++waiter) waiter->second->cancel();
  write(id, complete_transaction(std::move(prepared), lane().ages().stamp().milliseconds));
}

asio::awaitable<void> TransactionLog::completion(std::string_view id, std::chrono::milliseconds timeout) {
  Timer timer(lane().loop(), timeout);
  const auto waiter = completion_waiters_.emplace(id, &timer);
  co_await timer.wait();
  completion_waiters_.erase(waiter);
}

}  // namespace braid::broker
