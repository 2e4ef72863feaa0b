// The audit rules of the APIs that change groups, their members and their offsets.
#include <algorithm>
#include <boost/json/array.hpp>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/audit/results.h"
#include "broker/api/audit/standalone_commits.h"
#include "broker/api/audited_exchange.h"
#include "broker/api/node.h"
#include "broker/audit/limits.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/13_leave_group.h"
#include "protocol/messages/42_delete_groups.h"
#include "protocol/messages/47_offset_delete.h"
#include "protocol/messages/83_initialize_share_group_state.h"
#include "protocol/messages/85_write_share_group_state.h"
#include "protocol/messages/86_delete_share_group_state.h"
#include "protocol/messages/91_alter_share_group_offsets.h"
#include "protocol/messages/92_delete_share_group_offsets.h"
#include "protocol/messages/field_forms.h"

namespace braid::broker {
namespace {
namespace audited_groups {

using protocol::ErrorCode;

/// Collects a group's partitions into one entry per topic and error. A list that a line would cut continues in another.
class PartitionEntries {
 public:
  PartitionEntries(AuditedExchange& exchange, std::string_view group_id) : exchange_(exchange), group_id_(group_id) {}

  /// A deletion has no offset.
  void add(std::string_view topic, std::int32_t partition, std::optional<std::int64_t> offset, const ApiError& status) {
    const auto [place, is_new] = entries_.try_emplace({std::string(topic), status.error});
    AuditEntry& entry = place->second;
    if (is_new) {
      entry.status = status;
      entry.change["topic"] = topic;
      entry.change["partitions"].emplace_array();
      if (offset) entry.change["offsets"].emplace_array();
    }
    if (offset) entry.change["offsets"].as_array().emplace_back(*offset);
    boost::json::array& partitions = entry.change["partitions"].as_array();
    partitions.emplace_back(partition);
    if (partitions.size() == kAuditChangeLimits.members_max || entries_.size() == kAuditChangeLimits.members_max)
      record();
  }

  void record() {
    for (auto& each : entries_) exchange_.record(group_resource(group_id_), std::move(each.second));
    entries_.clear();
  }

 private:
  AuditedExchange& exchange_;
  const std::string_view group_id_;
  std::map<std::pair<std::string, ErrorCode>, AuditEntry> entries_;
};

/// An error of the whole response applies to all of its entries.
template <class Response, class Result>
ApiError status_within(const AuditedExchange& exchange, const Response& response, const Result* result) {
  return response.error_code != ErrorCode::kNone ? exchange.status_of(&response) : exchange.status_of(result);
}

std::string topic_name(const AuditedExchange& exchange, std::string_view name, const protocol::Uuid& id) {
  if (id.unset()) return std::string(name);
  const TopicImage* const topic = exchange.before().find(id);
  return topic != nullptr ? topic->name : protocol::to_text(id);
}

template <class Request, class Response>
void audit_share_state(AuditedExchange& exchange) {
  const auto request = exchange.request<Request>();
  const auto response = exchange.response<Response>();
  ResultIndex<std::pair<protocol::Uuid, std::int32_t>, typename Response::PartitionResult> results;
  for (const auto& topic : response.results)
    for (const auto& partition : topic.partitions) results.add({topic.topic_id, partition.partition}, partition);
  PartitionEntries entries(exchange, request.group_id);
  for (const auto& topic : request.topics) {
    const std::string name = topic_name(exchange, "", topic.topic_id);
    for (const auto& partition : topic.partitions) {
      std::optional<std::int64_t> offset;
      if constexpr (requires { partition.start_offset; }) offset = partition.start_offset;
      entries.add(name, partition.partition, offset,
                  exchange.status_of(results.find({topic.topic_id, partition.partition})));
    }
  }
  entries.record();
}

}  // namespace audited_groups
}  // namespace

bool is_offset_reset(RequestContext& context) {
  // Members commit all the time, so only the first two fields are read.
  protocol::Reader start(context.body);
  const bool is_flexible = context.head.api->flexible(context.version());
  static_cast<void>(is_flexible ? protocol::flexible_string(start, context.arena)
                                : protocol::classic_string(start, context.arena));
  if (start.i32() >= 0) return false;

  std::shared_ptr<StandaloneCommits>& commits = context.client.standalone_commits;
  if (commits == nullptr)
    commits = std::make_shared<StandaloneCommits>(context.node.lane.loop(), context.client, context.client_id);
  protocol::Reader in(context.body);
  protocol::Arena arena;
  protocol::OffsetCommitRequest request;
  if (!commits->has_deferred() && protocol::decode(in, context.version(), arena, request).has_value() &&
      commits->accept_progress(request, context.node.clock.now()))
    return false;
  commits->defer();
  return true;
}

bool confirm_offset_reset(AuditedExchange& exchange) {
  const auto request = exchange.request<protocol::OffsetCommitRequest>();
  StandaloneCommits& commits = *exchange.standalone_commits();
  commits.end_deferral();
  if (commits.accept_progress(request, exchange.node().clock.now())) return false;
  const auto has_committed = [](const auto& topic) {
    return std::ranges::any_of(topic.partitions,
                               [](const auto& each) { return each.error_code == protocol::ErrorCode::kNone; });
  };
  // A reset that is retried until its group is empty must not count as a consumer's progress.
  if (std::ranges::any_of(exchange.response<protocol::OffsetCommitResponse>().topics, has_committed))
    commits.observe(request, exchange.node().clock.now());
  return true;
}

void audit_offset_commit(AuditedExchange& exchange) {
  const auto request = exchange.request<protocol::OffsetCommitRequest>();
  const auto key_of = [](const auto& topic) { return std::pair(topic.name, topic.topic_id); };
  const auto results = results_by_partition(exchange.response<protocol::OffsetCommitResponse>().topics, key_of);
  audited_groups::PartitionEntries entries(exchange, request.group_id);
  for (const auto& topic : request.topics) {
    const std::string name = audited_groups::topic_name(exchange, topic.name, topic.topic_id);
    for (const auto& partition : topic.partitions) {
      const ApiError status = exchange.status_of(results.find({key_of(topic), partition.partition_index}));
      entries.add(name, partition.partition_index, partition.committed_offset, status);
    }
  }
  entries.record();
}

void audit_offset_delete(AuditedExchange& exchange) {
  using Response = protocol::OffsetDeleteResponse;
  const auto request = exchange.request<protocol::OffsetDeleteRequest>();
  const auto response = exchange.response<Response>();
  const auto results = results_by_partition(response.topics, &Response::Topic::name);
  audited_groups::PartitionEntries entries(exchange, request.group_id);
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions)
      entries.add(
          topic.name, partition.partition_index, std::nullopt,
          audited_groups::status_within(exchange, response, results.find({topic.name, partition.partition_index})));
  }
  entries.record();
}

