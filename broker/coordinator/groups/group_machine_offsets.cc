// Committed offsets: who may commit, what is deleted by whom, and when they expire (KIP-211).
#include <algorithm>
#include <limits>
#include <set>

#include "broker/coordinator/groups/group_machine.h"
#include "broker/coordinator/groups/limits.h"
#include "protocol/base/utf8.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

/// In Java's characters. That is at most its bytes: few texts are counted.
bool is_longer(std::string_view text, std::size_t length_max) {
  return text.size() > length_max && protocol::utf16_units(text) > length_max;
}

/// `ms` is not negative; beyond the last moment that there is: that one.
std::int64_t later(protocol::WallTime now, std::int64_t ms) {
  return ms > std::numeric_limits<std::int64_t>::max() - now.milliseconds ? std::numeric_limits<std::int64_t>::max()
                                                                          : now.milliseconds + ms;
}

/// Producers that are given only a group id (before KIP-447) commit without naming a member.
bool is_anonymous_transaction(const CommitQuestion& request) {
  const MemberClaim& claim = request.claim;
  return request.transactional && claim.generation < 0 && claim.member_id.empty() && !claim.instance_id;
}

bool has_held_since(const CurrentAssignment& current, const OffsetToCommit& offset, std::int32_t epoch) {
  const ConsumedPartition partition{offset.topic_id, offset.partition};
  const AssignmentEpochs& held = current.assigned.contains(partition) ? current.assigned : current.revoking;
  const auto found = held.find(partition);
  return found != held.end() && found->second <= epoch;
}

