#include "broker/net/broker_requests.h"

#include <cstdint>

#include "broker/api/api_table.h"
#include "broker/api/node.h"
#include "broker/metadata/security_image.h"
#include "broker/net/bare_frame.h"
#include "broker/peer/peers.h"
#include "broker/security/acl/authorizer.h"

namespace braid::broker {

using protocol::ErrorCode;

namespace {

ErrorCode authorize_stream(Node& node, ClientFacts& client) {
  if (client.listener != node.peers.listener_name()) return ErrorCode::kInvalidRequest;
  if (node.authorizer.enabled())
    node.authorizer.refresh(client.permissions, node.metadata.image()->security->acls, client.principal, client.host,
                            "OpenReplicationStream");
  const bool allowed = client.permissions.authorize(AclOperation::kClusterAction, kClusterResource);
  return allowed ? ErrorCode::kNone : ErrorCode::kClusterAuthorizationFailed;
}

}  // namespace

bool is_on_inter_broker_listener(const Node& node, const ClientFacts& client) {
  return node.peers.accepts_streams() && client.listener == node.peers.listener_name();
}

bool begins_broker_request(protocol::ByteView head) {
  protocol::Reader in(head);
  static_cast<void>(in.i32());  // the length
  const std::int16_t key = in.i16();
  const ServedApi* served = find_served(served_apis(), key);
  if (served == nullptr) served = find_served(private_apis(), key);
  return in.ok() && served != nullptr &&
         (served->access.operation == AclOperation::kClusterAction ||
          served->api->key == protocol::ApiKey::kAddPartitionsToTxn);
}

bool is_stream_request(const Node& node, protocol::ByteView frame) {
  return protocol::Reader(frame).i16() == kOpenStreamApiKey && node.peers.accepts_streams();
}

StreamResponse answer_stream_request(Node& node, ClientFacts& client, protocol::ByteView frame) {
  protocol::Reader header(frame.subspan(sizeof kOpenStreamApiKey));
  const std::int16_t version = header.i16();
  const std::int32_t correlation_id = header.i32();
  const ErrorCode error = header.ok() && version == 0 ? authorize_stream(node, client) : ErrorCode::kUnsupportedVersion;
  protocol::Bytes body(sizeof correlation_id + sizeof(std::int16_t));
  protocol::Writer out(body);
  out.i32(correlation_id);
  out.i16(static_cast<std::int16_t>(error));
  return {bare_frame(body), error == ErrorCode::kNone};
}

}  // namespace braid::broker
