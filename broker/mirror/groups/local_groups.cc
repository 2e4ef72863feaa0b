#include "broker/mirror/groups/local_groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <span>
#include <vector>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"
#include "broker/share/members/share_group.h"

namespace braid::broker {
namespace {

void add_share_partitions(const StoredShareGroup& stored, const GroupEnvironment& environment, LocalGroup& group) {
  for (const StateTopics* const list : {&stored.initialized, &stored.initializing, &stored.deleting}) {
    for (const auto& [id, listed] : *list) {
      const std::optional<SubscribableTopic> topic = environment.find_topic(id);
      if (!topic) continue;
      const LocalOffset undecided{.is_copy = stored.copied_topics.contains(id),
                                  .began_here = stored.uncopied_topics.contains(id)};
      // A deletion that was interrupted lists no partitions, and must be repeated.
      if (list == &stored.deleting) group.offsets[{std::string(topic->name), 0}] = undecided;
      for (const std::int32_t index : listed.partitions) group.offsets[{std::string(topic->name), index}] = undecided;
    }
  }
}

}  // namespace

LocalGroup read_local_group(const GroupMachine& machine, const GroupEnvironment& environment, const std::string& id) {
  const ListedGroup summary = machine.groups().summarize(id);
  LocalGroup group{machine.groups().exists(id), summary.type == GroupType::kShare, summary.member_count > 0};
  if (const ShareGroup* const share = machine.groups().find_as<ShareGroup>(id)) {
    add_share_partitions(share->stored(), environment, group);
    return group;
  }
  group.had_members = !summary.protocol_type.empty();
  const DurableGroups::DurableGroup* const durable = machine.durable().find(id);
  if (durable == nullptr) return group;
  for (const auto& [topic, partitions] : durable->offsets)
    for (const auto& [index, each] : partitions)
      group.offsets[{topic, index}] = {each.offset,  each.metadata, each.leader_epoch, each.commit_timestamp,
                                       each.is_copy, false,         each.rewound_from};
  for (const auto& entry : durable->pending)
    group.offsets[{entry.first.topic, entry.first.partition}].is_pending = true;
  return group;
}

bool has_mirrored_copies(const GroupMachine& machine, const GroupEnvironment& environment, const std::string& id) {
  const auto is_mirrored = [&](const auto& name_or_id) {
    const std::optional<SubscribableTopic> topic = environment.find_topic(name_or_id);
    return topic && topic->is_mirrored;
  };
  if (const ShareGroup* const share = machine.groups().find_as<ShareGroup>(id))
    return std::ranges::any_of(share->stored().copied_topics, is_mirrored);
  const DurableGroups::DurableGroup* const durable = machine.durable().find(id);
  const auto is_copy = [](const auto& partition) { return partition.second.is_copy; };
  return durable != nullptr && std::ranges::any_of(durable->offsets, [&](const auto& topic) {
           return is_mirrored(topic.first) && std::ranges::any_of(topic.second, is_copy);
         });
}

MirrorError write_group_plan(GroupMachine& machine, const std::string& id, const GroupPlan& plan, GroupTime time,
                             GroupOutcome& out) {
  MirrorError refused;
  for (std::size_t first = 0; first < plan.writes.size(); first += kMirrorOffsetsPerCommit) {
    const auto some =
        std::span(plan.writes).subspan(first, std::min(kMirrorOffsetsPerCommit, plan.writes.size() - first));
    CommitQuestion question;
    question.group_id = id;
    for (const PlannedOffset& each : some)
      question.offsets.push_back(
          {each.topic, each.partition, each.offset, each.leader_epoch, each.metadata, each.topic_id, each.is_copy});
    GroupOutcome committed;
    const std::vector<protocol::ErrorCode> errors = machine.commit(question, time, committed);
    std::ranges::move(committed.records, std::back_inserter(out.records));
    for (std::size_t i = 0; i < errors.size(); ++i) {
      if (errors[i] == protocol::ErrorCode::kNone) continue;
      const bool is_joining = errors[i] == protocol::ErrorCode::kUnknownMemberId;
      keep_worse(refused, mirror_error(is_joining ? MirrorCause::kGroupActive : MirrorCause::kCannotCreate,
                                       fmt::format("cannot commit the offset of {}-{}: {}", some[i].topic,
                                                   some[i].partition, protocol::name(errors[i]))));
    }
  }
  for (const PlannedOffset& each : plan.deletions)
    out.records.push_back(record_of_no_offset({id, each.topic, each.partition}));
  return refused;
}

MirrorError local_group_error(protocol::ErrorCode code) {
  using enum protocol::ErrorCode;
  if (code == kNone) return {};
  const Failure failure = client::require_no_error("update the group", code).error();
  // These mean that a client changed the group meanwhile.
  const bool passes =
      failure.retriable || code == kNonEmptyGroup || code == kGroupIdNotFound || code == kFencedStateEpoch;
  return mirror_error(passes ? MirrorCause::kLocalUnavailable : MirrorCause::kCannotCreate, failure.message);
}

}  // namespace braid::broker
