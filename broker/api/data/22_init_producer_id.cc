// InitProducerId, key 22, versions 0-5: an id for an idempotent producer.
//
// - Without a transactional id: always a fresh id with epoch 0, never given out before, also across a crash. What the
//   client says it had (from 3 on) does not matter then; only one of id and epoch is INVALID_REQUEST.
// - An empty transactional id: INVALID_REQUEST. There are no transactions yet: any other is
//   TRANSACTIONAL_ID_AUTHORIZATION_FAILED, which stops the client at once instead of letting it try for ever.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>

#include "broker/api/error_map.h"
#include "broker/api/later.h"
#include "broker/api/unsupported.h"
#include "protocol/messages/22_init_producer_id.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::InitProducerIdRequest;
using protocol::InitProducerIdResponse;

/// An idempotent producer needs IdempotentWrite on the cluster, or Write on any topic.
ErrorCode authorize_producer(const Permissions& permissions, const InitProducerIdRequest& request) {
  if (request.transactional_id) {
    const bool allowed =
        permissions.authorize(AclOperation::kWrite, transactional_id_resource(*request.transactional_id));
    return allowed ? ErrorCode::kNone : ErrorCode::kTransactionalIdAuthorizationFailed;
  }
  const bool allowed = permissions.allows_any(AclOperation::kWrite, ResourceType::kTopic) ||
                       permissions.authorize(AclOperation::kIdempotentWrite, kClusterResource);
  return allowed ? ErrorCode::kNone : ErrorCode::kClusterAuthorizationFailed;
}

/// kNone: it gets an id.
ErrorCode objection_to(const InitProducerIdRequest& request) {
  if (request.transactional_id)
    return request.transactional_id->empty() ? ErrorCode::kInvalidRequest
                                             : ErrorCode::kTransactionalIdAuthorizationFailed;
  const bool has_id = request.producer_id.value != -1;
  const bool has_epoch = request.producer_epoch != -1;
  return has_id == has_epoch ? ErrorCode::kNone : ErrorCode::kInvalidRequest;
}

boost::asio::awaitable<void> give_id(Node& node, std::unique_ptr<KeptRequest<InitProducerIdRequest>> request) {
  InitProducerIdResponse response;
  response.error_code = authorize_producer(request->client.permissions, request->message);
  if (response.error_code == ErrorCode::kNone) response.error_code = objection_to(request->message);
  if (response.error_code == ErrorCode::kTransactionalIdAuthorizationFailed) warn_unsupported("transactions", *request);
  if (response.error_code != ErrorCode::kNone) {
    response.producer_epoch = -1;
    co_return request->reply(response);
  }
  const auto id = co_await node.producer_ids.next();
  if (id.has_value()) {
    response.producer_id = *id;
  } else {
    response.error_code = ErrorCode::kCoordinatorNotAvailable;  // clients try again after it
    response.producer_epoch = -1;
  }
  request->reply(response);
}

}  // namespace

protocol::Result<Answer> answer_init_producer_id(RequestContext& context) {
  return answer_later<InitProducerIdRequest>(context, give_id);
}

}  // namespace braid::broker
