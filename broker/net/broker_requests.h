#pragma once

#include "broker/api/reply.h"
#include "broker/api/request.h"
#include "protocol/base/bytes.h"

/// What a connection must know about the requests of other brokers before it dispatches them.
namespace braid::broker {

bool is_on_inter_broker_listener(const Node& node, const ClientFacts& client);
/// Whether these first bytes of a frame, with its length, begin a request that brokers send to each other.
bool begins_broker_request(protocol::ByteView head);

/// Whether the request asks to turn its connection into a replication stream.
bool is_stream_request(const Node& node, protocol::ByteView frame);

struct StreamResponse {
  Reply reply;
  bool is_allowed = false;
};
StreamResponse answer_stream_request(Node& node, ClientFacts& client, protocol::ByteView frame);

}  // namespace braid::broker
