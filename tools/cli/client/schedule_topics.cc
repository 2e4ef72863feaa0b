#include "tools/cli/client/schedule_topics.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <utility>
#include <vector>

#include "broker/client/host_clock.h"
#include "broker/config/resource_key.h"
#include "broker/config/time_text.h"
#include "broker/config/value.h"
#include "broker/schedule/schedule_status.h"
#include "broker/transport/request_frame.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {
namespace {

/// DescribeConfigs lists the schedule keys only where they are set.
std::string schedule_setting(const client::TopicConfigs& configs, const std::string& key) {
  const auto found = configs.find(key);
  if (found != configs.end() && found->second.value) return std::string(trimmed(*found->second.value));
  return std::string(find_resource_key(ConfigResource::kTopic, key)->key.default_value.value_or(""));
}

Outcome<std::vector<ScheduleStatus>> request_schedule_status(ClientSession& session, std::int32_t leader_id,
                                                             const std::string& topic) {
  constexpr std::size_t kCorrelationIdBytes = 4;
  if (leader_id == client::kNoLeader) return Failure{"the partition has no leader"};
  const client::Deadline deadline = session.deadline();
  TRY(client::Connection* const leader, session.cluster.broker(leader_id, deadline));
  client::PreparedRequest prepared(frame_request(kDescribeScheduleApiKey, 0, encode_describe_schedule(topic)), {});
  TRY(const auto frame, leader->exchange(std::move(prepared), deadline.within(client::kRequestSecondsMax)));
  auto description = decode_schedule_description(frame.subspan(kCorrelationIdBytes));
  if (description.has_error()) return Failure{"malformed schedule response"};
  TRY_DO(client::require_no_error("describe the schedule", description->error));
  return std::move(description->partitions);
}

/// The fields are those of the HTTP API.
boost::json::object schedule_json(const ScheduleStatus& status) {
  return {{"loading", status.is_loading},
          {"waiting", status.waiting},
          {"next_due_ms", status.next_due_ms ? boost::json::value(*status.next_due_ms) : boost::json::value()},
          {"lateness_ms", status.lateness_ms},
          {"last_lateness_ms", status.last_lateness_ms},
          {"problem", status.problem.empty() ? boost::json::value() : boost::json::value(status.problem)}};
}

}  // namespace

Outcome<> DueStamp::start(ClientSession& session, const client::ProducerOptions& producer) {
  if (!options_.delay_ms && !options_.at_ms) return {};
  const char* const flag = options_.delay_ms ? "--delay" : "--at";
  TRY_DO(session.find_topic(producer.topic));
  const auto configs = client::describe_topic_configs(session.cluster, producer.topic, session.deadline());
  if (configs.has_error())
    return Failure{fmt::format("{} needs the topic's configuration: {}", flag, configs.error().message)};
  if (schedule_setting(*configs, "schedule.target").empty())
    return Failure{fmt::format(
        "{0} needs a schedule topic, and {1} is not one, so the records would be delivered at once; create one with "
        "`braid topic create {1}-later --config schedule.target={1}` and produce to that",
        flag, producer.topic)};
  header_ = schedule_setting(*configs, "schedule.header");
  if (std::ranges::any_of(producer.headers, [this](const auto& header) { return header.first == *header_; }))
    return Failure{fmt::format("{} and --header both set the due time; use one of them", flag)};
  if (options_.at_ms && *options_.at_ms < client::wall_time_ms())
    session.note(
        fmt::format("warning: {} has passed, so the records are due at once", format_time_ms(*options_.at_ms)));
  return {};
}

void DueStamp::apply(client::OutgoingRecord& record) {
  if (!header_) return;
  last_due_ms_ = options_.at_ms ? *options_.at_ms : client::wall_time_ms() + *options_.delay_ms;
  std::erase_if(record.headers, [this](const auto& header) { return header.first == *header_; });
  record.headers.emplace_back(*header_, std::to_string(*last_due_ms_));
}

std::string describe_schedule(ClientSession& session, const client::TopicMetadata& topic,
                              const client::TopicConfigs& configs, boost::json::array& partitions) {
  if (schedule_setting(configs, "schedule.target").empty()) return {};
  boost::json::array rows(partitions.size());
  for (const auto& [leader_id, led] : topic.by_leader(topic.all_partitions())) {
    const auto statuses = request_schedule_status(session, leader_id, topic.name);
    std::map<std::int32_t, const ScheduleStatus*> reported;
    if (statuses.has_value()) {
      for (const ScheduleStatus& status : *statuses) reported[status.partition] = &status;
    }
    for (const std::int32_t index : led) {
      boost::json::value& schedule = partitions[static_cast<std::size_t>(index)].as_object()["schedule"];
      boost::json::object& row = rows[static_cast<std::size_t>(index)].emplace_object();
      if (const ScheduleStatus* const status = reported[index]) {
        schedule = row = schedule_json(*status);
        if (status->next_due_ms) row["next_due"] = format_time_ms(*status->next_due_ms);
        row["status"] = status->is_loading ? "loading" : "ok";
        if (!status->problem.empty()) row["status"] = "blocked: " + status->problem;
      } else {
        row["status"] = "unknown: " + (statuses.has_error() ? statuses.error().message : "the leader is changing");
      }
      row["partition"] = index;
      for (const char* const column : {"waiting", "next_due", "lateness_ms", "last_lateness_ms"})
        row.emplace(column, nullptr);
    }
  }
  return "\n" + text_table(rows, {"partition", "waiting", "next_due", "lateness_ms", "last_lateness_ms", "status"});
}

std::optional<std::int64_t> count_waiting_records(ClientSession& session, const std::string& topic) {
  const auto configs = client::describe_topic_configs(session.cluster, topic, session.deadline());
  if (configs.has_error() || schedule_setting(*configs, "schedule.target").empty()) return std::nullopt;
  const auto metadata = session.find_topic(topic);
  if (metadata.has_error()) return std::nullopt;
  std::int64_t waiting = 0;
  for (const auto& [leader_id, led] : metadata->by_leader(metadata->all_partitions())) {
    const auto statuses = request_schedule_status(session, leader_id, topic);
    if (statuses.has_error() || std::ranges::any_of(*statuses, &ScheduleStatus::is_loading))
      session.note(fmt::format("warning: not all waiting records of {} could be counted", topic));
    if (statuses.has_error()) continue;
    for (const ScheduleStatus& status : *statuses) waiting += status.waiting;
  }
  return waiting;
}

}  // namespace braid::broker
