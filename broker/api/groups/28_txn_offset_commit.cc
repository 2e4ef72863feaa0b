// TxnOffsetCommit, key 28, versions 0-6: offsets that take effect when the producer's transaction commits.
//
// - The offsets are pending until the transaction's marker reaches the group's partition of __consumer_offsets.
// - Up to version 4 the producer must have sent AddOffsetsToTxn, which is verified with its coordinator. From 5 on this
//   request adds the partition to the transaction (KIP-890).
// - Topics, partitions and metadata are checked as in OffsetCommit. From 3 on a request that names a member is fenced
//   like that member's own commit, except that it is accepted during a rebalance (KIP-447).
// - 4 adds TRANSACTION_ABORTABLE. 6 names topics by id, and adds GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH, which are
//   ILLEGAL_GENERATION before.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>

#include "broker/api/error_map.h"
#include "broker/api/groups/commit_results.h"
#include "broker/api/later.h"
#include "broker/coordinator/transactions/transaction_coordinator.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/transaction_guard.h"
#include "protocol/messages/28_txn_offset_commit.h"

namespace braid::broker {
namespace {
namespace txn_offset_commit_api {

using protocol::ErrorCode;
using Request = KeptRequest<protocol::TxnOffsetCommitRequest>;
using Results = CommitResults<protocol::TxnOffsetCommitRequest, protocol::TxnOffsetCommitResponse>;

constexpr std::int16_t kRetriesLoadFrom = 2;
constexpr std::int16_t kAbortableFrom = 4;
constexpr std::int16_t kAddsPartitionFrom = 5;
constexpr std::int16_t kTopicIdsFrom = 6;

ErrorCode authorize(const Request& request) {
  const Permissions& permissions = request.client.permissions;
  if (!permissions.authorize(AclOperation::kWrite, transactional_id_resource(request.message.transactional_id)))
    return ErrorCode::kTransactionalIdAuthorizationFailed;
  if (!permissions.authorize(AclOperation::kRead, group_resource(request.message.group_id)))
    return ErrorCode::kGroupAuthorizationFailed;
  return ErrorCode::kNone;
}

ErrorCode known_in(std::int16_t version, ErrorCode error) {
  if (error == ErrorCode::kCoordinatorLoadInProgress && version < kRetriesLoadFrom)
    return ErrorCode::kCoordinatorNotAvailable;
  if (error == ErrorCode::kTransactionAbortable && version < kAbortableFrom) return ErrorCode::kInvalidTxnState;
  return error;
}

/// On success the partition is part of the transaction, and the caller must append before it suspends.
boost::asio::awaitable<ErrorCode> enlist(Node& node, const Request& request, GroupLog& log,
                                         protocol::Instant deadline) {
  const auto& message = request.message;
  const auto version = request.head.version >= kAddsPartitionFrom ? TransactionVersion::kV2 : TransactionVersion::kV1;
  const ProducerIdentity producer{message.producer_id, message.producer_epoch};
  const TransactionGuard guard(log.partition(), message.producer_id, version, node.transactions.markers().skipped());
  ErrorCode error = co_await node.transactions.enlist(message.transactional_id, producer, version, log.partition());
  if (error == ErrorCode::kNone) error = co_await log.available_by(deadline);
  if (error != ErrorCode::kNone) co_return error;
  const protocol::Result<void> checked = guard.check(log.partition(), message.producer_epoch);
  if (checked.error() == make_error_code(PartitionErrc::not_leader)) co_return ErrorCode::kNotCoordinator;
  co_return checked.has_value() ? ErrorCode::kNone : to_kafka(checked.error());
}

/// Returns an error that applies to all offsets. Without one, it has set their results.
boost::asio::awaitable<ErrorCode> write(Node& node, const Request& request, const CommitQuestion& commit,
                                        Results& results) {
  if (commit.group_id.empty()) co_return ErrorCode::kInvalidGroupId;
  if (request.message.producer_id.value < 0) co_return ErrorCode::kInvalidProducerIdMapping;
  const protocol::Instant deadline = node.groups.deadline();
  const GroupCoordinator::Access access = co_await node.groups.access(commit.group_id, deadline);
  if (access.log == nullptr) co_return access.error;
  const ErrorCode error = co_await enlist(node, request, *access.log, deadline);
  if (error != ErrorCode::kNone) co_return error;

  const auto image = node.metadata.image();
  const auto was_deleted = [&](const OffsetToCommit& offset) { return image->find(offset.topic_id) == nullptr; };
  if (std::ranges::any_of(commit.offsets, was_deleted)) co_return ErrorCode::kUnknownTopicOrPartition;
  GroupOutcome outcome;
  results.set(access.log->machine().commit(commit, node.groups.time(), outcome));
  const protocol::BatchProperties batch{.producer_id = request.message.producer_id.value,
                                        .producer_epoch = request.message.producer_epoch,
                                        .base_sequence = 0,
                                        .transactional = true};
  if (!access.log->try_append(outcome.records, batch)) co_return ErrorCode::kCoordinatorNotAvailable;
  co_return co_await access.log->committed_by(deadline);
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  const auto& message = request->message;
  const std::int16_t version = request->head.version;
  ErrorCode error = authorize(*request);
  if (error != ErrorCode::kNone) co_return request->reply(Results::failed(message, error, request->arena));

  const auto image = node.metadata.image();
  Results results(message, request->arena);
  CommitQuestion commit;
  commit.group_id = message.group_id;
  commit.claim = {message.member_id, message.group_instance_id, message.generation_id_or_member_epoch};
  commit.knows_member_epochs = version >= kTopicIdsFrom;
  commit.offsets = results.select(version >= kTopicIdsFrom, *image, request->client.permissions);
  commit.transactional = true;
  if (request->arena.exhausted()) co_return request->refuse_as_too_large();
  if (!commit.offsets.empty()) error = co_await write(node, *request, commit, results);
  if (error != ErrorCode::kNone) results.set_all(known_in(version, error));
  request->reply(results.finish());
}

}  // namespace txn_offset_commit_api
}  // namespace

protocol::Result<Answer> answer_txn_offset_commit(RequestContext& context) {
  return answer_later<protocol::TxnOffsetCommitRequest>(context, txn_offset_commit_api::serve);
}

}  // namespace braid::broker
