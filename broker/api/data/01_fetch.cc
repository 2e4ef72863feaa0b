// Fetch, key 1, versions 4-18: records of many partitions, now or when there are some.
//
// - Answered at once when there is enough (min_bytes), when any partition has an error or another history than the
//   client, or when the client does not want to wait; else when enough became readable, or max_wait_ms has passed.
//   Bytes are counted up to the high watermark; a partition that has more than its limit counts with that limit. A
//   full response is never delayed.
// - Whole batches only, the first of them the one that holds the offset. The first batch of the first partition that
//   has any comes whatever the limits; apart from it max_bytes, the partition's bytes and fetch.max.bytes hold
//   (KIP-74).
// - "Nothing" is an empty field, never null. Beside an error high watermark and log start are -1.
// - A client whose last record is not of our history is told where that parts from its own, and no error (KIP-595).
// - One that knows an older leader epoch: FENCED_LEADER_EPOCH, from 16 on with the leader and its address (KIP-951).
// - From 11 on an in-sync follower serves consumers, and the leader names one in the consumer's rack (KIP-392).
//   Whatever a follower cannot serve gets NOT_LEADER_OR_FOLLOWER, so only a leader makes a consumer reset its offset.
// - A leader whose lease may have expired gives that error too, for an offset beyond its high watermark.
// - Sessions (KIP-227): (0, 0) asks for one and gets one if there is a place; (id, n) goes on with the n-th request and
//   names only what changes, and the answer holds only partitions with records, an error, or other offsets than told
//   before; (id, 0) begins anew; (id, -1) ends it. What was answered comes last next time, so that nobody starves.
// - A replica's fetch is served like a consumer's.
// - read_committed ends at the last stable offset, and lists the aborted transactions that overlap the returned
// batches.
// - 5 log start, 7 sessions, 9 leader epochs, 12 the epoch of the last record, 13 topic ids in place of names. Below 6
//   a storage error is shown as "not the leader".
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/api/data/fetch_run.h"
#include "broker/api/node.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/security/quota/quota_set.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/messages/01_fetch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr std::int16_t kSessionsFrom = 7;
constexpr std::int16_t kTopicIdsFrom = 13;
constexpr std::int32_t kNoSession = 0;
constexpr std::int32_t kFirstEpoch = 0;
constexpr std::int32_t kLastEpoch = -1;
constexpr std::int8_t kReadCommitted = 1;

/// A session copies a topic's name for each partition. Names that no topic can have may take only so much.
constexpr std::size_t kLongestTopicNameBytes = 249;
constexpr std::size_t kInvalidNameBytesMax = std::size_t{1} << 20;

protocol::Result<void> check_names(const FetchRequest& request) {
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

FetchKey key_of(const FetchRequest::FetchTopic& topic, std::int32_t partition) {
  return {topic.topic_id, std::string(topic.topic), partition};
}

/// A full fetch forgets nothing: it begins with what it names.
void take_partitions(const FetchRequest& request, bool complete, FetchSession& session) {
  for (const FetchRequest::FetchTopic& topic : request.topics) {
    for (const FetchRequest::FetchPartition& asked : topic.partitions) {
      session.ask(key_of(topic, asked.partition), {storage::Offset{asked.fetch_offset}, asked.partition_max_bytes,
                                                   asked.current_leader_epoch, asked.last_fetched_epoch});
    }
  }
  if (complete) return;
  for (const FetchRequest::ForgottenTopic& topic : request.forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions)
      session.forget({topic.topic_id, std::string(topic.topic), partition});
  }
}

/// The session that a request is about, and how much of it the answer must hold.
struct ChosenSession {
  ErrorCode error = ErrorCode::kNone;
  std::shared_ptr<FetchSession> session;
  bool complete = true;
};

ChosenSession without_session(bool by_id) {
  return {ErrorCode::kNone,
          std::allocate_shared<FetchSession>(protocol::RecyclingAllocator<FetchSession>(), kNoSession, by_id), true};
}

ChosenSession go_on(const FetchRequest& request, std::shared_ptr<FetchSession> session, bool by_id) {
  if (session == nullptr) return {ErrorCode::kFetchSessionIdNotFound, nullptr, true};
  if (session->busy || session->next_epoch() != request.session_epoch)
    return {ErrorCode::kInvalidFetchSessionEpoch, nullptr, true};
  if (session->by_id() != by_id) return {ErrorCode::kFetchSessionTopicIdError, nullptr, true};
  session->count_epoch();
  return {ErrorCode::kNone, std::move(session), false};
}

