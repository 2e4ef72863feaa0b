#include "tools/cli/client/schedule_topics.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "broker/client/host_clock.h"
#include "broker/client/transactions.h"
#include "broker/config/resource_key.h"
#include "broker/config/time_text.h"
#include "broker/config/value.h"
#include "broker/schedule/partition_warnings.h"
#include "broker/transport/request_frame.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {

std::string schedule_setting(const client::TopicConfigs& configs, const std::string& key) {
  const auto found = configs.find(key);
  if (found != configs.end() && found->second.value) return std::string(trimmed(*found->second.value));
  return std::string(find_resource_key(ConfigResource::kTopic, key)->key.default_value.value_or(""));
}

namespace {

client::PreparedRequest prepare_describe_schedule(const std::string& topic) {
  return {frame_request(kDescribeScheduleApiKey, 0, encode_describe_schedule(topic)), {}};
}

Outcome<ScheduleDescription> to_schedule_description(protocol::ByteView frame) {
  constexpr std::size_t kCorrelationIdBytes = 4;
  auto description = decode_schedule_description(frame.subspan(kCorrelationIdBytes));
  if (description.has_error()) return Failure{"malformed schedule response"};
  TRY_DO(client::require_no_error("describe the schedule", description->error));
  return *std::move(description);
}

}  // namespace

Outcome<ScheduleDescription> request_schedule_description(ClientSession& session, std::int32_t broker_id,
                                                          const std::string& topic, const client::Deadline& deadline) {
  if (broker_id == client::kNoLeader) return Failure{"the partition has no leader", true};
  TRY(client::Connection* const leader, session.cluster.broker(broker_id, deadline));
  TRY(const auto frame,
      leader->exchange(prepare_describe_schedule(topic), deadline.within(client::kRequestSecondsMax)));
  return to_schedule_description(frame);
}

