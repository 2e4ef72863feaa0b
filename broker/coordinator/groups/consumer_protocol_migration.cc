// Online migration: a classic group becomes a consumer group when its first such member joins, and turns back when the
// last one is gone. Members keep their partitions, and generations continue as epochs.
#include <algorithm>

#include "broker/coordinator/groups/consumer_protocol.h"
#include "broker/coordinator/groups/embedded_protocol.h"

namespace braid::broker {
namespace {

JoinQuestion as_classic_join(const ConsumerProfile& profile) {
  JoinQuestion join;
  join.instance_id = profile.instance_id;
  join.protocol_type = kConsumerProtocolType;
  for (const auto& [name, metadata] : profile.classic->protocols) join.protocols.push_back({name, metadata});
  join.session_timeout = profile.classic->session_timeout;
  join.rebalance_timeout = profile.rebalance_timeout;
  join.client_id = profile.client_id;
  join.client_host = profile.client_host;
  return join;
}

}  // namespace

std::optional<std::string_view> ConsumerProtocol::convert_members(const Group& classic,
                                                                  StoredConsumerGroup& stored) const {
  if (!settings_.consumer.allows_upgrade) return "group.consumer.migration.policy does not allow it.";
  if (!classic.uses_consumer_protocol()) return "its members are not consumers.";
  if (classic.size() > settings_.consumer.size_max) return "it is larger than group.consumer.max.size.";

  stored.epoch = std::max(stored.epoch, classic.generation());
  stored.target_epoch = stored.epoch;
  for (const GroupMember& from : classic.members()) {
    const protocol::Bytes* const chosen = from.metadata(classic.protocol_name().value_or(""));
    auto subscription = decode_subscription(chosen != nullptr ? *chosen : from.protocols.front().second, environment_);
    const auto assignment = decode_assignment(from.assignment, environment_);
    if (subscription.has_error() || assignment.has_error()) return "a subscription or an assignment is malformed.";
    if (assignment->has_user_data) return "its assignor's user data would be lost.";

    ConsumerMember& member = stored.members[from.id];
    member.id = from.id;
    member.profile.instance_id = from.instance_id;
    member.profile.rack_id = subscription->rack_id;
    member.profile.client_id = from.client_id;
    member.profile.client_host = from.client_host;
    member.profile.topics = std::move(subscription->topics);
    member.profile.rebalance_timeout = from.rebalance_timeout;
    member.profile.classic = ClassicProfile{from.session_timeout, from.protocols};
    member.current.epoch = classic.generation();
    member.current.previous_epoch = classic.generation();
    // An interrupted rebalance clears the assignments, but a cooperative member goes on consuming what it owns.
    const auto& partitions = from.assignment.empty() ? subscription->owned : assignment->partitions;
    member.target.insert(partitions.begin(), partitions.end());
    for (const ConsumedPartition& partition : partitions) member.current.assigned[partition] = classic.generation();
  }
  return std::nullopt;
}

void ConsumerProtocol::downgrade_if_classic(const ConsumerGroup& group, std::int32_t generation, GroupTime time,
                                            GroupOutcome& out) {
  if (group.size() == 0 || group.classic_member_count() < group.size()) return;
  if (!settings_.consumer.allows_downgrade || group.size() > settings_.size_max) return;

  auto converted = std::make_unique<Group>(group.stored().id);
  Group& classic = *converted;
  for (const auto& [id, from] : group.stored().members) {
    const JoinQuestion join_request = as_classic_join(from.profile);
    if (!classic.supports(join_request.protocol_type, join_request.protocols)) return;
    GroupMember& member = classic.add(id, join_request);
    member.assignment = encode_assignment(group_by_topic(from.current.assigned), *from.profile.classic, environment_);
    rebalancer_.restart_session(member, time);
  }
  classic.resume_generation(generation, time.retention_start());
  const bool is_stable = state_of(group) == GroupState::kStable;
  GroupRecord record = classic.record(!is_stable);
  if (record.size_bytes() > settings_.decision_bytes_max) return;

  out.events.push_back(event_of("downgraded to the classic protocol", group));
  groups_.remove(classic.id(), out.records);
  out.records.push_back(std::move(record));
  groups_.add(classic.id(), std::move(converted));
  if (!is_stable) rebalancer_.start_rebalance(classic, time, out);
}

}  // namespace braid::broker
