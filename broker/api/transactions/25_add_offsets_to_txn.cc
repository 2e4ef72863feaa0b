// AddOffsetsToTxn, key 25, versions 0-4: adds a group's partition of __consumer_offsets to a transaction.
//
// - Errors are those of AddPartitionsToTxn. __consumer_offsets is created if it does not exist.
// - 2 PRODUCER_FENCED.
#include "broker/api/handlers.h"

#include <memory>

#include "broker/api/later.h"
#include "broker/api/transactions/transaction_request.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "protocol/messages/25_add_offsets_to_txn.h"

namespace braid::broker {
namespace {

using protocol::AddOffsetsToTxnRequest;
using protocol::AddOffsetsToTxnResponse;
using protocol::ErrorCode;

boost::asio::awaitable<ErrorCode> add_group(Node& node, const KeptRequest<AddOffsetsToTxnRequest>& request) {
  const AddOffsetsToTxnRequest& message = request.message;
  const Permissions& permissions = request.client.permissions;
  if (!permissions.authorize(AclOperation::kWrite, transactional_id_resource(message.transactional_id)))
    co_return ErrorCode::kTransactionalIdAuthorizationFailed;
  if (!permissions.authorize(AclOperation::kRead, group_resource(message.group_id)))
    co_return ErrorCode::kGroupAuthorizationFailed;
  const ErrorCode prepared = co_await node.groups.runtime().prepare();
  const auto image = node.metadata.image();
  const TopicImage* const topic = image->find(kOffsetsTopic);
  if (prepared != ErrorCode::kNone || topic == nullptr) co_return ErrorCode::kCoordinatorNotAvailable;

  TransactionTarget target{kOffsetsTopic, coordinator_partition(message.group_id, topic->partition_count)};
  const Enlistment enlistment{.transactional_id = message.transactional_id,
                              .producer = {message.producer_id, message.producer_epoch},
                              .targets = {&target, 1}};
  co_await node.transactions.add(enlistment);
  co_return target.error;
}

boost::asio::awaitable<void> add_offsets(Node& node, std::unique_ptr<KeptRequest<AddOffsetsToTxnRequest>> request) {
  constexpr std::int16_t kFencedFrom = 2;
  const ErrorCode error = co_await add_group(node, *request);
  request->reply(AddOffsetsToTxnResponse{.error_code = fencing_error(error, request->head.version, kFencedFrom)});
}

}  // namespace

protocol::Result<Answer> answer_add_offsets_to_txn(RequestContext& context) {
  return answer_later<AddOffsetsToTxnRequest>(context, add_offsets);
}

}  // namespace braid::broker
