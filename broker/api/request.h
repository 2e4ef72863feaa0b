#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "broker/api/reply.h"
#include "broker/metadata/features.h"
#include "broker/runtime/byte_budget.h"
#include "broker/security/acl/permissions.h"
#include "protocol/base/arena.h"
#include "protocol/base/bytes.h"
#include "protocol/base/check.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "protocol/messages/api.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/writer.h"

namespace braid::broker {

class SaslSession;
class StandaloneCommits;
struct CommitBacklog;
struct LoopTools;
struct Node;
struct ProduceBacklog;
struct ServedApi;

/// Where clients of one listener are told to connect.
struct AdvertisedAddress {
  std::string listener;
  std::string host;
  std::uint16_t port = 0;
};

/// What handlers say about this broker. Immutable while it serves; any thread.
struct BrokerFacts {
  std::int32_t node_id = 0;
  std::string cluster_id;
  std::span<const Feature> features;
  std::vector<AdvertisedAddress> addresses{};
  std::string rack{};  // empty: none

  /// Of the listener that a client came by: others may not be reachable for it. The first one's for an unknown name.
  const AdvertisedAddress& address_for(std::string_view listener) const;
};

/// What a connection has been used for so far. Requests that every client sends do not count.
enum class ConnectionUse : std::uint8_t { kNone, kProducing, kOther };

/// What is known of a client. Owned by its connection.
struct ClientFacts {
  std::string software_name;  // at most kSoftwareNameBytesMax, as is the version
  std::string software_version;
  std::string listener;
  std::string host;  // its address, without the port
  std::uint16_t port = 0;
  bool has_sent_api_versions = false;
  ConnectionUse use = ConnectionUse::kNone;
  std::shared_ptr<StandaloneCommits> standalone_commits = {};  // from its first OffsetCommit without membership
  std::shared_ptr<CommitBacklog> commit_backlog = {};          // from its first OffsetCommit
  std::shared_ptr<ProduceBacklog> produce_backlog = {};        // from its first Produce
  std::string token_id = {};                                   // of the delegation token that it has logged in with
  std::string principal = "User:ANONYMOUS";
  Permissions permissions = {};                 // the dispatcher refreshes them for each request
  protocol::Instant muted_until = {};           // a quota is exceeded: no request starts before this time
  SaslSession* sasl = nullptr;                  // null without SASL; valid only until the handler returns
  bool has_scram_password = false;              // it has logged in with one, and so its user can be deleted
  std::shared_ptr<void> connection_token = {};  // expires at the hang-up, which ends fetches and share sessions
};

/// What a reply needs of its request.
struct ReplyHead {
  const protocol::Api* api = nullptr;
  std::int16_t version = 0;
  std::int32_t correlation_id = 0;
  std::int32_t throttle_ms = 0;  // from the quotas that were checked when the request arrived
};

/// What a handler gets. Everything lives until the handler returns; what it wants to keep it copies.
struct RequestContext {
  const BrokerFacts& broker;
  ClientFacts& client;
  std::span<const ServedApi> apis;
  const ReplyHead head;
  const std::string_view client_id;  // empty also if it has none
  protocol::MutableBytes body;       // a handler may put batches right in place
  protocol::Arena& arena;
  Node& node;
  LoopTools& tools;
  ByteBudget& request_bytes;
  std::reference_wrapper<const ReplyAddress> address;
  ReplySlot slot;
  protocol::RecycledBytes* frame_memory = nullptr;  // if set, it holds the frame, and the handler may move it away

  std::int16_t version() const { return head.version; }
  /// For a handler that answers Later; once.
  ReplyPromise promise() const { return {address, slot}; }
};

/// The handler has taken the promise and will complete it.
struct Later {
  bool holds_back = false;      // requests behind it start when it is answered, or has given its notice of effect
  std::size_t state_bytes = 0;  // the most memory that a pipelined request holds until then, besides its frame
};

/// What a handler returns.
using Answer = std::variant<Reply, NoReply, Refusal, Later>;

/// Bytes of the frame's own beginning: length, correlation id, tags of the header.
std::size_t reply_header_bytes(const ReplyHead& head);
void write_reply_header(const ReplyHead& head, std::size_t frame_bytes, protocol::Writer& out);
/// The reply of a private API, whose body is encoded already.
Reply make_encoded_reply(const ReplyHead& head, protocol::ByteView body);

/// Frame, response header and body, in the request's version (ApiVersions alone also answers in another one).
/// Record batches stay where they are, as holes: whoever calls sees to it that `memory` owns them.
template <class Message>
Reply make_reply(const ReplyHead& head, Message message) {
  if constexpr (requires { message.throttle_time_ms; })
    message.throttle_time_ms = std::max(message.throttle_time_ms, head.throttle_ms);
  const std::size_t header_bytes = reply_header_bytes(head);
  const std::size_t size = header_bytes - protocol::kFramePrefixBytes + encoded_size(message, head.version);

  Reply reply = new_reply(header_bytes + own_size(message, head.version));
  protocol::Writer out(reply.frame, &reply.holes);
  write_reply_header(head, size, out);
  encode(message, head.version, out);
  protocol::check(out.position() == reply.frame.size(), "the size computed for a reply is the size written");
  tally_errors(message, reply.errors);
  return reply;
}

/// Why a connection is closed when a well-formed request exceeds a bound.
inline constexpr std::string_view kRequestTooLarge =
    "the request or its response exceeds the per-request limit; split it into smaller requests";

/// The memory that one response may take, and the bound of one request's arena. Both follow the memory limit.
std::size_t response_bytes_max();
std::size_t request_arena_bytes_max();

/// A request that outlives its frame, for handlers that wait. Owned by whoever answers it.
template <class Message>
struct KeptRequest {
  ReplyHead head;
  ReplyPromise promise;
  ClientFacts client;
  std::string client_id;
  protocol::Bytes body;
  ByteShare held;
  protocol::Arena arena{request_arena_bytes_max()};  // its arrays, and what the answer needs
  Message message;

  template <class Response>
  void reply(const Response& response) {
    if (arena.exhausted()) return refuse_as_too_large();  // parts of the response are missing
    promise.complete(make_reply(head, response));
  }

  void refuse_as_too_large() {
    promise.complete(Refusal{std::string(kRequestTooLarge) + ": " + std::string(head.api->name)});
  }
};

/// Copies and decodes the request.
template <class Message>
protocol::Result<std::unique_ptr<KeptRequest<Message>>> keep(const RequestContext& context) {
  auto kept = std::make_unique<KeptRequest<Message>>();
  kept->head = context.head;
  kept->client = context.client;
  kept->client_id = context.client_id;
  kept->body.assign(context.body.begin(), context.body.end());
  kept->held = ByteShare(context.request_bytes, 0);
  kept->held.become(kept->body.size());
  protocol::Reader in(kept->body);
  TRY_DO(protocol::decode(in, context.version(), kept->arena, kept->message));
  kept->held.become(kept->body.size() + kept->arena.used_bytes());
  kept->promise = context.promise();
  return kept;
}

}  // namespace braid::broker
