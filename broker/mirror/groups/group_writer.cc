#include "broker/mirror/groups/group_writer.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/metadata/config_rules.h"
#include "broker/metadata/features.h"
#include "broker/mirror/groups/group_config_plan.h"
#include "broker/mirror/groups/local_groups.h"
#include "broker/mirror/status/causes.h"
#include "broker/share/members/state_lifecycle.h"

namespace braid::broker {
namespace {
namespace group_writer {

namespace asio = boost::asio;
using protocol::ErrorCode;

/// A summary returns the leader epoch that it was asked with if no leader has read the state since its last reset.
constexpr std::int32_t kUnreadEpoch = INT32_MAX;

/// The state of a share group's partitions in topics that have not been promoted.
struct ShareStarts {
  std::int32_t group_epoch = -1;
  std::vector<StateCall> calls = {};
};

std::int32_t share_epoch(GroupLog& log, const std::string& id) {
  const ShareGroup* const group = log.machine().groups().find_as<ShareGroup>(id);
  return group == nullptr ? -1 : group->stored().epoch;
}

ShareStarts starts_to_read(GroupLog& log, const GroupEnvironment& environment, const std::string& id) {
  ShareStarts starts{share_epoch(log, id)};
  const ShareGroup* const group = log.machine().groups().find_as<ShareGroup>(id);
  if (group == nullptr) return starts;
  for (const auto& [topic_id, listed] : group->stored().initialized) {
    const std::optional<SubscribableTopic> topic = environment.find_topic(topic_id);
    if (!topic || !topic->is_mirrored) continue;
    for (const std::int32_t index : listed.partitions)
      starts.calls.push_back({StateOperation::kSummarize, {id, topic_id, index}, {.leader_epoch = kUnreadEpoch}});
  }
  return starts;
}

/// Returns the first error.
ErrorCode add_starts(const ShareStarts& starts, const GroupEnvironment& environment, LocalGroup& local) {
  for (const StateCall& call : starts.calls) {
    if (call.error != ErrorCode::kNone) return call.error;
    const std::optional<SubscribableTopic> topic = environment.find_topic(call.key.topic);
    const auto ours = topic ? local.offsets.find({std::string(topic->name), call.key.partition}) : local.offsets.end();
    if (ours == local.offsets.end() || call.state.start_offset < 0) continue;
    ours->second.offset = call.state.start_offset;
    ours->second.is_copy = ours->second.is_copy && call.state.leader_epoch == kUnreadEpoch;
  }
  return ErrorCode::kNone;
}

asio::awaitable<ErrorCode> set_starts(const MirrorContext& context, std::shared_ptr<GroupLog> log,
                                      const std::string& id, const GroupPlan& plan) {
  const protocol::Instant deadline = context.groups.deadline();
  GroupOutcome outcome;
  ShareGroup::find_or_create(log->machine().groups(), id, context.groups.environment(), context.groups.time(), outcome);
  log->write(std::move(outcome));
  if (!log->is_available()) co_return ErrorCode::kCoordinatorNotAvailable;
  StateLifecycle::StartOffsets starts;
  for (const PlannedOffset& each : plan.writes) starts[{each.topic_id, each.partition}] = each.offset;
  StateLifecycle lifecycle(context.shares, std::move(log), id, deadline);
  co_return co_await lifecycle.reset(std::move(starts), true);
}

/// The group goes with its last topic.
asio::awaitable<ErrorCode> delete_starts(const MirrorContext& context, std::shared_ptr<GroupLog> log,
                                         const std::string& id, const GroupPlan& plan) {
  const protocol::Instant deadline = context.groups.deadline();
  std::set<protocol::Uuid> topics;
  for (const PlannedOffset& each : plan.deletions) topics.insert(each.topic_id);
  StateLifecycle lifecycle(context.shares, log, id, deadline);
  ErrorCode error = co_await lifecycle.remove(std::move(topics));
  if (error == ErrorCode::kNone) error = co_await log->available_by(deadline);
  if (error != ErrorCode::kNone || share_epoch(*log, id) < 0) co_return error;
  GroupOutcome outcome;
  static_cast<void>(log->machine().remove_group(id, outcome));  // it refuses a group that has members or state
  log->write(std::move(outcome));
  co_return co_await log->committed_by(deadline);
}

asio::awaitable<MirrorError> carry_out(const MirrorContext& context, std::shared_ptr<GroupLog> log,
                                       const std::string& id, const GroupPlan& plan) {
  if (!plan.writes.empty() && !log->admits_commit()) co_return local_group_error(ErrorCode::kCoordinatorNotAvailable);
  ErrorCode code = ErrorCode::kNone;
  MirrorError refused;
  if (!plan.is_share) {
    GroupOutcome outcome;
    refused = write_group_plan(log->machine(), id, plan, context.groups.time(), outcome);
    log->write(std::move(outcome));
    code = co_await log->committed_by(context.groups.deadline());
  } else if (!plan.writes.empty()) {
    // A member may take over a topic meanwhile, so deletions wait for a later plan.
    code = co_await set_starts(context, log, id, plan);
  } else {
    code = co_await delete_starts(context, log, id, plan);
  }
  if (code != ErrorCode::kNone) refused = local_group_error(code);
  co_return refused;
}

/// Whether its applications may be running here: it has had members, or has progress of its own or in a promoted topic.
bool has_moved(const MirrorContext& context, const std::string& id) {
  const auto access = context.groups.access_now(id);
  if (!access || access->log == nullptr) return true;
  const GroupEnvironment& environment = context.groups.environment();
  const LocalGroup local = read_local_group(access->log->machine(), environment, id);
  return local.has_members || local.had_members || std::ranges::any_of(local.offsets, [&](const auto& entry) {
           const std::optional<SubscribableTopic> topic = environment.find_topic(entry.first.first);
           return !entry.second.is_copy || !topic || !topic->is_mirrored;
         });
}

void add_difference(ConfigResource type, const std::string& id, const OwnConfigs& before, const OwnConfigs& after,
                    MetadataDecision& records) {
  for (const auto& [key, value] : before)
    if (!after.contains(key)) records.push_back(record_of_config(type, id, key, std::nullopt));
  for (const auto& [key, value] : after)
    if (!before.contains(key) || before.at(key) != value) records.push_back(record_of_config(type, id, key, value));
}

MirrorError decide_config(const MirrorContext& context, const MetadataImage& image, const std::string& id,
                          const OwnConfigs& source, MetadataDecision& records) {
  const std::string copy_name = std::string(kCopiedGroupConfigPrefix).append(id);
  const LocalGroupConfig local{*image.own_configs(ConfigResource::kGroup, id),
                               *image.own_configs(ConfigResource::kBroker, copy_name)};
  if (source == local.copied) return {};
  if (!all_brokers_support(image, FeatureLevel::kMigration))
    return source == local.configs ? MirrorError() : waits_for_upgrade("the configuration of groups");
  const auto objection = [&](const OwnConfigs& configs) -> std::optional<std::string> {
    auto no = configs_objection(ConfigResource::kGroup, id, configs, *image.broker);
    if (!no) no = group_level_objection(image, configs);
    if (!no) return std::nullopt;
    return no->message;
  };
  const GroupConfigPlan plan = plan_group_config(source, local, has_moved(context, id), objection);
  add_difference(ConfigResource::kGroup, id, local.configs, plan.wanted.configs, records);
  add_difference(ConfigResource::kBroker, copy_name, local.copied, plan.wanted.copied, records);
  return plan.error;
}

}  // namespace group_writer
}  // namespace

boost::asio::awaitable<GroupResult> update_local_group(const MirrorContext& context, const std::string& id,
                                                       const PlanGroup& plan, bool needs_confirmation) {
  namespace own = group_writer;
  const GroupEnvironment& environment = context.groups.environment();
  const protocol::Instant deadline = context.groups.deadline();
  const GroupCoordinator::Access access = co_await context.groups.access(id, deadline);
  GroupResult result;
  result.error = local_group_error(access.error);
  if (access.log == nullptr) co_return result;

  own::ShareStarts starts = own::starts_to_read(*access.log, environment, id);
  if (!starts.calls.empty()) {
    co_await context.shares.submit_all(starts.calls, deadline);
    const protocol::ErrorCode available = co_await access.log->available_by(deadline);
    result.error = local_group_error(available);
    if (!result.error.empty()) co_return result;
  }
  LocalGroup local = read_local_group(access.log->machine(), environment, id);
  result.error = local_group_error(own::add_starts(starts, environment, local));
  if (!result.error.empty()) co_return result;

  result.plan = plan(local);
  if (needs_confirmation && !result.plan.unconfirmed.empty()) co_return result;
  if (result.plan.writes.empty() && result.plan.deletions.empty()) {
    if (result.plan.offset_count == 0) co_return result;
    // What an earlier round wrote may not have been replicated yet.
    const protocol::ErrorCode committed = co_await access.log->committed_by(deadline);
    result.error = local_group_error(committed);
  } else if (starts.group_epoch != own::share_epoch(*access.log, id)) {
    result.error = mirror_error(MirrorCause::kLocalUnavailable, "a client has just changed the group");
  } else {
    result.error = co_await own::carry_out(context, access.log, id, result.plan);
  }
  co_return result;
}

boost::asio::awaitable<std::map<std::string, MirrorError>> update_group_configs(
    const MirrorContext& context, const std::map<std::string, OwnConfigs>& source) {
  std::map<std::string, MirrorError> errors;
  const auto decide_on = [&](const MetadataImage& image) {
    MetadataDecision records;
    for (const auto& [id, configs] : source)
      errors[id] = group_writer::decide_config(context, image, id, configs, records);
    return records;
  };
  if (decide_on(*context.metadata.image()).empty()) co_return errors;
  const auto decide = [&] { return decide_on(*context.metadata.state().image()); };
  const protocol::Result<void> committed = co_await context.metadata.commit(decide);
  if (committed.has_error())
    for (auto& entry : errors)
      entry.second = mirror_error(MirrorCause::kLocalUnavailable, commit_error_message(committed.error()));
  co_return errors;
}

}  // namespace braid::broker