namespace {

constexpr double kScheduleLookupSeconds = 5;  // for what only adds to a result

Outcome<std::vector<ScheduleStatus>> request_schedule_status(ClientSession& session, std::int32_t leader_id,
                                                             const std::string& topic) {
  TRY(ScheduleDescription description, request_schedule_description(session, leader_id, topic, session.deadline()));
  return std::move(description.partitions);
}

/// Pipelines a DescribeSchedule request for each topic.
client::ResultsByName<ScheduleDescription> request_schedule_descriptions(ClientSession& session, std::int32_t broker_id,
                                                                         client::Names topics,
                                                                         const client::Deadline& deadline) {
  client::ResultsByName<ScheduleDescription> results;
  const auto exchange = [&] -> Outcome<> {
    if (broker_id == client::kNoLeader) return Failure{"the partition has no leader", true};
    TRY(client::Connection* const broker, session.cluster.broker(broker_id, deadline));
    std::vector<client::PreparedRequest> requests;
    for (const std::string& topic : topics) requests.push_back(prepare_describe_schedule(topic));
    const auto take = [&](std::size_t i, protocol::ByteView frame) -> Outcome<> {
      results.emplace(topics[i], to_schedule_description(frame));
      return {};
    };
    return broker->exchange_all(std::move(requests), take, deadline.within(client::kRequestSecondsMax));
  };
  client::complete_results(topics, exchange(), results);
  return results;
}

/// The transactional id is null unless a coordinator lists it for this user.
boost::json::value blocking_transaction_json(ClientSession& session, const ScheduleStatus& status) {
  if (!status.transaction) return nullptr;
  const std::int64_t producer_id = status.transaction->producer_id;
  const auto listed = client::list_transactions(session.cluster, std::span(&producer_id, 1),
                                                session.deadline().within(kScheduleLookupSeconds));
  boost::json::object transaction{
      {"producer_id", producer_id}, {"first_offset", status.transaction->first_offset}, {"transactional_id", nullptr}};
  if (listed.has_value() && !listed->empty()) transaction["transactional_id"] = listed->front().id;
  return transaction;
}

std::string schedule_status_text(const ScheduleStatus& status, const boost::json::value& transaction) {
  std::string text = status.is_loading ? "loading" : "ok";
  if (!status.problem.empty()) {
    text = "blocked: " + status.problem;
  } else if (status.transaction) {
    text += fmt::format(", with records behind the open transaction of producer {} at offset {}",
                        status.transaction->producer_id, status.transaction->first_offset);
  }
  const boost::json::string* const id = status.transaction ? transaction.at("transactional_id").if_string() : nullptr;
  if (id != nullptr) text += fmt::format(" (transactional id {})", std::string_view(*id));
  return text;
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
  topic_ = producer.topic;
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
  tombstones_cancel_ = schedule_setting(*configs, "schedule.tombstones") == "cancel";
  delay_ms_min_ = parse_integer(schedule_setting(*configs, "schedule.min.delay.ms")).value_or(0);
  const std::int64_t delay_ms = options_.delay_ms ? *options_.delay_ms : *options_.at_ms - client::wall_time_ms();
  if (delay_ms_min_ > 0 && delay_ms < delay_ms_min_)
    session.note(fmt::format("warning: the topic's schedule.min.delay.ms delays the records by {} ms, which is longer",
                             delay_ms_min_));
  else if (delay_ms < 0)
    session.note(
        fmt::format("warning: {} has passed, so the records are due at once", format_time_ms(*options_.at_ms)));
  return {};
}

bool DueStamp::tombstones_cancel(ClientSession& session) {
  if (!tombstones_cancel_) {
    const auto configs = client::describe_topic_configs(session.cluster, topic_, session.deadline());
    tombstones_cancel_ = configs.has_value() && !schedule_setting(*configs, "schedule.target").empty() &&
                         schedule_setting(*configs, "schedule.tombstones") == "cancel";
  }
  return *tombstones_cancel_;
}

void DueStamp::apply(ClientSession& session, client::OutgoingRecord& record) {
  if (!record.value && record.key && tombstones_cancel(session)) {
    if (++cancelling_count_ > 1) return;
    session.note(fmt::format(
        "warning: a tombstone cancels only in its own partition, and other clients may have sent its key to another "
        "one; `braid topic cancel {} --key KEY` cancels in all partitions",
        topic_));
    if (header_)
      session.note("warning: a tombstone cancels at once; to delay it, use a topic with schedule.tombstones=deliver");
    return;
  }
  if (!header_) return;
  const std::int64_t now_ms = client::wall_time_ms();
  const std::int64_t due_ms = options_.at_ms ? *options_.at_ms : now_ms + *options_.delay_ms;
  std::erase_if(record.headers, [this](const auto& header) { return header.first == *header_; });
  record.headers.emplace_back(*header_, std::to_string(due_ms));
  last_due_ms_ = delay_ms_min_ > 0 ? std::max(due_ms, now_ms + std::min(delay_ms_min_, INT64_MAX - now_ms)) : due_ms;
  ++stamped_count_;
}

std::string DueStamp::summary(boost::json::object& result) const {
  std::string text;
  if (last_due_ms_) {
    text = fmt::format(", {}due at {}", stamped_count_ > 1 && options_.delay_ms ? "the last " : "",
                       format_time_ms(*last_due_ms_));
    result["last_due_ms"] = *last_due_ms_;
  }
  if (cancelling_count_ == 0) return text;
  result["cancelling_tombstones"] = cancelling_count_;
  if (cancelling_count_ == 1)
    return text + ". 1 tombstone cancels the waiting records with its key in its partition, and is not delivered";
  return text +
         fmt::format(
             ". {} tombstones cancel the waiting records with their keys in their partitions, and are not delivered",
             cancelling_count_);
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
        row = schedule_json(*status);
        row["transaction"] = blocking_transaction_json(session, *status);
        schedule = row;
        if (status->next_due_ms) row["next_due"] = format_time_ms(*status->next_due_ms);
        row["status"] = schedule_status_text(*status, schedule.at("transaction"));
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

WarningsByTopic load_schedule_warnings(ClientSession& session,
                                       const client::ResultsByName<client::TopicConfigs>& configs) {
  // Only Braid has the key tag.header, and other brokers would log the request as an error. A user who may not read the
  // configuration may still describe the topic, and the cluster is probably Braid.
  std::vector<std::string> left;
  for (const auto& [topic, of_topic] : configs)
    if (of_topic.has_error() || of_topic->contains("tag.header")) left.push_back(topic);
  WarningsByTopic warnings;
  const client::Deadline deadline = session.deadline().within(kScheduleLookupSeconds);
  for (const std::int32_t broker_id : std::vector(session.cluster.live_brokers())) {  // any broker knows them
    if (left.empty()) break;
    for (auto& [topic, description] : request_schedule_descriptions(session, broker_id, left, deadline))
      if (description.has_value() && description->lists_waiting) warnings[topic] = std::move(description->warnings);
    std::erase_if(left, [&warnings](const std::string& topic) { return warnings.contains(topic); });
  }
  return warnings;
}

WarningsByTopic load_separated_key_warnings(ClientSession& session, client::Names topics, bool have_grown) {
  const auto configs = client::describe_topic_configs(session.cluster, topics, session.deadline());
  WarningsByTopic warnings = load_schedule_warnings(session, configs);
  if (!have_grown) return warnings;
  for (const auto& [topic, waiting] : count_waiting_records(session, configs))
    if (waiting > 0) warnings[topic].push_back(schedule_growth_warning(topic, waiting));
  return warnings;
}

std::map<std::string, std::int64_t> count_waiting_records(ClientSession& session,
                                                          const client::ResultsByName<client::TopicConfigs>& configs) {
  std::vector<std::string> schedules;
  for (const auto& [topic, of_topic] : configs)
    if (of_topic.has_value() && !schedule_setting(*of_topic, "schedule.target").empty()) schedules.push_back(topic);
  std::map<std::int32_t, std::vector<std::string>> by_leader;
  for (const auto& [name, topic] : client::find_topics(session.cluster, schedules, session.deadline()))
    if (topic.has_value())
      for (const auto& entry : topic->by_leader(topic->all_partitions())) by_leader[entry.first].push_back(name);
  std::map<std::string, std::int64_t> counts;
  for (const auto& [leader_id, led] : by_leader) {
    for (const auto& [topic, description] :
         request_schedule_descriptions(session, leader_id, led, session.deadline())) {
      std::int64_t& waiting = counts[topic];
      if (description.has_error() || std::ranges::any_of(description->partitions, &ScheduleStatus::is_loading))
        session.note(fmt::format("warning: not all waiting records of {} could be counted", topic));
      if (description.has_error()) continue;
      for (const ScheduleStatus& status : description->partitions) waiting += status.waiting;
    }
  }
  return counts;
}

}  // namespace braid::broker
