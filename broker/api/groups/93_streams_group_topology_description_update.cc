// StreamsGroupTopologyDescriptionUpdate, key 93, version 0: a member uploads its topology's description (KIP-1331).
//
// - UNSUPPORTED_VERSION, as from a Kafka without group.streams.topology.description.plugin.class. Members send it only
//   when a heartbeat's response asks for it, which none does.
#include "broker/api/handlers.h"

#include "broker/api/groups/group_request.h"
#include "broker/api/groups/streams_settings.h"
#include "protocol/messages/93_streams_group_topology_description_update.h"

namespace braid::broker {

protocol::Result<Answer> answer_streams_group_topology_description_update(RequestContext& context) {
  protocol::StreamsGroupTopologyDescriptionUpdateRequest request;
  protocol::Reader in(context.body);
  TRY_DO(protocol::decode(in, context.version(), context.arena, request));
  protocol::StreamsGroupTopologyDescriptionUpdateResponse response;
  response.error_code = protocol::ErrorCode::kUnsupportedVersion;
  if (const std::string_view why = why_no_streams_groups(context.node); !why.empty()) {
    response.error_message = why;
  } else if (!context.client.permissions.authorize(AclOperation::kRead, group_resource(request.group_id))) {
    response.error_code = protocol::ErrorCode::kGroupAuthorizationFailed;
  } else {
    response.error_message = "Topology descriptions need a plug-in, and Braid loads none.";
  }
  return Answer(make_reply(context.head, response));
}

}  // namespace braid::broker
