#include "tools/cli/client/group_commands.h"

#include <fmt/core.h>

#include <boost/json/object.hpp>
#include <optional>

#include "protocol/base/printable.h"
#include "tools/cli/client/group_lags.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {

namespace {

namespace json = boost::json;

json::object group_summary(const client::GroupSummary& group) {
  return {{"group", group.id}, {"type", group.type}, {"protocol", group.protocol}, {"state", group.state}};
}

json::object member_row(const client::GroupMember& member) {
  json::object assignment;
  std::size_t count = 0;
  for (const auto& [topic, partitions] : member.assignment) {
    assignment[topic] = json::array(partitions.begin(), partitions.end());
    count += partitions.size();
  }
  return {{"member_id", member.id},
          {"instance_id", member.instance_id ? json::value(*member.instance_id) : json::value()},
          {"client_id", member.client_id},
          {"host", member.host},
          {"partition_count", count},
          {"assignment", assignment}};
}

json::value number_or_null(std::optional<std::int64_t> number) { return number ? json::value(*number) : json::value(); }

json::array lag_rows(const GroupProgress& group) {
  json::array rows;
  for (const auto& [topic, partitions] : group.topics) {
    for (const auto& [index, partition] : partitions) {
      rows.push_back(
          json::object{{"topic", topic},
                       {"partition", index},
                       {"committed_offset", number_or_null(partition.committed)},
                       {"end_offset", number_or_null(partition.end)},
                       {"lag", number_or_null(partition.lag)},
                       {"member_id", partition.owner != nullptr ? json::value(partition.owner->id) : json::value()}});
    }
  }
  return rows;
}

/// Adds the lag to a group's JSON, and returns its row for a table. There, "7+" is a lower bound.
json::object add_total_lag(const LagSum& lag, json::object& group) {
  group["lag"] = number_or_null(lag.total());
  group["partitions_unknown"] = lag.unknown_partitions;
  json::object row = group;
  if (lag.unknown_partitions > 0) row["lag"] = lag.total() ? fmt::format("{}+", *lag.total()) : "unknown";
  return row;
}

Outcome<> report_group(ClientSession& session, const client::GroupDescription& found, const GroupProgress& progress) {
  if (progress.failure) return *progress.failure;
  const std::string& group = found.summary.id;
  if (const std::int64_t count = progress.lag.unknown_partitions; count > 0)
    session.note(fmt::format("warning: the lag of group {} is unknown on {} partition{}: {}", group, count,
                             count == 1 ? "" : "s", progress.first_unknown));
  const json::array offsets = lag_rows(progress);
  json::array members;
  for (const client::GroupMember& member : found.members) members.push_back(member_row(member));

  json::object result = group_summary(found.summary);
  result["assignor"] = found.assignor;
  std::string text =
      text_table(json::array(1, add_total_lag(progress.lag, result)), {"group", "type", "state", "assignor", "lag"});
  if (!offsets.empty())
    text.append("\n").append(
        text_table(offsets, {"topic", "partition", "committed_offset", "end_offset", "lag", "member_id"}));
  if (!members.empty())
    text.append("\n").append(text_table(members, {"member_id", "instance_id", "client_id", "host", "partition_count"}));
  result["offsets"] = offsets;
  result["members"] = members;
  return session.report(text, result);
}

}  // namespace

Outcome<> run_group_list(ClientSession& session, const ListGroupsOptions& options) {
  TRY(const auto groups, client::list_groups(session.cluster, session.deadline()));
  json::array rows;
  for (const client::GroupSummary& group : groups) rows.push_back(group_summary(group));
  if (options.omits_lag) return session.report(text_table(rows, {"group", "type", "state"}), rows);
  json::array shown;
  auto* row = rows.begin();
  for (const LagSum& lag : load_group_lags(session, groups)) shown.push_back(add_total_lag(lag, (row++)->as_object()));
  return session.report(text_table(shown, {"group", "type", "state", "lag"}), rows);
}

std::vector<Outcome<>> run_group_describe(ClientSession& session, client::Names groups) {
  const auto described = client::describe_groups(session.cluster, groups, session.deadline());
  const GroupsProgress progress = load_group_progress(session, existing_groups(described));
  std::vector<Outcome<>> outcomes;
  for (const std::string& group : groups) {
    const auto& found = described.at(group);
    if (found.has_value() && *found) {
      outcomes.push_back(report_group(session, **found, progress.at((*found)->summary.id)));
    } else {
      outcomes.emplace_back(found.has_error() ? found.error() : Failure{"group " + group + " does not exist"});
    }
  }
  return outcomes;
}

std::vector<Outcome<>> run_group_delete(ClientSession& session, client::Names groups) {
  const client::ResultsByName<> deleted = client::delete_groups(session.cluster, groups, session.deadline());
  std::vector<Outcome<>> outcomes;
  for (const std::string& group : groups) {
    outcomes.push_back(deleted.at(group).has_error()
                           ? deleted.at(group)
                           : session.report("Deleted group " + protocol::printable(group) + ".\n",
                                            json::object{{"group", group}, {"deleted", true}}));
  }
  return outcomes;
}

}  // namespace braid::broker
