// DescribeTransactions, key 65, version 0: the state of transactional ids that this broker coordinates.
//
// - An unknown id is TRANSACTIONAL_ID_NOT_FOUND, an empty one INVALID_REQUEST.
// - Topics that the client may not describe are left out.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/piecewise_response.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "protocol/messages/65_describe_transactions.h"

namespace braid::broker {
namespace {

using protocol::DescribeTransactionsRequest;
using protocol::DescribeTransactionsResponse;
using protocol::ErrorCode;

using DescribedTransaction = DescribeTransactionsResponse::TransactionState;

DescribedTransaction describe_transaction(const TransactionMetadata& metadata,
                                          KeptRequest<DescribeTransactionsRequest>& request) {
  std::vector<TransactionTarget> visible;
  for (const TransactionPartition& each : metadata.partitions) {
    if (!visible.empty() && visible.back().topic == each.topic) {
      visible.push_back({visible.back().topic, each.index});
    } else if (request.client.permissions.allows(AclOperation::kDescribe, topic_resource(each.topic))) {
      visible.push_back({request.arena.copy(each.topic), each.index});
    }
  }
  return {.transaction_state = metadata.state_name(),
          .transaction_timeout_ms = metadata.timeout_ms,
          .transaction_start_time_ms = metadata.started_at_ms,
          .producer_id = metadata.producer.id,
          .producer_epoch = metadata.producer.epoch,
          .topics = group_by_topic<DescribeTransactionsResponse::TopicData>(request.arena, visible)};
}

boost::asio::awaitable<DescribedTransaction> look_up_transaction(Node& node,
                                                                 KeptRequest<DescribeTransactionsRequest>& request,
                                                                 std::string_view id, protocol::Instant deadline) {
  if (!request.client.permissions.authorize(AclOperation::kDescribe, transactional_id_resource(id)))
    co_return DescribedTransaction{ErrorCode::kTransactionalIdAuthorizationFailed};
  if (id.empty()) co_return DescribedTransaction{ErrorCode::kInvalidRequest};
  const auto access = co_await node.transactions.runtime().access(id, deadline);
  if (access.log == nullptr) co_return DescribedTransaction{access.error};
  DescribedTransaction described{ErrorCode::kTransactionalIdNotFound};
  if (const TransactionMetadata* const metadata = access.log->find(id))
    described = describe_transaction(*metadata, request);
  const ErrorCode error = co_await access.log->committed_by(deadline);
  co_return error == ErrorCode::kNone ? described : DescribedTransaction{error};
}

boost::asio::awaitable<void> describe_transactions(Node& node,
                                                   std::unique_ptr<KeptRequest<DescribeTransactionsRequest>> request) {
  // The arena is reused for each transaction, and the list of ids is in it.
  const std::vector<std::string_view> ids(request->message.transactional_ids.begin(),
                                          request->message.transactional_ids.end());
  request->message.transactional_ids = ids;
  PiecewiseResponse response(node, request->head, DescribeTransactionsResponse(), ids.size());
  const protocol::Instant deadline = node.transactions.deadline();
  for (const std::string_view id : ids) {
    DescribedTransaction state = co_await look_up_transaction(node, *request, id, deadline);
    if (request->arena.exhausted()) co_return request->refuse_as_too_large();
    state.transactional_id = id;
    auto adding = response.add(DescribeTransactionsResponse{.transaction_states = {&state, 1}});
    request->arena.reset();
    const bool fits = co_await std::move(adding);
    if (!fits) co_return request->refuse_as_too_large();
  }
  request->promise.complete(std::move(response).finish());
}

}  // namespace

protocol::Result<Answer> answer_describe_transactions(RequestContext& context) {
  return answer_later<DescribeTransactionsRequest>(context, describe_transactions);
}

}  // namespace braid::broker
