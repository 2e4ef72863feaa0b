// Fetch, key 1, versions 4-18: returns the records of many partitions, and waits for records if there are too few.
//
// When the broker responds:
// - It responds at once if min_bytes are available, if the response is full, or if a partition has an error, a
//   diverging epoch or a preferred read replica. Otherwise it waits until one of these holds or max_wait_ms has passed.
// - Bytes count towards min_bytes up to the high watermark. A partition that has more than partition_max_bytes counts
//   with that limit. A pass that the broker has shortened below min_bytes is repeated in full.
// - In version 10 without a session, a fetch of one partition does not count batches that have no records.
// - It stops waiting within kFetchClientLookMs when the client closes its sending side.
// - A client that has exceeded its quota gets an empty response with a throttle time, and no new session.
//
// What a response contains:
// - It contains whole batches only, beginning with the batch that holds the fetch offset. max_bytes,
//   partition_max_bytes and fetch.max.bytes apply, except to the first batch of the first non-empty partition (KIP-74).
// - With read_committed, it ends at the last stable offset and lists the aborted transactions that overlap its batches.
// - The records field is never null. A partition with an error has a high watermark and a log start offset of -1.
// - If the client's last fetched epoch and offset are not in this log, it has the diverging epoch and no error
//   (KIP-595).
//
// Which broker serves a partition:
// - An older leader epoch in the request gives FENCED_LEADER_EPOCH.
// - An in-sync follower serves consumers, and the leader refers a consumer to one in its rack (KIP-392). A follower
//   returns NOT_LEADER_OR_FOLLOWER for whatever it cannot serve, so only the leader makes a consumer reset its offset.
// - A leader whose lease may have expired also returns that error for an offset beyond its high watermark.
// - A replica's request is served like a consumer's, but only by the leader.
//
// Fetch sessions (KIP-227), by session id and epoch:
// - (0, 0) creates a session if the cache has a slot, (id, 0) replaces that session, and (id, -1) closes it.
// - (id, n) is the n-th incremental request, which lists only the partitions that the client has changed. Its response
//   lists only those with records, an error, or a new high watermark or log start offset.
// - Partitions that returned records move to the end of the session, so that none starves.
// - Lagging partitions that each have a tiny share of a shared log are served in log order instead; see FetchBacklog.
//
// Version 5 adds the log start offset, 6 KAFKA_STORAGE_ERROR (older clients get NOT_LEADER_OR_FOLLOWER), 7 sessions,
// 9 the leader epoch, 11 fetching from followers, 12 the last fetched epoch, 13 topic ids in place of names, and 16 the
// current leader and its address in an error (KIP-951).
//
// This file decodes the request and opens its FetchContext. FetchRun serves it from there.
#include "broker/api/handlers.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/api/data/fetch_context.h"
#include "broker/api/data/fetch_params.h"
#include "broker/api/data/fetch_run.h"
#include "broker/api/data/open_fetch_context.h"
#include "broker/api/node.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/security/quota/quota_set.h"
#include "broker/share/delivery/share_sessions.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/messages/01_fetch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr std::int8_t kReadCommitted = 1;
constexpr std::int16_t kKafkaGoFetchVersion = 10;
/// kafka-go rounds max_wait_ms down from its own deadline.
constexpr std::chrono::milliseconds kKafkaGoWaitRounding{1};
constexpr std::size_t kLongestTopicNameBytes = 249;
constexpr std::size_t kInvalidNameBytesMax = std::size_t{1} << 20;

/// A session copies a topic's name for each partition, so the bytes of names that are too long to be valid are bounded.
protocol::Result<void> check_topic_name_bytes(const FetchRequest& request) {
  std::size_t bytes = 0;
  const auto add = [&](const auto& topics) {
    for (const auto& topic : topics)
      if (topic.topic.size() > kLongestTopicNameBytes) bytes += topic.topic.size() * topic.partitions.size();
  };
  add(request.topics);
  add(request.forgotten_topics_data);
  if (bytes > kInvalidNameBytesMax) return make_error_code(protocol::Errc::too_large);
  return protocol::ok();
}

