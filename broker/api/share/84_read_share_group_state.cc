// ReadShareGroupState, key 84, version 0: a partition's leader loads its state.
//
// - It stores the leader epoch, which fences earlier leaders: FENCED_LEADER_EPOCH.
// - INVALID_REQUEST for a partition that was not initialized.
#include "broker/api/handlers.h"

#include "broker/api/share/state_request.h"
#include "protocol/messages/84_read_share_group_state.h"

namespace braid::broker {

protocol::Result<Answer> answer_read_share_group_state(RequestContext& context) {
  using Message = protocol::ReadShareGroupStateRequest;
  using Response = protocol::ReadShareGroupStateResponse;
  return answer_later<Message>(context, serve_state_request<StateOperation::kRead, Message, Response>);
}

}  // namespace braid::broker
