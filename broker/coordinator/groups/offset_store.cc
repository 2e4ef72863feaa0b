#include "broker/coordinator/groups/offset_store.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <set>
#include <utility>

#include "broker/coordinator/groups/group.h"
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

std::size_t count_offsets(const DurableGroups::DurableGroup& durable) {
  std::size_t count = 0;
  for (const auto& [topic, partitions] : durable.offsets) count += partitions.size();
  return count;
}

void delete_subscription_start(std::string_view group_id, std::string_view topic,
                               const DurableGroups::StartBlocks& blocks, GroupOutcome& out) {
  for (const auto& block : blocks)
    out.records.push_back(record_of_no_subscription_start({group_id, topic, block.first}));
}

/// As in Kafka, a group that loses its last offset stays Empty until the next check of offset expiry.
void keep_as_empty(GroupTable& groups, std::string_view group_id, GroupOutcome& out) {
  if (groups.size() >= kUnwrittenGroupsMax) return;
  auto group = std::make_unique<Group>(std::string(group_id));
  out.records.push_back(group->record());
  groups.add(group_id, std::move(group));
}

}  // namespace

std::vector<ErrorCode> OffsetStore::commit(const CommitQuestion& question, GroupTime time, GroupOutcome& out) {
  if (const ErrorCode error = check_commit(question); error != ErrorCode::kNone)
    return std::vector<ErrorCode>(question.offsets.size(), error);
  std::vector<ErrorCode> errors;
  errors.reserve(question.offsets.size());
  std::size_t bytes = 0;
  for (const OffsetToCommit& each : question.offsets) {
    if (is_longer(each.metadata, settings_.offset_metadata_length_max)) {
      errors.push_back(ErrorCode::kOffsetMetadataTooLarge);
      continue;
    }
    CommittedOffset committed{each.offset, each.leader_epoch, std::string(each.metadata),
                              time.retention_start().milliseconds, -1};
    if (settings_.stores_topic_ids) committed.topic_id = each.topic_id;
    committed.is_copy = each.is_copy;
    if (question.retention_ms) committed.expire_timestamp = later(time.retention_start(), *question.retention_ms);
    // The record version with an expiry time has no tags.
    if (!each.is_copy && !question.retention_ms) committed.rewound_from = rewound_from(question.group_id, each);
    out.records.push_back(record_of_offset({question.group_id, each.topic, each.partition}, committed));
    bytes += out.records.back().size_bytes();
    if (bytes > settings_.decision_bytes_max) break;  // every record repeats the group id, which may be 32 KiB
    errors.push_back(ErrorCode::kNone);
  }
  if (bytes <= settings_.decision_bytes_max) return errors;
  out.records.clear();
  return std::vector<ErrorCode>(question.offsets.size(), ErrorCode::kInvalidCommitOffsetSize);
}

std::int64_t OffsetStore::rewound_from(std::string_view group_id, const OffsetToCommit& commit) const {
  const CommittedOffset* const previous = durable_.find_offset(group_id, commit.topic, commit.partition);
  const std::int64_t highest = previous == nullptr ? -1 : std::max(previous->offset, previous->rewound_from);
  if (commit.offset >= highest) return -1;
  const std::optional<SubscribableTopic> topic = environment_.find_topic(commit.topic);
  return topic && topic->marks_local_changes ? highest : -1;
}

OffsetStore::DeletedOffsets OffsetStore::delete_offsets(std::string_view group_id,
                                                        const std::vector<PartitionOfTopic>& partitions,
                                                        GroupOutcome& out) {
  if (!groups_.exists(group_id)) return {ErrorCode::kGroupIdNotFound, {}};
  const LiveGroup* const group = groups_.find(group_id);
  DeletedOffsets deleted;
  if (group != nullptr) deleted.error = group->check_offset_deletion();
  if (deleted.error != ErrorCode::kNone) return deleted;
  std::set<std::pair<std::string_view, std::int32_t>> seen;  // one tombstone, however often a partition is listed
  for (const PartitionOfTopic& each : partitions) {
    const bool in_use = group != nullptr && group->is_subscribed(each.topic);
    deleted.errors.push_back(in_use ? ErrorCode::kGroupSubscribedToTopic : ErrorCode::kNone);
    const bool exists = durable_.find_offset(group_id, each.topic, each.partition) != nullptr ||
                        durable_.has_pending(group_id, each.topic, each.partition);
    if (!in_use && exists && seen.emplace(each.topic, each.partition).second)
      out.records.push_back(record_of_no_offset({group_id, each.topic, each.partition}));
  }
  if (group == nullptr && !seen.empty() && seen.size() >= count_offsets(*durable_.find(group_id)))
    keep_as_empty(groups_, group_id, out);
  return deleted;
}

