// EndTxn, key 26, versions 0-5: commits or aborts a transaction.
//
// - The response follows once the decision is durable. Its markers may still be on their way.
// - A retry gets the same response. The opposite decision, or one without a transaction, is INVALID_TXN_STATE.
//   A commit after an abort that raised the epoch, as a timeout does, is PRODUCER_FENCED.
// - 2 PRODUCER_FENCED. 5 is transaction protocol 2: it bumps the epoch, returns the producer's next id and epoch, and
//   allows an abort without a transaction.
#include "broker/api/handlers.h"

#include <memory>

#include "broker/api/later.h"
#include "broker/api/transactions/transaction_request.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "protocol/messages/26_end_txn.h"

namespace braid::broker {
namespace {

using protocol::EndTxnRequest;
using protocol::EndTxnResponse;
using protocol::ErrorCode;

boost::asio::awaitable<void> end_transaction(Node& node, std::unique_ptr<KeptRequest<EndTxnRequest>> request) {
  constexpr std::int16_t kFencedFrom = 2;
  constexpr std::int16_t kEpochBumpFrom = 5;
  const EndTxnRequest& message = request->message;
  const ProducerIdentity producer{message.producer_id, message.producer_epoch};
  const auto version = request->head.version >= kEpochBumpFrom ? TransactionVersion::kV2 : TransactionVersion::kV1;
  TransactionCoordinator::Outcome outcome{ErrorCode::kTransactionalIdAuthorizationFailed};
  if (request->client.permissions.authorize(AclOperation::kWrite, transactional_id_resource(message.transactional_id)))
    outcome = co_await node.transactions.end(message.transactional_id, producer, version, message.committed);
  request->reply(EndTxnResponse{.error_code = fencing_error(outcome.error, request->head.version, kFencedFrom),
                                .producer_id = outcome.producer.id,
                                .producer_epoch = outcome.producer.epoch});
}

}  // namespace

protocol::Result<Answer> answer_end_txn(RequestContext& context) {
  return answer_later<EndTxnRequest>(context, end_transaction);
}

}  // namespace braid::broker