/// An older epoch is valid for the partitions that the member has held ever since (KIP-1251).
ErrorCode check_consumer_commit(ConsumerGroup& group, const CommitQuestion& request) {
  const std::int32_t epoch = request.claim.generation;
  if ((epoch < 0 && group.size() == 0) || is_anonymous_transaction(request)) return ErrorCode::kNone;
  const ConsumerMember* const member = group.find(request.claim.member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  const bool is_classic = member->profile.classic.has_value();
  if (!is_classic && !request.transactional && !request.knows_member_epochs) return ErrorCode::kUnsupportedVersion;
  const auto is_held = [&](const OffsetToCommit& offset) { return has_held_since(member->current, offset, epoch); };
  if (epoch == member->current.epoch ||
      (epoch < member->current.epoch && std::ranges::all_of(request.offsets, is_held)))
    return ErrorCode::kNone;
  return is_classic || !request.knows_member_epochs ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

}  // namespace

ErrorCode GroupMachine::check_fetch(std::string_view group_id, std::optional<std::string_view> member_id,
                                    std::int32_t epoch) {
  ConsumerGroup* const group = find_consumer_group(group_id);
  if (group == nullptr || (!member_id && epoch < 0)) return ErrorCode::kNone;
  const ConsumerMember* const member = group->find(member_id.value_or(""));
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (member->current.epoch == epoch) return ErrorCode::kNone;
  return member->profile.classic ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

std::vector<ErrorCode> GroupMachine::commit(const CommitQuestion& question, GroupTime time, GroupOutcome& out) {
  Group* const group = find(question.group_id);
  if (const ErrorCode error = check_commit(group, question); error != ErrorCode::kNone)
    return std::vector<ErrorCode>(question.offsets.size(), error);
  if (group != nullptr && !question.transactional) {
    GroupMember* const member = group->find(question.claim.member_id);
    if (member != nullptr && !member->join && !member->sync) restart_session(*member, time);
  }
  std::vector<ErrorCode> errors;
  errors.reserve(question.offsets.size());
  std::size_t bytes = 0;
  for (const OffsetToCommit& each : question.offsets) {
    if (is_longer(each.metadata, settings_.offset_metadata_length_max)) {
      errors.push_back(ErrorCode::kOffsetMetadataTooLarge);
      continue;
    }
    CommittedOffset committed{each.offset, each.leader_epoch, std::string(each.metadata), time.wall.milliseconds, -1};
    if (settings_.stores_topic_ids) committed.topic_id = each.topic_id;
    if (question.retention_ms) committed.expire_timestamp = later(time.wall, *question.retention_ms);
    out.records.push_back(record_of_offset({question.group_id, each.topic, each.partition}, committed));
    bytes += out.records.back().size_bytes();
    if (bytes > settings_.decision_bytes_max) break;  // every record repeats the group id, which may be 32 KiB
    errors.push_back(ErrorCode::kNone);
  }
  if (bytes <= settings_.decision_bytes_max) return errors;
  out.records.clear();
  return std::vector<ErrorCode>(question.offsets.size(), ErrorCode::kInvalidCommitOffsetSize);
}

ErrorCode GroupMachine::check_commit(Group* group, const CommitQuestion& question) {
  if (ConsumerGroup* const consumers = find_consumer_group(question.group_id))
    return check_consumer_commit(*consumers, question);
  if (is_anonymous_transaction(question)) return ErrorCode::kNone;
  const MemberClaim& claim = question.claim;
  if (group == nullptr) {
    // A group may begin with offsets that somebody outside of it commits.
    if (claim.generation < 0) return ErrorCode::kNone;
    const bool known = durable_.find(question.group_id) != nullptr;
    if (known) return ErrorCode::kUnknownMemberId;
    return question.knows_member_epochs ? ErrorCode::kGroupIdNotFound : ErrorCode::kIllegalGeneration;
  }
  if (claim.generation < 0 && group->state() == GroupState::kEmpty) return ErrorCode::kNone;
  const bool claims_membership = claim.generation >= 0 || !claim.member_id.empty() || claim.instance_id.has_value();
  if (!claims_membership) return group->state() == GroupState::kEmpty ? ErrorCode::kNone : ErrorCode::kUnknownMemberId;
  if (const ErrorCode error = group->check_member(claim); error != ErrorCode::kNone) return error;
  if (claim.generation != group->generation()) return ErrorCode::kIllegalGeneration;
  if (question.transactional) return ErrorCode::kNone;
  // The member may not have its assignment yet: what it commits may be another's by now.
  return group->state() == GroupState::kCompletingRebalance ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

GroupMachine::DeletedOffsets GroupMachine::delete_offsets(std::string_view group_id,
                                                          const std::vector<PartitionOfTopic>& partitions,
                                                          GroupOutcome& out) {
  Group* const group = find(group_id);
  if (group == nullptr && durable_.find(group_id) == nullptr) return {ErrorCode::kGroupIdNotFound, {}};
  if (group != nullptr && group->state() != GroupState::kEmpty && !group->uses_consumer_protocol())
    return {ErrorCode::kNonEmptyGroup, {}};
  DeletedOffsets deleted;
  const ConsumerGroup* const consumers = find_consumer_group(group_id);
  const SubscribedTopics subscribed = consumers != nullptr ? consumers->subscribed_topics() : SubscribedTopics();
  std::set<std::pair<std::string_view, std::int32_t>> seen;  // one tombstone, however often a partition is listed
  for (const PartitionOfTopic& each : partitions) {
    const bool in_use = group != nullptr ? group->is_subscribed(each.topic) : subscribed.contains(each.topic);
    deleted.errors.push_back(in_use ? ErrorCode::kGroupSubscribedToTopic : ErrorCode::kNone);
    const bool exists = durable_.find_offset(group_id, each.topic, each.partition) != nullptr ||
                        durable_.has_pending(group_id, each.topic, each.partition);
    if (!in_use && exists && seen.emplace(each.topic, each.partition).second)
      out.records.push_back(record_of_no_offset({group_id, each.topic, each.partition}));
  }
  return deleted;
}

void GroupMachine::remove_topic(std::string_view topic, GroupOutcome& out) {
  for (const auto& [group_id, durable] : durable_.groups()) {
    for (const auto& [key, pending] : durable.pending)
      if (key.topic == topic) out.records.push_back(record_of_no_offset({group_id, topic, key.partition}));
    const auto partitions = durable.offsets.find(topic);
    if (partitions == durable.offsets.end()) continue;
    for (const auto& [partition, committed] : partitions->second)
      out.records.push_back(record_of_no_offset({group_id, partitions->first, partition}));
  }
}

void GroupMachine::remove_unknown_topics(GroupOutcome& out) {
  const auto is_stale = [](const CommittedOffset& offset, const std::optional<SubscribableTopic>& topic) {
    return !topic || (!offset.topic_id.unset() && offset.topic_id != topic->id);
  };
  for (const auto& [group_id, durable] : durable_.groups()) {
    for (const auto& [name, partitions] : durable.offsets) {
      const auto topic = environment_.find_topic(name);
      for (const auto& [partition, committed] : partitions)
        if (is_stale(committed, topic)) out.records.push_back(record_of_no_offset({group_id, name, partition}));
    }
    for (const auto& [key, pending] : durable.pending)
      if (is_stale(pending, environment_.find_topic(key.topic)))
        out.records.push_back(record_of_no_offset({group_id, key.topic, key.partition}));
  }
}

std::optional<std::string> GroupMachine::expire_offsets(const std::optional<std::string>& after, GroupTime time,
                                                        GroupOutcome& out) {
  const DurableGroups::Groups& groups = durable_.groups();
  auto next = after ? groups.upper_bound(*after) : groups.begin();
  std::optional<std::string> last;
  for (std::size_t looked_at = 0;
       next != groups.end() && looked_at < kGroupsLookedAtOnceMax && out.records.size() < kOffsetsExpiredAtOnceMax;
       ++next, ++looked_at) {
    last = next->first;
    expire_group(next->first, next->second, time, out);
  }
  return next == groups.end() ? std::nullopt : last;
}

void GroupMachine::expire_group(const std::string& group_id, const DurableGroups::DurableGroup& durable, GroupTime time,
                                GroupOutcome& out) {
  Group* const group = find(group_id);
  const ConsumerGroup* const consumers = find_consumer_group(group_id);
  Expiry expiry = expiry_of(group);
  if (consumers != nullptr) expiry.kept_topics = consumers->subscribed_topics();
  if (!expiry.ever) return;
  bool anything_left = !durable.pending.empty() || (consumers != nullptr && consumers->size() > 0);
  for (const auto& [topic, partitions] : durable.offsets) {
    const bool kept = expiry.kept_topics.contains(topic);
    for (const auto& [partition, committed] : partitions) {
      if (!kept && has_expired(committed, expiry, time) && !durable.has_pending(topic, partition)) {
        out.records.push_back(record_of_no_offset({group_id, topic, partition}));
      } else {
        anything_left = true;
      }
    }
  }
  const bool unused = group == nullptr || (group->state() == GroupState::kEmpty && group->pending_count() == 0);
  if (!anything_left && unused) delete_membership(group_id, out);
}

GroupMachine::Expiry GroupMachine::expiry_of(const Group* group) {
  if (group == nullptr || !group->protocol_type()) return {.ever = true};  // offsets of nobody's: each by its commit
  if (group->state() == GroupState::kEmpty)
    return {.ever = true, .by_state = group->state_since() >= 0, .since = group->state_since()};
  if (group->state() != GroupState::kStable) return {};
  if (!group->subscribed_topics()) return {};
  return {.ever = true, .kept_topics = *group->subscribed_topics()};
}

bool GroupMachine::has_expired(const CommittedOffset& committed, const Expiry& expiry, GroupTime time) const {
  if (committed.expire_timestamp >= 0) return time.wall.milliseconds >= committed.expire_timestamp;
  const std::int64_t since =
      expiry.by_state ? std::max(expiry.since, committed.commit_timestamp) : committed.commit_timestamp;
  return time.wall.milliseconds - since >= settings_.offsets_retention_ms;
}

}  // namespace braid::broker
