#include "broker/api/group_reports/group_report.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/consumer_lag.h"
#include "broker/api/share/share_progress.h"
#include "broker/coordinator/groups/embedded_protocol.h"
#include "broker/coordinator/groups/group.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/streams/streams_group.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/together.h"
#include "broker/share/members/share_assignor.h"

namespace braid::broker {

namespace json = boost::json;

namespace {

constexpr std::size_t kMembersShownMax = 1'000;
constexpr std::size_t kMemberPartitionsShownMax = 20;
/// Bytes of a classic group's assignments that the lane decodes for one response.
constexpr std::size_t kDecodedAssignmentBytesMax = 256 << 10;

/// How long a report waits for the coordinators of its share groups' state. It includes kRemoteWatermarkTimeout.
constexpr std::chrono::seconds kReportedShareStateTimeout{3};

struct ReportSources {
  const Node& node;
  const Permissions& permissions;
  protocol::Instant deadline;  // for the state of share groups

  bool may_describe(AclResource resource) const { return permissions.allows(AclOperation::kDescribe, resource); }
};

/// The rows of a group's offsets that a query wants.
struct OffsetRows {
  const GroupReportQuery& query;
  std::int64_t total = 0;
  json::array items = {};

  /// Counts the next row. If this returns true, the caller adds it.
  bool selects_next() {
    const std::int64_t index = total++;
    return index >= query.begin && index < query.end;
  }
};

/// Which topics a group's summary covers, and where its partitions are listed.
struct SummaryScope {
  std::optional<std::string> topic = {};  // none: all
  OffsetRows* offsets = nullptr;

