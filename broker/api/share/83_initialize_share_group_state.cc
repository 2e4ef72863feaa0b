// InitializeShareGroupState, key 83, version 0: a group coordinator creates or resets the state of partitions.
//
// - Start offset -1 leaves the start to the leader, and does not change a partition that already has one.
// - FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION.
#include "broker/api/handlers.h"

#include "broker/api/share/state_request.h"
#include "protocol/messages/83_initialize_share_group_state.h"

namespace braid::broker {

protocol::Result<Answer> answer_initialize_share_group_state(RequestContext& context) {
  using Message = protocol::InitializeShareGroupStateRequest;
  using Response = protocol::InitializeShareGroupStateResponse;
  return answer_later<Message>(context, serve_state_request<StateOperation::kInitialize, Message, Response>);
}

}  // namespace braid::broker