ChosenSession choose_session(const FetchRequest& request, const FetchClient& client, FetchSessions& sessions,
                             protocol::Instant now) {
  const std::int16_t version = client.head.version;
  const bool by_id = version >= kTopicIdsFrom;
  if (version < kSessionsFrom) return without_session(by_id);
  auto existing = sessions.find(request.session_id);
  if (existing != nullptr && existing->principal != client.facts.principal) existing = nullptr;
  if (request.session_epoch != kFirstEpoch && request.session_epoch != kLastEpoch)
    return go_on(request, std::move(existing), by_id);
  if (existing != nullptr) sessions.remove(request.session_id);
  if (request.session_epoch == kLastEpoch) return without_session(by_id);
  auto session = sessions.create(client.facts.principal, by_id, now);
  if (session == nullptr) return without_session(by_id);
  return {ErrorCode::kNone, std::move(session), true};
}

FetchLimits limits_of(const FetchRequest& request, const Config& config, const QuotaMeter& quota) {
  FetchLimits limits;
  limits.wait_ms_max = request.max_wait_ms;
  limits.bytes_max = std::clamp<std::int64_t>(request.max_bytes, 0, config.integer("fetch.max.bytes"));
  limits.bytes_max = quota.limit_to_window(limits.bytes_max);
  limits.bytes_min = std::min<std::int64_t>(request.min_bytes, limits.bytes_max);
  if (request.isolation_level == kReadCommitted) limits.isolation = Isolation::kReadCommitted;
  return limits;
}

/// A client that is over its quota gets no records and no new session. An existing session keeps its changes.
Reply throttled_response(FetchSessions& sessions, const ReplyHead& head, const ChosenSession& chosen,
                         std::int32_t delay_ms) {
  if (chosen.complete) sessions.remove(chosen.session->id());
  Reply reply = make_reply(head, FetchResponse{.throttle_time_ms = delay_ms,
                                               .session_id = chosen.complete ? kNoSession : chosen.session->id()});
  reply.throttle_ms = delay_ms;
  return reply;
}

/// On the lane; keeps nothing of the request.
void fetch(Node& node, FetchClient client, const FetchRequest& request) {
  const protocol::Instant now = node.clock.now();
  client.rack = request.rack_id;
  client.is_replica = request.replica_id.value >= 0 || request.replica_state.replica_id.value >= 0;
  ChosenSession chosen = choose_session(request, client, node.fetch_sessions, now);
  if (chosen.error != ErrorCode::kNone) {
    FetchResponse response;
    response.error_code = chosen.error;
    client.promise.complete(make_reply(client.head, response));
    return;
  }
  chosen.session->used_at = now;
  take_partitions(request, chosen.complete, *chosen.session);
  if (const std::int32_t delay_ms = client.quota.delay_ms(); delay_ms > 0)
    return client.promise.complete(throttled_response(node.fetch_sessions, client.head, chosen, delay_ms));
  const FetchLimits limits = limits_of(request, node.config, client.quota);
  std::allocate_shared<FetchRun>(protocol::RecyclingAllocator<FetchRun>(), node, std::move(client),
                                 std::move(chosen.session), chosen.complete, limits)
      ->start();
}

}  // namespace

protocol::Result<Answer> answer_fetch(RequestContext& context) {
  Node& node = context.node;
  if (node.lane.here()) {
    FetchRequest request;
    protocol::Reader in(context.body);
    TRY_DO(protocol::decode(in, context.version(), context.arena, request));
    TRY_DO(check_names(request));
    fetch(node,
          {context.head, context.promise(), node.facts.address_for(context.client.listener), context.client,
           QuotaMeter(node, QuotaKind::kFetch, context.client, context.client_id)},
          request);
    return Answer(Later{});
  }
  TRY(std::shared_ptr<KeptRequest<FetchRequest>> kept, keep<FetchRequest>(context));
  TRY_DO(check_names(kept->message));
  post_for_client(node.lane.loop(), [&node, kept] {
    const AdvertisedAddress& address = node.facts.address_for(kept->client.listener);
    fetch(node,
          {kept->head, std::move(kept->promise), address, kept->client,
           QuotaMeter(node, QuotaKind::kFetch, kept->client, kept->client_id)},
          kept->message);
  });
  return Answer(Later{});
}

}  // namespace braid::broker
