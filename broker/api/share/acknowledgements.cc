#include "broker/api/share/acknowledgements.h"

#include <algorithm>

#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"
#include "broker/share/delivery/limits.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

ErrorCode apply_verdicts(Node& node, const MetadataImage& image, const ShareSession& session,
                         const Permissions& permissions, PartitionVerdicts& of) {
  const LocatedPartition located = locate_partition(node, image, permissions, of.id);
  if (located.error == ErrorCode::kUnknownTopicId) return located.error;
  if (of.error != ErrorCode::kNone) return of.error;
  if (located.error != ErrorCode::kNone) return located.error;

  const auto entry = session.partitions.find(of.id);
  const bool is_in_session = entry != session.partitions.end() && entry->second.partition != nullptr;
  const std::shared_ptr<SharePartition> partition =
      is_in_session ? entry->second.partition
                    : node.share_sessions.find_partition({session.group_id, of.id.topic, of.id.index});
  if (partition == nullptr) return ErrorCode::kUnknownTopicOrPartition;
  if (!partition->is_ready()) return ErrorCode::kInvalidRecordState;  // its locks ended with an election or a reset
  const ErrorCode error = partition->acknowledge(session.holder, of.verdicts);
  if (error == ErrorCode::kNone) of.awaited = partition;
  return error;
}

}  // namespace

ApiError check_session_request(const Node& node, const ClientFacts& client, std::optional<std::string_view> group_id,
                               std::optional<std::string_view> member_id) {
  if (!group_id) return {ErrorCode::kInvalidRequest, "The group id is null."};
  if (ApiError error = check_share_request(node, client, AclOperation::kRead, *group_id); !error.ok()) return error;
  if (!member_id || member_id->empty() || member_id->size() > kShareMemberIdBytesMax)
    return {ErrorCode::kInvalidRequest, "The member id must have 1 to 36 characters."};
  return {};
}

ApiError continue_session(ShareSession* session, std::int32_t epoch) {
  if (session == nullptr) return {ErrorCode::kShareSessionNotFound};
  if (epoch != kCloseSessionEpoch && !session->accept_epoch(epoch)) return {ErrorCode::kInvalidShareSessionEpoch};
  return {};
}

boost::asio::awaitable<void> close_session(Node& node, std::string_view group_id, std::string_view member_id) {
  const auto released = node.share_sessions.close(group_id, member_id);
  const protocol::Instant deadline = node.share_coordinator.deadline();
  // After a failure the records are available all the same, only perhaps with a lower delivery count.
  for (const auto& partition : released) static_cast<void>(co_await partition->committed_by(deadline));
}

LocatedPartition locate_partition(Node& node, const MetadataImage& image, const Permissions& permissions,
                                  const ConsumedPartition& id) {
  const TopicImage* const topic = image.find(id.topic);
  if (topic == nullptr) return {ErrorCode::kUnknownTopicId};
  if (!permissions.authorize(AclOperation::kRead, topic_resource(topic->name)))
    return {ErrorCode::kTopicAuthorizationFailed};
  const auto source = find_led_replica(node.registry, &image.stored_topic(*topic), id.index, -1);
  if (source.has_error()) return {to_kafka(source.error())};
  return {ErrorCode::kNone, topic, *source};
}

void PartitionVerdicts::add(std::int64_t first, std::int64_t last, std::span<const std::int8_t> types, bool may_renew) {
  const auto type_max = static_cast<std::int8_t>(may_renew ? AcknowledgeType::kRenew : AcknowledgeType::kReject);
  const std::uint64_t distance = static_cast<std::uint64_t>(last) - static_cast<std::uint64_t>(first);
  if (first > last || first < (verdicts.empty() ? -1 : verdicts.back().last) || types.empty() ||
      (types.size() > 1 && types.size() - 1 != distance) ||
      std::ranges::any_of(types, [&](std::int8_t type) { return type < 0 || type > type_max; }))
    error = ErrorCode::kInvalidRequest;
  if (error != ErrorCode::kNone) return;
  verdicts.push_back({first, types.size() == 1 ? last : first, static_cast<AcknowledgeType>(types.front())});
  for (const std::int8_t number : types.subspan(1)) {
    const auto type = static_cast<AcknowledgeType>(number);
    const std::int64_t offset = verdicts.back().last + 1;
    if (type != verdicts.back().type) verdicts.push_back({offset, offset, type});
    verdicts.back().last = offset;
  }
}

std::optional<std::string_view> PartitionVerdicts::error_message() const {
  if (error == ErrorCode::kInvalidRecordState)
    return "The member does not hold these records, or may not renew their locks. The locks may have expired.";
  if (error == ErrorCode::kInvalidRequest)
    return "The acknowledgements are malformed, out of order, or beyond the records that were delivered.";
  if (error == ErrorCode::kRequestTimedOut) return "The acknowledgements could not be stored in time.";
  return std::nullopt;
}

boost::asio::awaitable<void> acknowledge_all(Node& node, const ShareSession& session, const Permissions& permissions,
                                             std::span<PartitionVerdicts> all) {
  const auto image = node.metadata.image();
  for (PartitionVerdicts& each : all) each.error = apply_verdicts(node, *image, session, permissions, each);
  const protocol::Instant deadline = node.share_coordinator.deadline();
  for (PartitionVerdicts& each : all) {
    if (each.awaited == nullptr) continue;
    each.error = co_await each.awaited->committed_by(deadline);
    if (each.error == ErrorCode::kFencedStateEpoch) each.error = ErrorCode::kNotLeaderOrFollower;  // as in Kafka
    each.awaited.reset();
  }
}

}  // namespace braid::broker
