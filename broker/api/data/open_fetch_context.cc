#include "broker/api/data/open_fetch_context.h"

#include <utility>

#include "protocol/base/recycled_memory.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;

constexpr std::int16_t kFetchSessionsFrom = 7;
constexpr std::int16_t kFetchTopicIdsFrom = 13;
constexpr std::int32_t kInitialSessionEpoch = 0;
constexpr std::int32_t kFinalSessionEpoch = -1;

FetchContext sessionless_context(bool uses_topic_ids) {
  return {.session =
              std::allocate_shared<FetchSession>(protocol::RecyclingAllocator<FetchSession>(), 0, uses_topic_ids)};
}

FetchContext incremental_context(std::shared_ptr<FetchSession> session, std::int32_t epoch, bool uses_topic_ids) {
  if (session == nullptr) return {.error = ErrorCode::kFetchSessionIdNotFound};
  if (session->busy || session->next_epoch() != epoch) return {.error = ErrorCode::kInvalidFetchSessionEpoch};
  if (session->by_id() != uses_topic_ids) return {.error = ErrorCode::kFetchSessionTopicIdError};
  session->count_epoch();
  return {.session = std::move(session), .is_full = false};
}

FetchContext select_context(FetchSessions& sessions, const FetchRequest& request, std::int16_t version,
                            const std::string& principal, protocol::Instant now) {
  const bool uses_topic_ids = version >= kFetchTopicIdsFrom;
  if (version < kFetchSessionsFrom) return sessionless_context(uses_topic_ids);

  std::shared_ptr<FetchSession> existing = sessions.find(request.session_id);
  if (existing != nullptr && existing->principal != principal) existing = nullptr;
  if (request.session_epoch != kInitialSessionEpoch && request.session_epoch != kFinalSessionEpoch)
    return incremental_context(std::move(existing), request.session_epoch, uses_topic_ids);

  if (existing != nullptr) sessions.remove(request.session_id);
  if (request.session_epoch == kFinalSessionEpoch) return sessionless_context(uses_topic_ids);
  std::shared_ptr<FetchSession> created = sessions.create(principal, uses_topic_ids, now);
  if (created == nullptr) return sessionless_context(uses_topic_ids);  // The session cache is full.
  return {.session = std::move(created)};
}

void add_requested_partitions(const FetchRequest& request, FetchSession& session) {
  if (session.empty()) {
    std::size_t count = 0;
    for (const FetchRequest::FetchTopic& topic : request.topics) count += topic.partitions.size();
    session.reserve(count);
  }
  for (const FetchRequest::FetchTopic& topic : request.topics) {
    for (const FetchRequest::FetchPartition& partition : topic.partitions) {
      session.ask({topic.topic_id, std::string(topic.topic), partition.partition},
                  {storage::Offset{partition.fetch_offset}, partition.partition_max_bytes,
                   partition.current_leader_epoch, partition.last_fetched_epoch});
    }
  }
}

void remove_forgotten_partitions(const FetchRequest& request, FetchSession& session) {
  for (const FetchRequest::ForgottenTopic& topic : request.forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions)
      session.forget({topic.topic_id, std::string(topic.topic), partition});
  }
}

}  // namespace

FetchContext open_fetch_context(FetchSessions& sessions, const FetchRequest& request, std::int16_t version,
                                const std::string& principal, protocol::Instant now) {
  FetchContext context = select_context(sessions, request, version, principal, now);
  if (context.error != ErrorCode::kNone) return context;
  context.session->used_at = now;
  add_requested_partitions(request, *context.session);
  if (!context.is_full) remove_forgotten_partitions(request, *context.session);
  return context;
}

}  // namespace braid::broker
