// ShareFetch, key 78, versions 1-2: acknowledges records, and acquires others for a member of a share group.
//
// - Session epoch 0 opens a session and must not acknowledge, -1 closes it and releases its records, and any other
//   continues it: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH, SHARE_SESSION_LIMIT_REACHED. A session also
//   closes with the connection that opened it.
// - The acknowledgements are committed first, as in ShareAcknowledge. Then the request waits up to max_wait_ms for
//   records. The response lists partitions that are new to the session, or have records, errors or acknowledgements.
// - Whole batches are sent, of which the acquired ranges belong to the member. max_records is exceeded by at most the
//   rest of a batch. Markers and offsets without a record are never acquired. With max_bytes 0 nothing is.
// - 2: share_acquire_mode 1 makes max_records exact (KIP-1206). With is_renew_ack the request may renew locks, and
//   fetches nothing (KIP-1222).
#include "broker/api/handlers.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <ranges>
#include <utility>
#include <vector>

#include "broker/api/data/fetch_memory.h"
#include "broker/api/data/routing.h"
#include "broker/api/share/share_fetch_run.h"
#include "broker/api/throttling.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/security/quota/quota_set.h"
#include "broker/share/delivery/limits.h"
#include "protocol/messages/78_share_fetch.h"

namespace braid::broker {
namespace {
namespace share_fetch_api {

using protocol::ErrorCode;
using Message = protocol::ShareFetchRequest;
using Response = protocol::ShareFetchResponse;
using Request = KeptRequest<Message>;

constexpr std::int8_t kBatchOptimized = 0;
constexpr std::int8_t kRecordLimit = 1;

ApiError validate(const Node& node, const Request& request, bool acknowledges) {
  const Message& message = request.message;
  if (ApiError error = check_session_request(node, request.client, message.group_id, message.member_id); !error.ok())
    return error;
  if (message.is_renew_ack &&
      (message.max_wait_ms != 0 || message.min_bytes != 0 || message.max_bytes != 0 || message.max_records != 0))
    return {ErrorCode::kInvalidRequest, "A renewal must have 0 for its wait, its bytes and its records."};
  if (message.share_acquire_mode != kBatchOptimized && message.share_acquire_mode != kRecordLimit)
    return {ErrorCode::kInvalidRequest, "Unknown acquire mode."};
  if (acknowledges && message.share_session_epoch == kOpenSessionEpoch)
    return {ErrorCode::kInvalidRequest, "A request that opens a session cannot acknowledge records."};
  return {};
}

/// Returns false if the session would be too large.
bool update_partitions(ShareSession& session, const Message& message) {
  for (const auto& topic : message.topics) {
    for (const auto& partition : topic.partitions) {
      const ConsumedPartition id{topic.topic_id, partition.partition_index};
      if (session.partitions.size() >= kShareSessionPartitionsMax && !session.partitions.contains(id)) return false;
      ShareSession::Entry& entry = session.partitions[id];
      if (!std::exchange(entry.is_fetched, true)) entry.is_unreported = true;
      if (entry.is_unreported) session.active.insert(id);
    }
  }
  for (const auto& topic : message.forgotten_topics_data) {
    for (const std::int32_t index : topic.partitions) {
      const auto found = session.partitions.find({topic.topic_id, index});
      if (found == session.partitions.end()) continue;
      found->second.is_fetched = false;
      session.active.insert(found->first);
    }
  }
  return true;
}

void drop_removed_partitions(ShareSession& session) {
  for (auto next = session.active.begin(); next != session.active.end();) {
    const ConsumedPartition id = *next++;
    ShareSession::Entry& entry = session.partitions.at(id);
    if (entry.is_fetched) continue;
    entry.watcher.unlink();
    if (entry.partition != nullptr && entry.partition->is_ready() && entry.partition->holds_any(session.holder))
      continue;
    session.partitions.erase(id);
    session.active.erase(id);
  }
}

ShareFetchLimits limits_of(const Node& node, const Message& message, const QuotaMeter& quota) {
  ShareFetchLimits limits;
  limits.deadline = node.clock.now() + std::chrono::milliseconds(message.max_wait_ms);
  limits.bytes_max =
      quota.limit_to_window(std::clamp<std::int64_t>(message.max_bytes, 0, node.config.integer("fetch.max.bytes")));
  limits.bytes_min = std::min<std::int64_t>(message.min_bytes, limits.bytes_max);
  limits.records_max = message.max_bytes > 0 ? message.max_records : 0;
  limits.range_size = message.batch_size;
  limits.is_record_limit_exact = message.share_acquire_mode == kRecordLimit;
  return limits;
}

Reply encode_results(Node& node, const Request& request, ShareFetchResults& results, Response response) {
  LeaderHints<Response> hints(node, request.client.listener);
  std::deque<std::vector<Response::AcquiredRecords>> acquired;
  std::vector<protocol::Uuid> topic_ids;
  std::vector<Response::PartitionData> partitions;
  for (const auto& [id, result] : results) {
    topic_ids.push_back(id.topic);
    Response::PartitionData& data = partitions.emplace_back();
    data.partition_index = id.index;
    data.error_code = result.error;
    if (result.acknowledged != nullptr) {
      data.acknowledge_error_code = result.acknowledged->error;
      data.acknowledge_error_message = result.acknowledged->error_message();
    }
    if (data.error_code == ErrorCode::kNotLeaderOrFollower ||
        data.acknowledge_error_code == ErrorCode::kNotLeaderOrFollower)
      data.current_leader = hints.add(id.topic, {}, id.index);
    data.records = result.batches.field();
    auto& ranges = acquired.emplace_back();
    for (const AcquiredRange& range : result.ranges) ranges.push_back({range.first, range.last, range.delivery_count});
    data.acquired_records = ranges;
  }
  const auto topics = topics_of_response<Response::ShareFetchableTopicResponse>(topic_ids, partitions);
  response.responses = topics;
  response.node_endpoints = hints.endpoints();
  Reply reply = make_reply(request.head, response);
  reply.throttle_ms = response.throttle_time_ms;
  auto in_order = std::views::values(results);
  attach_batches(node, reply, in_order);
  return reply;
}

void refuse(Request& request, const ApiError& error) {
  Response response;
  error.write_to(response);
  request.reply(response);
}

/// Clients retry at once, so the refusal takes as long as an empty fetch, as in Kafka.
boost::asio::awaitable<void> refuse_session(Node& node, Request& request) {
  constexpr std::int32_t kWaitMsMax = 1'000;
  FetchSignal never(node.lane.loop());
  co_await never.wait(std::chrono::milliseconds(std::min(request.message.max_wait_ms, kWaitMsMax)), false);
  refuse(request, {ErrorCode::kShareSessionLimitReached, "The broker has group.share.max.share.sessions sessions."});
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request, std::weak_ptr<void> connection) {
  const Message& message = request->message;
  std::vector<PartitionVerdicts> verdicts = parse_verdicts(message.topics, message.is_renew_ack, false);
  if (const ApiError error = validate(node, *request, !verdicts.empty()); !error.ok())
    co_return refuse(*request, error);
  if (connection.expired()) co_return refuse(*request, {ErrorCode::kShareSessionNotFound});

  const std::int32_t epoch = message.share_session_epoch;
  ShareSessions& sessions = node.share_sessions;
  ShareSessions::Session session = sessions.find(*message.group_id, *message.member_id);
  if (epoch == kOpenSessionEpoch) {
    session = sessions.open(*message.group_id, *message.member_id, request->client.principal, connection);
    if (session == nullptr) co_return co_await refuse_session(node, *request);
  } else if (const ApiError error = continue_session(session.get(), epoch); !error.ok()) {
    co_return refuse(*request, error);
  }
  sessions.identify(*session, request->client.principal, request->client.host);
  if (epoch != kCloseSessionEpoch && !update_partitions(*session, message))
    co_return refuse(*request, {ErrorCode::kInvalidRequest, "The session has too many partitions."});

  const QuotaMeter quota(node, QuotaKind::kFetch, request->client, request->client_id);
  ShareFetchResults results;
  ShareFetchRun fetch(node, session, request->client.permissions, limits_of(node, message, quota), results);
  if (!verdicts.empty()) co_await acknowledge_all(node, *session, request->client.permissions, verdicts);
  for (const PartitionVerdicts& each : verdicts) {
    const PartitionVerdicts*& reported = results[each.id].acknowledged;
    if (reported == nullptr || reported->error == ErrorCode::kNone) reported = &each;
  }
  drop_removed_partitions(*session);
  if (epoch == kCloseSessionEpoch) {
    co_await close_session(node, *message.group_id, *message.member_id);
  } else if (!message.is_renew_ack && quota.delay_ms() == 0) {
    co_await fetch.run();
  }

  Response response;
  response.acquisition_lock_timeout_ms = static_cast<std::int32_t>(session->settings.get().lock_duration.count());
  response.throttle_time_ms = quota.record(static_cast<double>(fetch.read_bytes()));
  Reply reply = encode_results(node, *request, results, response);
  reply.share = fetch.take_memory();
  request->promise.complete(std::move(reply));
}

}  // namespace share_fetch_api
}  // namespace

protocol::Result<Answer> answer_share_fetch(RequestContext& context) {
  std::shared_ptr<void>& token = context.client.connection_token;
  if (token.use_count() == 0) token = context.node.share_sessions.new_connection_token();
  TRY(auto kept, keep<protocol::ShareFetchRequest>(context));
  kept->client.connection_token.reset();  // a fetch that waits must not keep its session open
  spawn_for_client(context.node.lane.loop(), share_fetch_api::serve(context.node, std::move(kept), token));
  return Answer(Later{});
}

}  // namespace braid::broker
