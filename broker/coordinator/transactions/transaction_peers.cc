#include "broker/coordinator/transactions/transaction_peers.h"

#include <algorithm>
#include <string>
#include <vector>

#include "broker/config/endpoint.h"
#include "broker/coordinator/transactions/limits.h"
#include "broker/logging/log.h"
#include "broker/peer/peers.h"
#include "protocol/messages/24_add_partitions_to_txn.h"
#include "protocol/messages/27_write_txn_markers.h"

namespace braid::broker {
namespace {

using protocol::AddPartitionsToTxnRequest;
using protocol::ErrorCode;
using protocol::WriteTxnMarkersRequest;

constexpr std::int16_t kWriteTxnMarkersVersion = 2;
constexpr std::int16_t kAddPartitionsToTxnVersion = 5;

/// Braid responds in the order of the request.
template <class Topic>
void copy_errors(std::span<const Topic> topics, std::span<TransactionTarget> targets) {
  auto target = targets.begin();
  for (const auto& [name, partitions] : topics) {
    for (const auto& [index, error] : partitions) {
      if (target == targets.end() || target->topic != name || target->index != index) return;
      (target++)->error = error;
    }
  }
}

}  // namespace

TransactionPeers::TransactionPeers(LaneServices& lane, Peers& peers)
    : lane_(lane),
      peers_(peers),
      markers_(lane.loop(),
               [this](const HostPort& address, std::span<const MarkerWrite> jobs) { return send(address, jobs); }),
      enlistments_(lane.loop(),
                   [this](const HostPort& address, std::span<const Enlistment> jobs) { return send(address, jobs); }) {}

boost::asio::awaitable<void> TransactionPeers::send(HostPort address, std::span<const MarkerWrite> jobs) {
  protocol::Arena arena(SIZE_MAX);
  std::vector<WriteTxnMarkersRequest::WritableTxnMarker> markers;
  for (const MarkerWrite& job : jobs) {
    set_errors(job.targets, ErrorCode::kNetworkException);
    markers.push_back({protocol::ProducerId{job.marker.producer_id}, job.marker.producer_epoch,
                       job.marker.type == protocol::ControlType::kCommit,
                       group_by_topic<WriteTxnMarkersRequest::WritableTxnMarkerTopic>(arena, job.targets),
                       job.marker.coordinator_epoch,
                       static_cast<std::int8_t>(job.version == TransactionVersion::kV2 ? 2 : 1)});
  }
  const WriteTxnMarkersRequest request{markers};
  const auto response = co_await peers_.call<protocol::WriteTxnMarkersResponse>(
      address, protocol::ApiKey::kWriteTxnMarkers, kWriteTxnMarkersVersion, request, kTransactionPeerTimeout);
  if (response.has_error()) co_return report(address, "WriteTxnMarkers", response.error().message());
  const auto results = (*response)->message.markers;
  for (std::size_t i = 0; i < std::min(jobs.size(), results.size()); ++i)
    copy_errors(results[i].topics, jobs[i].targets);
}

boost::asio::awaitable<void> TransactionPeers::send(HostPort address, std::span<const Enlistment> jobs) {
  protocol::Arena arena(SIZE_MAX);
  std::vector<AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction> transactions;
  for (const Enlistment& job : jobs) {
    set_errors(job.targets, ErrorCode::kNetworkException);
    transactions.push_back({job.transactional_id, job.producer.id, job.producer.epoch, job.verify_only,
                            group_by_topic<AddPartitionsToTxnRequest::AddPartitionsToTxnTopic>(arena, job.targets)});
  }
  const AddPartitionsToTxnRequest request{.transactions = transactions};
  const auto response = co_await peers_.call<protocol::AddPartitionsToTxnResponse>(
      address, protocol::ApiKey::kAddPartitionsToTxn, kAddPartitionsToTxnVersion, request, kTransactionPeerTimeout);
  if (response.has_error()) co_return report(address, "AddPartitionsToTxn", response.error().message());
  const auto& message = (*response)->message;
  if (message.error_code != ErrorCode::kNone)
    co_return report(address, "AddPartitionsToTxn", protocol::name(message.error_code));
  const auto results = message.results_by_transaction;
  for (std::size_t i = 0; i < std::min(jobs.size(), results.size()); ++i)
    copy_errors(results[i].topic_results, jobs[i].targets);
}

void TransactionPeers::report(const HostPort& address, std::string_view api, std::string_view cause) {
  const auto suppressed = error_rate_.admit(lane_.clock().now());
  if (!suppressed) return;
  log(LogLevel::kWarning, "transactions", std::string(api) + " to another broker failed: " + std::string(cause),
      {{"broker", host_and_port(address.host, address.port)}, {"suppressed", std::to_string(*suppressed)}});
}

}  // namespace braid::broker