/// kafka-go's Reader goes back to offset 1 if a response has only batches without records, unless max_wait_ms has
/// passed. Compaction leaves such a batch at the end of an idle log, and a view sends one for trailing non-matches. The
/// other clients that send this form of request only pass those offsets later.
bool may_be_from_kafka_go(const FetchRequest& request, std::int16_t version) {
  return version == kKafkaGoFetchVersion && request.session_epoch < 0 && request.max_wait_ms > 0 &&
         request.topics.size() == 1 && request.topics.front().partitions.size() == 1;
}

FetchParams make_fetch_params(const Node& node, const FetchRequest& request, const FetchClient& client,
                              const ClientFacts& facts) {
  const std::int64_t max_bytes = client.quota.limit_to_window(
      std::clamp<std::int64_t>(request.max_bytes, 0, node.config.integer("fetch.max.bytes")));
  const bool defers_empty_batches = may_be_from_kafka_go(request, client.head.version);
  const std::chrono::milliseconds max_wait(request.max_wait_ms);
  return {
      .version = client.head.version,
      .max_wait = defers_empty_batches ? max_wait + kKafkaGoWaitRounding : max_wait,
      .min_bytes = static_cast<std::size_t>(std::clamp<std::int64_t>(request.min_bytes, 0, max_bytes)),
      .max_bytes = static_cast<std::size_t>(max_bytes),
      .isolation = request.isolation_level == kReadCommitted ? Isolation::kReadCommitted : Isolation::kReadUncommitted,
      .is_from_replica = request.replica_id.value >= 0 || request.replica_state.replica_id.value >= 0,
      .defers_empty_batches = defers_empty_batches,
      .rack = std::string(request.rack_id),
      .listener = node.facts.address_for(facts.listener).listener,
      .permissions = facts.permissions,
      .connection_loop = client.promise.loop()};
}

/// A session that the request has created is closed again. An existing session keeps the request's changes.
Reply throttle_fetch(FetchSessions& sessions, const ReplyHead& head, const FetchContext& context,
                     std::int32_t throttle_ms) {
  if (context.is_full) sessions.remove(context.session->id());
  Reply reply = make_reply(
      head, FetchResponse{.throttle_time_ms = throttle_ms, .session_id = context.is_full ? 0 : context.session->id()});
  reply.throttle_ms = throttle_ms;
  return reply;
}

/// Runs on the lane. The arguments need to live only until it returns.
void start_fetch(Node& node, const FetchRequest& request, const ReplyHead& head, ReplyPromise promise,
                 const ClientFacts& facts, std::string_view client_id) {
  FetchContext context =
      open_fetch_context(node.fetch_sessions, request, head.version, facts.principal, node.clock.now());
  if (context.error != ErrorCode::kNone)
    return promise.complete(make_reply(head, FetchResponse{.error_code = context.error}));

  QuotaMeter quota(node, QuotaKind::kFetch, facts, client_id);
  if (const std::int32_t throttle_ms = quota.delay_ms(); throttle_ms > 0)
    return promise.complete(throttle_fetch(node.fetch_sessions, head, context, throttle_ms));

  FetchClient client{head, std::move(promise), std::move(quota), facts.connection_token};
  FetchParams params = make_fetch_params(node, request, client, facts);
  const auto run = std::allocate_shared<FetchRun>(protocol::RecyclingAllocator<FetchRun>(), node, std::move(client),
                                                  std::move(params), std::move(context));
  run->start();
}

}  // namespace

protocol::Result<Answer> answer_fetch(RequestContext& context) {
  Node& node = context.node;
  std::shared_ptr<void>& token = context.client.connection_token;
  if (token.use_count() == 0) token = node.share_sessions.new_connection_token();
  if (node.lane.here()) {
    FetchRequest request;
    protocol::Reader in(context.body);
    TRY_DO(protocol::decode(in, context.version(), context.arena, request));
    TRY_DO(check_topic_name_bytes(request));
    start_fetch(node, request, context.head, context.promise(), context.client, context.client_id);
    return Answer(Later{});
  }
  // The frame does not outlive this call, so a request from another loop is copied for the lane.
  TRY(std::shared_ptr<KeptRequest<FetchRequest>> kept, keep<FetchRequest>(context));
  TRY_DO(check_topic_name_bytes(kept->message));
  post_for_client(node.lane.loop(), [&node, kept] {
    start_fetch(node, kept->message, kept->head, std::move(kept->promise), kept->client, kept->client_id);
  });
  return Answer(Later{});
}

}  // namespace braid::broker