void OffsetStore::remove_topic(std::string_view topic, GroupOutcome& out) {
  for (const OffsetKey& key : durable_.offsets_of_topic(topic)) out.records.push_back(record_of_no_offset(key));
}

void OffsetStore::remove_unknown_topics(GroupOutcome& out) {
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

std::optional<std::string> OffsetStore::expire_offsets(const std::optional<std::string>& after, GroupTime time,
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

void OffsetStore::expire_group(const std::string& group_id, const DurableGroups::DurableGroup& durable, GroupTime time,
                               GroupOutcome& out) {
  const LiveGroup* const group = groups_.find(group_id);
  const OffsetExpiry expiry = group != nullptr ? group->offset_expiry() : OffsetExpiry{};
  if (!expiry.enabled) return;
  bool anything_left = !durable.pending.empty() || expiry.keeps_group;
  for (const auto& [topic, partitions] : durable.offsets) {
    const bool kept = group != nullptr && expiry.keeps_subscribed && group->is_subscribed(topic);
    for (const auto& [partition, committed] : partitions) {
      if (committed.is_copy) {
        anything_left = true;
        if (!durable.has_pending(topic, partition)) age_if_promoted({group_id, topic, partition}, committed, time, out);
      } else if (!kept && has_expired(committed, expiry, time) && !durable.has_pending(topic, partition)) {
        out.records.push_back(record_of_no_offset({group_id, topic, partition}));
      } else {
        anything_left = true;
      }
    }
  }
  // The start of a subscription outlives the members, so that it is still there when they rejoin.
  for (const auto& [topic, blocks] : durable.subscription_starts) {
    const bool is_kept =
        anything_left && (durable.offsets.contains(topic) || (group != nullptr && group->is_subscribed(topic)) ||
                          environment_.find_topic(topic));
    if (!is_kept) delete_subscription_start(group_id, topic, blocks, out);
  }
  if (!anything_left) groups_.remove(group_id, out.records);
}

void OffsetStore::age_if_promoted(const OffsetKey& key, const CommittedOffset& copy, GroupTime time,
                                  GroupOutcome& out) const {
  const std::optional<SubscribableTopic> topic = environment_.find_topic(key.topic);
  if (topic && topic->is_mirrored) return;
  CommittedOffset own = copy;
  own.is_copy = false;
  own.commit_timestamp = time.retention_start().milliseconds;
  out.records.push_back(record_of_offset(key, own));
}

bool OffsetStore::has_expired(const CommittedOffset& committed, const OffsetExpiry& expiry, GroupTime time) const {
  if (committed.expire_timestamp >= 0) {
    const std::int64_t start_ms = std::clamp<std::int64_t>(committed.commit_timestamp, 0, committed.expire_timestamp);
    return time.has_reached_age(start_ms, committed.expire_timestamp - start_ms);
  }
  return time.has_reached_age(committed.commit_timestamp, settings_.offsets_retention_ms) &&
         (expiry.empty_since < 0 || time.has_reached_age(expiry.empty_since, settings_.offsets_retention_ms));
}

ErrorCode OffsetStore::check_fetch(std::string_view group_id, std::optional<std::string_view> member_id,
                                   std::int32_t epoch) const {
  LiveGroup* const group = groups_.find(group_id);
  return group == nullptr ? ErrorCode::kNone : group->check_fetch(member_id, epoch);
}

ErrorCode OffsetStore::check_commit(const CommitQuestion& question) const {
  if (LiveGroup* const group = groups_.find(question.group_id)) return group->check_commit(question);
  // A group may begin with offsets that somebody outside of it commits.
  if (question.claim.generation < 0) return ErrorCode::kNone;
  if (groups_.exists(question.group_id)) return ErrorCode::kUnknownMemberId;
  return question.knows_member_epochs ? ErrorCode::kGroupIdNotFound : ErrorCode::kIllegalGeneration;
}

void OffsetStore::delete_all(std::string_view group_id, GroupOutcome& out) {
  const DurableGroups::DurableGroup* const durable = durable_.find(group_id);
  if (durable == nullptr) return;
  for (const auto& [topic, partitions] : durable->offsets)
    for (const auto& [partition, committed] : partitions)
      out.records.push_back(record_of_no_offset({group_id, topic, partition}));
  for (const auto& [topic, blocks] : durable->subscription_starts)
    delete_subscription_start(group_id, topic, blocks, out);
  for (const auto& [key, pending] : durable->pending)
    out.records.push_back(record_of_no_offset({group_id, key.topic, key.partition}));
}

}  // namespace braid::broker
