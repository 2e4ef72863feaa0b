// WriteTxnMarkers, key 27, versions 1-2: a coordinator ends transactions in partitions that this broker leads, or an
// operator aborts one.
//
// - It needs Alter or ClusterAction on the cluster. Results keep the order of the request.
// - An older producer epoch is INVALID_PRODUCER_EPOCH, an older coordinator epoch TRANSACTION_COORDINATOR_FENCED.
// - 2 the transaction version: in version 2 a marker cannot end a transaction of its own epoch (KIP-1228).
#include "broker/api/handlers.h"

#include <memory>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/transactions/transaction_request.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "protocol/messages/27_write_txn_markers.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::WriteTxnMarkersRequest;
using protocol::WriteTxnMarkersResponse;

MarkerWrite marker_write(const WriteTxnMarkersRequest::WritableTxnMarker& marker, protocol::Arena& arena) {
  const auto type = marker.transaction_result ? protocol::ControlType::kCommit : protocol::ControlType::kAbort;
  return {.marker = {type, marker.producer_id.value, marker.producer_epoch, marker.coordinator_epoch},
          .version = marker.transaction_version >= 2 ? TransactionVersion::kV2 : TransactionVersion::kV1,
          .targets = flatten_topics(arena, marker.topics)};
}

boost::asio::awaitable<void> write_markers(Node& node, std::unique_ptr<KeptRequest<WriteTxnMarkersRequest>> request) {
  using Topic = WriteTxnMarkersResponse::WritableTxnMarkerTopicResult;
  using PartitionResult = WriteTxnMarkersResponse::WritableTxnMarkerPartitionResult;
  protocol::Arena& arena = request->arena;
  const auto writes =
      mapped(arena, request->message.markers, [&](const auto& each) { return marker_write(each, arena); });
  if (arena.exhausted()) co_return request->refuse_as_too_large();
  const Permissions& permissions = request->client.permissions;
  const bool allowed = permissions.allows(AclOperation::kAlter, kClusterResource) ||
                       permissions.authorize(AclOperation::kClusterAction, kClusterResource);
  std::vector<MarkerWrite> valid;
  for (const MarkerWrite& each : writes) {
    if (!allowed) {
      set_errors(each.targets, ErrorCode::kClusterAuthorizationFailed);
    } else if (each.marker.producer_id < 0 || each.marker.producer_epoch < 0) {
      set_errors(each.targets, ErrorCode::kInvalidRequest);
    } else {
      valid.push_back(each);
    }
  }
  co_await node.transactions.markers().write(valid, node.transactions.deadline());
  WriteTxnMarkersResponse response;
  response.markers = mapped(arena, writes, [&](const MarkerWrite& each) {
    return WriteTxnMarkersResponse::WritableTxnMarkerResult{
        protocol::ProducerId{each.marker.producer_id}, results_by_topic<Topic, PartitionResult>(arena, each.targets)};
  });
  request->reply(response);
}

}  // namespace

protocol::Result<Answer> answer_write_txn_markers(RequestContext& context) {
  return answer_later<WriteTxnMarkersRequest>(context, write_markers);
}

}  // namespace braid::broker
