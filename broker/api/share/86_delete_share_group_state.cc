// DeleteShareGroupState, key 86, version 0: a group coordinator deletes the state of partitions.
//
// - A partition without state is no error.
#include "broker/api/handlers.h"

#include "broker/api/share/state_request.h"
#include "protocol/messages/86_delete_share_group_state.h"

namespace braid::broker {

protocol::Result<Answer> answer_delete_share_group_state(RequestContext& context) {
  using Message = protocol::DeleteShareGroupStateRequest;
  using Response = protocol::DeleteShareGroupStateResponse;
  return answer_later<Message>(context, serve_state_request<StateOperation::kDelete, Message, Response>);
}

}  // namespace braid::broker
