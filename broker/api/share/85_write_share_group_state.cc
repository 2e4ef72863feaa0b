// WriteShareGroupState, key 85, versions 0-1: a partition's leader stores what changed.
//
// - FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH. INVALID_REQUEST if the partition was not initialized, or the batches are
//   not ascending and disjoint.
// - 1 adds the number of complete offsets, from which the lag is computed.
#include "broker/api/handlers.h"

#include "broker/api/share/state_request.h"
#include "protocol/messages/85_write_share_group_state.h"

namespace braid::broker {

protocol::Result<Answer> answer_write_share_group_state(RequestContext& context) {
  using Message = protocol::WriteShareGroupStateRequest;
  using Response = protocol::WriteShareGroupStateResponse;
  return answer_later<Message>(context, serve_state_request<StateOperation::kWrite, Message, Response>);
}

}  // namespace braid::broker