bool is_member_removal(RequestContext& context) {
  protocol::Reader in(context.body);
  protocol::Arena arena;
  protocol::LeaveGroupRequest request;
  if (protocol::decode(in, context.version(), arena, request).has_error()) return false;
  // A member that leaves names only itself, by its member id. Java's admin client also says so in its reason.
  return request.members.size() > 1 || std::ranges::any_of(request.members, [](const auto& member) {
           return member.member_id.empty() || member.reason.value_or("").ends_with("removed by an admin");
         });
}

void audit_leave_group(AuditedExchange& exchange) {
  const auto request = exchange.request<protocol::LeaveGroupRequest>();
  const auto response = exchange.response<protocol::LeaveGroupResponse>();
  for (std::size_t i = 0; i < request.members.size(); ++i) {
    const auto& member = request.members[i];
    AuditEntry entry{.status = audited_groups::status_within(exchange, response, result_at(response.members, i))};
    if (!member.member_id.empty()) entry.change["member_id"] = member.member_id;
    if (member.group_instance_id) entry.change["instance_id"] = *member.group_instance_id;
    exchange.record(group_resource(request.group_id), std::move(entry));
  }
}

void audit_delete_groups(AuditedExchange& exchange) {
  using Response = protocol::DeleteGroupsResponse;
  const auto results =
      results_by_name(exchange.response<Response>().results, &Response::DeletableGroupResult::group_id);
  const auto request = exchange.request<protocol::DeleteGroupsRequest>();
  RequestSet<std::string_view> seen;
  for (const std::string_view id : request.groups_names)
    if (seen.insert(id).second) exchange.record(group_resource(id), {.status = exchange.status_of(results.find(id))});
}

void audit_alter_share_group_offsets(AuditedExchange& exchange) {
  using Response = protocol::AlterShareGroupOffsetsResponse;
  const auto request = exchange.request<protocol::AlterShareGroupOffsetsRequest>();
  const auto response = exchange.response<Response>();
  const auto results = results_by_partition(response.responses, &Response::Topic::topic_name);
  audited_groups::PartitionEntries entries(exchange, request.group_id);
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const auto* const result = results.find({topic.topic_name, partition.partition_index});
      entries.add(topic.topic_name, partition.partition_index, partition.start_offset,
                  audited_groups::status_within(exchange, response, result));
    }
  }
  entries.record();
}

void audit_delete_share_group_offsets(AuditedExchange& exchange) {
  const auto request = exchange.request<protocol::DeleteShareGroupOffsetsRequest>();
  const auto response = exchange.response<protocol::DeleteShareGroupOffsetsResponse>();
  for (std::size_t i = 0; i < request.topics.size(); ++i) {
    AuditEntry entry{.status = audited_groups::status_within(exchange, response, result_at(response.responses, i))};
    entry.change["topic"] = request.topics[i].topic_name;
    exchange.record(group_resource(request.group_id), std::move(entry));
  }
}

void audit_initialize_share_group_state(AuditedExchange& exchange) {
  audited_groups::audit_share_state<protocol::InitializeShareGroupStateRequest,
                                    protocol::InitializeShareGroupStateResponse>(exchange);
}

void audit_write_share_group_state(AuditedExchange& exchange) {
  audited_groups::audit_share_state<protocol::WriteShareGroupStateRequest, protocol::WriteShareGroupStateResponse>(
      exchange);
}

void audit_delete_share_group_state(AuditedExchange& exchange) {
  audited_groups::audit_share_state<protocol::DeleteShareGroupStateRequest, protocol::DeleteShareGroupStateResponse>(
      exchange);
}

}  // namespace braid::broker