  bool covers(const ReportSources& sources, std::string_view name) const {
    return (!topic || *topic == name) && sources.may_describe(topic_resource(name));
  }
};

struct GroupTotals {
  std::size_t topics = 0;  // with offsets
  LagSum lag = {};
  std::int64_t partitions_unavailable = 0;  // of those with an offset
  std::int64_t partitions_uncommitted = 0;  // of the topics that the group has offsets for or subscribes to
};

json::value lag_json(std::optional<std::int64_t> lag) { return lag ? json::value(*lag) : json::value(); }

/// Adds some partitions of a topic to `totals`, and to `page` if there is one, from `begin` on. Returns their number.
std::int32_t add_topic_lag(const TopicLag& topic, const std::string& name, std::int32_t begin, OffsetRows* page,
                           GroupTotals& totals) {
  constexpr std::int32_t kPartitionsAtOnceMax = 1000;
  const std::int32_t count = std::min(topic.partition_count() - begin, kPartitionsAtOnceMax);
  if (begin == 0 && topic.has_offsets()) ++totals.topics;
  for (std::int32_t index = begin; index < begin + count; ++index) {
    const CommittedOffset* const committed = topic.committed(index);
    const std::optional<std::int64_t> lag = topic.add_to(totals.lag, index);
    if (committed == nullptr) {
      ++totals.partitions_uncommitted;
      continue;
    }
    const std::optional<std::int64_t> end = topic.end(index);
    if (!end) ++totals.partitions_unavailable;
    if (end && page != nullptr && page->selects_next())
      page->items.push_back(json::object{{"topic", name},
                                         {"partition", index},
                                         {"committed_offset", committed->offset},
                                         {"high_watermark", *end},
                                         {"lag", lag_json(lag)}});
  }
  return count;
}

json::object group_json(const std::string& name, const ListedGroup& group, const GroupTotals& totals) {
  return {{"name", name},
          {"state", name_of(group.state)},
          {"type", name_of(group.type)},
          {"members", group.member_count},
          {"topics", totals.topics},
          {"lag", lag_json(totals.lag.total())},
          {"partitions_unknown", totals.lag.unknown_partitions},
          {"partitions_unavailable", totals.partitions_unavailable},
          {"partitions_uncommitted", totals.partitions_uncommitted}};
}

/// The start offsets of a share group take the place of committed offsets.
boost::asio::awaitable<json::object> summarize_share_group(const ReportSources& sources, const ShareGroup& group,
                                                           const SummaryScope& scope) {
  const ListedGroup summary = group.summary();  // the group may be deleted during the load
  std::vector<ShareProgress> partitions = initialized_partitions(group);
  std::erase_if(partitions, [&](const ShareProgress& each) { return !scope.covers(sources, each.topic); });
  co_await load_share_progress(sources.node, summary.group_id, partitions, sources.deadline);
  std::set<std::string_view> topics;
  GroupTotals totals;
  for (const ShareProgress& each : partitions) {
    if (topics.insert(each.topic).second) ++totals.topics;
    if (each.error != protocol::ErrorCode::kNone || (each.start_offset >= 0 && each.end_offset < 0))
      ++totals.partitions_unavailable;
    if (each.error == protocol::ErrorCode::kNone && each.start_offset < 0) ++totals.partitions_uncommitted;
    totals.lag.add(each.shown_lag);
    if (each.start_offset < 0 || each.end_offset < 0) continue;
    if (scope.offsets != nullptr && scope.offsets->selects_next())
      scope.offsets->items.push_back(json::object{{"topic", each.topic},
                                                  {"partition", each.partition},
                                                  {"committed_offset", each.start_offset},
                                                  {"high_watermark", each.end_offset},
                                                  {"lag", lag_json(each.shown_lag)}});
  }
  co_return group_json(summary.group_id, summary, totals);
}

/// The group is looked up again for each topic, because it may be deleted during a yield.
boost::asio::awaitable<json::object> summarize_group(const ReportSources& sources, const HighWatermarks& watermarks,
                                                     GroupMachine& machine, const std::string& name, Pacer& pacer,
                                                     const SummaryScope& scope) {
  if (const ShareGroup* const share = machine.groups().find_as<ShareGroup>(name))
    co_return co_await summarize_share_group(sources, *share, scope);
  GroupTotals totals;
  const auto image = sources.node.metadata.image();
  ConsumedTopics topics(machine, name);
  while (const std::optional<std::string> topic = topics.next()) {
    if (pacer.due()) co_await pacer.yield();
    const TopicImage* const stored = image->find_stored(*topic);
    if (stored == nullptr || !scope.covers(sources, *topic)) continue;
    for (std::int32_t begin = 0; begin < stored->partition_count;) {
      const std::int32_t count =
          add_topic_lag(TopicLag(watermarks, machine, name, *topic, *stored), *topic, begin, scope.offsets, totals);
      begin += count;
      if (pacer.due(static_cast<std::size_t>(count))) co_await pacer.yield();
    }
  }
  co_return group_json(name, machine.groups().summarize(name), totals);
}

/// The epochs of a consumer group, and how far its first members are from their targets.
json::object reconciliation_json(const ConsumerGroup& group) {
  json::array members;
  for (const auto& [id, member] : group.stored().members) {
    if (members.size() == kMembersShownMax) break;
    members.push_back(
        json::object{{"id", id},
                     {"client_id", member.profile.client_id},
                     {"type", name_of(member.profile.classic ? GroupType::kClassic : GroupType::kConsumer)},
                     {"epoch", member.current.epoch},
                     {"assigned", member.current.assigned.size()},
                     {"revoking", member.current.revoking.size()},
                     {"target", member.target.size()}});
  }
  return {{"group_epoch", group.stored().epoch},
          {"assignment_epoch", group.stored().target_epoch},
          {"assignor", group.assignor().name},
          {"members", std::move(members)}};
}

/// The same for a streams group, in active tasks. The status names topics, so it needs the right to describe them.
json::object reconciliation_json(const ReportSources& sources, StreamsGroup& group) {
  const StoredStreamsGroup& stored = group.stored();
  json::array members;
  for (const auto& [id, member] : stored.members) {
    if (members.size() == kMembersShownMax) break;
    members.push_back(json::object{{"id", id},
                                   {"client_id", member.profile.client_id},
                                   {"type", name_of(GroupType::kStreams)},
                                   {"epoch", member.current.epoch},
                                   {"assigned", member.current.assigned.active.size()},
                                   {"revoking", member.current.revoking.active.size()},
                                   {"target", member.target.active.size()},
                                   {"standby", member.current.assigned.standby.size()}});
  }
  json::object result{{"group_epoch", stored.epoch},
                      {"assignment_epoch", stored.target_epoch},
                      {"assignor", kStickyAssignorName},
                      {"members", std::move(members)}};
  const TopologyPlan& plan = group.plan();
  const auto is_visible = [&](std::string_view topic) { return sources.may_describe(topic_resource(topic)); };
  if (!plan.is_ready() && std::ranges::all_of(stored.topology.topics(), is_visible))
    result["status"] = plan.obstacle ? plan.obstacle->detail : plan.defect;
  return result;
}

/// The same for a share group, whose members revoke nothing.
json::object reconciliation_json(const StoredShareGroup& group) {
  json::array members;
  for (const auto& [id, member] : group.members) {
    if (members.size() == kMembersShownMax) break;
    members.push_back(json::object{{"id", id},
                                   {"client_id", member.profile.client_id},
                                   {"type", name_of(GroupType::kShare)},
                                   {"epoch", member.epoch},
                                   {"assigned", member.assigned.size()},
                                   {"revoking", 0},
                                   {"target", member.target.size()}});
  }
  return {{"group_epoch", group.epoch},
          {"assignment_epoch", group.target_epoch},
          {"assignor", kShareAssignorName},
          {"members", std::move(members)}};
}

/// Adds the partitions that a classic consumer was assigned, unless its assignment is malformed.
void add_assignment(const ReportSources& sources, const GroupMember& member, json::object& shown) {
  const GroupEnvironment& environment = sources.node.groups.environment();
  const auto assignment = decode_assignment(member.assignment, environment);
  if (assignment.has_error()) return;
  json::array partitions;
  std::size_t count = 0;
  std::optional<SubscribableTopic> topic;
  bool is_visible = false;
  for (const ConsumedPartition& each : assignment->partitions) {
    if (!topic || topic->id != each.topic) {
      topic = environment.find_topic(each.topic);
      is_visible = topic && sources.may_describe(topic_resource(topic->name));
    }
    if (topic && is_visible && ++count <= kMemberPartitionsShownMax)
      partitions.emplace_back(json::object{{"topic", topic->name}, {"partition", each.index}});
  }
  shown["partition_count"] = count;
  shown["partitions"] = std::move(partitions);
}

json::value optional_json(const std::optional<std::string>& text) { return text ? json::value(*text) : json::value(); }

json::object classic_json(const ReportSources& sources, const Group& group) {
  json::array members;
  std::size_t assignment_bytes = 0;
  for (const GroupMember& member : group.members()) {
    if (members.size() == kMembersShownMax) break;
    json::object shown{{"id", member.id},
                       {"instance_id", optional_json(member.instance_id)},
                       {"client_id", member.client_id},
                       {"client_host", member.client_host},
                       {"leader", group.is_leader(member.id)},
                       {"partition_count", nullptr},
                       {"partitions", nullptr}};
    assignment_bytes += member.assignment.size();
    if (group.uses_consumer_protocol() && assignment_bytes <= kDecodedAssignmentBytesMax)
      add_assignment(sources, member, shown);
    members.emplace_back(std::move(shown));
  }
  return {{"generation", group.generation()},
          {"protocol_type", optional_json(group.protocol_type())},
          {"protocol", optional_json(group.protocol_name())},
          {"members", std::move(members)}};
}

/// Whether the group has offsets for the topic, or members that subscribe to it.
bool consumes_topic(const GroupMachine& machine, const std::string& name, const std::string& topic) {
  const DurableGroups::DurableGroup* const durable = machine.durable().find(name);
  if (durable != nullptr && durable->offsets.contains(topic)) return true;
  if (const ShareGroup* const share = machine.groups().find_as<ShareGroup>(name))
    return std::ranges::any_of(share->stored().initialized,
                               [&](const auto& each) { return each.second.name == topic; });
  // With an unknown subscription, is_subscribed() would be true for every topic.
  if (const Group* const classic = machine.groups().find_as<Group>(name))
    return classic->subscribed_topics() && classic->subscribed_topics()->contains(topic);
  const LiveGroup* const group = machine.groups().find(name);
  return group != nullptr && group->is_subscribed(topic);
}

bool groups_are_loading(const ReportSources& sources) {
  return !std::ranges::all_of(sources.node.groups.logs(), &GroupLog::is_loaded);
}

boost::asio::awaitable<json::object> report_group_names(const ReportSources& sources, const GroupReportQuery& query) {
  json::object report;
  report["loading"] = groups_are_loading(sources);
  std::set<std::string> names;  // only the first ones
  std::int64_t total = 0;
  Pacer pacer;
  const auto logs = sources.node.groups.logs();
  for (const auto& group_log : logs) {
    if (!group_log->is_loaded()) continue;
    auto listed = group_log->machine().groups().list();
    for (ListedGroup& group : listed) {
      if (group.group_id.find(query.filter) == std::string::npos ||
          !sources.may_describe(group_resource(group.group_id)) ||
          (query.topic && !consumes_topic(group_log->machine(), group.group_id, *query.topic)))
        continue;
      ++total;
      names.insert(std::move(group.group_id));
      if (std::cmp_greater(names.size(), query.end)) names.erase(std::prev(names.end()));
    }
    if (pacer.due(listed.size())) co_await pacer.yield();
  }
  json::array items;
  for (const std::string& name : names) items.emplace_back(name);
  report["total"] = total;
  report["items"] = std::move(items);
  co_return report;
}

/// Null unless one of the logs has the group, and the user may describe it.
template <class Logs>
GroupMachine* machine_of_group(const ReportSources& sources, const Logs& logs, const std::string& name) {
  if (!sources.may_describe(group_resource(name))) return nullptr;
  for (const auto& group_log : logs)
    if (group_log->is_loaded() && group_log->machine().groups().summarize(name).state != GroupState::kDead)
      return &group_log->machine();
  return nullptr;
}

boost::asio::awaitable<void> add_group_summary(const ReportSources& sources, const HighWatermarks& watermarks,
                                               const std::string& name, const SummaryScope& scope, Pacer& pacer,
                                               json::array& items) {
  const auto logs = sources.node.groups.logs();  // keeps the machine alive
  GroupMachine* const machine = machine_of_group(sources, logs, name);
  if (machine == nullptr) co_return;
  json::object summary = co_await summarize_group(sources, watermarks, *machine, name, pacer, scope);
  items.emplace_back(std::move(summary));
}

/// The groups are summarized concurrently, because each share group may wait for other brokers.
boost::asio::awaitable<json::object> report_group_summaries(const ReportSources& sources,
                                                            const GroupReportQuery& query) {
  HighWatermarks watermarks(sources.node);
  co_await watermarks.load_for_groups(query.groups);
  const SummaryScope scope{.topic = query.topic};
  Pacer pacer;
  json::array items;
  const auto add = [&](std::size_t i) {
    return add_group_summary(sources, watermarks, query.groups[i], scope, pacer, items);
  };
  co_await together(sources.node.lane.loop(), query.groups.size(), add);
  json::object report;
  report["items"] = std::move(items);
  co_return report;
}

boost::asio::awaitable<json::object> report_group_offsets(const ReportSources& sources, const GroupReportQuery& query) {
  HighWatermarks watermarks(sources.node);
  co_await watermarks.load_for_groups(query.groups);
  json::object report;
  report["loading"] = groups_are_loading(sources);
  const auto logs = sources.node.groups.logs();
  GroupMachine* const machine = query.groups.empty() ? nullptr : machine_of_group(sources, logs, query.groups.front());
  if (machine == nullptr) co_return report;
  const std::string& name = query.groups.front();
  Pacer pacer;
  OffsetRows rows{query};
  const SummaryScope scope{.offsets = &rows};
  json::object summary = co_await summarize_group(sources, watermarks, *machine, name, pacer, scope);
  report["group"] = std::move(summary);
  if (const Group* const group = machine->groups().find_as<Group>(name))
    report["classic"] = classic_json(sources, *group);
  if (const ConsumerGroup* const group = machine->find_consumer_group(name))
    report["reconciliation"] = reconciliation_json(*group);
  if (const ShareGroup* const group = machine->groups().find_as<ShareGroup>(name))
    report["reconciliation"] = reconciliation_json(group->stored());
  if (StreamsGroup* const group = machine->groups().find_as<StreamsGroup>(name))
    report["reconciliation"] = reconciliation_json(sources, *group);
  report["total"] = rows.total;
  report["items"] = std::move(rows.items);
  co_return report;
}

}  // namespace

boost::asio::awaitable<boost::json::object> report_local_groups(const Node& node, const Permissions& permissions,
                                                                const GroupReportQuery& query) {
  const ReportSources sources{node, permissions, node.clock.now() + kReportedShareStateTimeout};
  if (query.kind == GroupReportQuery::Kind::kNames) co_return co_await report_group_names(sources, query);
  if (query.kind == GroupReportQuery::Kind::kSummaries) co_return co_await report_group_summaries(sources, query);
  co_return co_await report_group_offsets(sources, query);
}

}  // namespace braid::broker
