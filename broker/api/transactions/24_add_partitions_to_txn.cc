// AddPartitionsToTxn, key 24, versions 0-5: partitions join a transaction, which begins with the first.
//
// - All partitions of a transaction are added, or none: beside one that is unknown or unauthorized, the others get
//   OPERATION_NOT_ATTEMPTED.
// - While the previous transaction completes, the request waits briefly and then gets CONCURRENT_TRANSACTIONS.
// - 2 PRODUCER_FENCED. From 4 on it comes from brokers and needs ClusterAction: several transactions, and verify_only,
//   which gives TRANSACTION_ABORTABLE for a partition that was not added. Results keep the order of the request.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>

#include "broker/api/later.h"
#include "broker/api/transactions/transaction_request.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/runtime/together.h"
#include "protocol/messages/24_add_partitions_to_txn.h"

namespace braid::broker {
namespace {

using protocol::AddPartitionsToTxnRequest;
using protocol::AddPartitionsToTxnResponse;
using protocol::ErrorCode;

using AddedTopic = AddPartitionsToTxnResponse::AddPartitionsToTxnTopicResult;
using AddedPartition = AddPartitionsToTxnResponse::AddPartitionsToTxnPartitionResult;

/// Targets may already have an error.
boost::asio::awaitable<void> add_all_or_none(Node& node, Enlistment enlistment) {
  const auto image = node.metadata.image();
  const auto is_good = [](const TransactionTarget& target) { return target.error == ErrorCode::kNone; };
  for (TransactionTarget& target : enlistment.targets) {
    const TopicImage* const topic = image->find(target.topic);
    if (is_good(target) && (topic == nullptr || target.index < 0 || target.index >= topic->partition_count))
      target.error = ErrorCode::kUnknownTopicOrPartition;
  }
  if (std::ranges::all_of(enlistment.targets, is_good)) {
    co_await node.transactions.add(enlistment);
    co_return;
  }
  for (TransactionTarget& target : enlistment.targets)
    if (is_good(target)) target.error = ErrorCode::kOperationNotAttempted;
}

boost::asio::awaitable<void> add_for_producer(Node& node, KeptRequest<AddPartitionsToTxnRequest>& request) {
  constexpr std::int16_t kFencedFrom = 2;
  const AddPartitionsToTxnRequest& message = request.message;
  const Permissions& permissions = request.client.permissions;
  const Enlistment enlistment{.transactional_id = message.v3_and_below_transactional_id,
                              .producer = {message.v3_and_below_producer_id, message.v3_and_below_producer_epoch},
                              .targets = flatten_topics(request.arena, message.v3_and_below_topics)};
  if (request.arena.exhausted()) co_return request.refuse_as_too_large();
  if (permissions.authorize(AclOperation::kWrite, transactional_id_resource(enlistment.transactional_id))) {
    for (TransactionTarget& target : enlistment.targets)
      if (is_internal_topic(target.topic) || !permissions.authorize(AclOperation::kWrite, topic_resource(target.topic)))
        target.error = ErrorCode::kTopicAuthorizationFailed;
    co_await add_all_or_none(node, enlistment);
  } else {
    set_errors(enlistment.targets, ErrorCode::kTransactionalIdAuthorizationFailed);
  }
  for (TransactionTarget& target : enlistment.targets)
    target.error = fencing_error(target.error, request.head.version, kFencedFrom);
  request.reply(
      AddPartitionsToTxnResponse{.results_by_topic_v3_and_below =
                                     results_by_topic<AddedTopic, AddedPartition>(request.arena, enlistment.targets)});
}

boost::asio::awaitable<void> add_for_broker(Node& node, KeptRequest<AddPartitionsToTxnRequest>& request) {
  if (!request.client.permissions.authorize(AclOperation::kClusterAction, kClusterResource))
    co_return request.reply(AddPartitionsToTxnResponse{.error_code = ErrorCode::kClusterAuthorizationFailed});
  protocol::Arena& arena = request.arena;
  const auto enlistments = mapped(arena, request.message.transactions, [&](const auto& each) {
    return Enlistment{each.transactional_id,
                      {each.producer_id, each.producer_epoch},
                      TransactionVersion::kV2,
                      each.verify_only,
                      flatten_topics(arena, each.topics)};
  });
  if (arena.exhausted()) co_return request.refuse_as_too_large();
  const auto add = [&](std::size_t i) { return add_all_or_none(node, enlistments[i]); };
  co_await together(node.lane.loop(), enlistments.size(), add);
  AddPartitionsToTxnResponse response;
  response.results_by_transaction = mapped(arena, enlistments, [&](const Enlistment& each) {
    return AddPartitionsToTxnResponse::AddPartitionsToTxnResult{
        each.transactional_id, results_by_topic<AddedTopic, AddedPartition>(arena, each.targets)};
  });
  request.reply(response);
}

boost::asio::awaitable<void> add_partitions(Node& node,
                                            std::unique_ptr<KeptRequest<AddPartitionsToTxnRequest>> request) {
  constexpr std::int16_t kForBrokersFrom = 4;
  const auto serve = request->head.version < kForBrokersFrom ? add_for_producer : add_for_broker;
  co_await serve(node, *request);
}

}  // namespace

protocol::Result<Answer> answer_add_partitions_to_txn(RequestContext& context) {
  return answer_later<AddPartitionsToTxnRequest>(context, add_partitions);
}

}  // namespace braid::broker
