#include "tools/cli/client/waiting_commands.h"

#include <fmt/core.h>

#include <algorithm>
#include <boost/json/object.hpp>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/client/host_clock.h"
#include "broker/client/producer.h"
#include "broker/config/time_text.h"
#include "broker/transport/request_frame.h"
#include "protocol/base/hex.h"
#include "protocol/base/utf8.h"
#include "tools/cli/client/schedule_topics.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {
namespace {

/// Other brokers close the connection on a private request. A user who may not read the configuration learns of a wrong
/// topic from the leaders.
Outcome<client::TopicMetadata> find_schedule_topic(ClientSession& session, const std::string& name) {
  TRY(client::TopicMetadata topic, session.find_topic(name));
  const auto configs = client::describe_topic_configs(session.cluster, name, session.deadline());
  if (configs.has_value() && schedule_setting(*configs, "schedule.target").empty())
    return Failure{fmt::format("{} is not a schedule topic", name)};
  return topic;
}

/// A leader of an earlier release cannot search, so each of its schedule partitions is reported as inexact.
Outcome<WaitingResponse> request_waiting(ClientSession& session, std::int32_t leader_id, const WaitingRequest& request,
                                         const client::Deadline& deadline) {
  constexpr std::size_t kCorrelationIdBytes = 4;
  TRY(const ScheduleDescription description, request_schedule_description(session, leader_id, request.topic, deadline));
  if (!description.lists_waiting) {
    WaitingResponse unknown;
    for (const ScheduleStatus& status : description.partitions) unknown.partitions.push_back({status.partition, false});
    return unknown;
  }
  TRY(client::Connection* const leader, session.cluster.broker(leader_id, deadline));
  client::PreparedRequest prepared(frame_request(kListWaitingApiKey, 0, encode_waiting_request(request)), {});
  TRY(const auto frame, leader->exchange(std::move(prepared), deadline));
  auto response = decode_waiting_response(frame.subspan(kCorrelationIdBytes));
  if (response.has_error()) return Failure{"malformed schedule response"};
  TRY_DO(client::require_no_error(request.limit > 0 ? "list the waiting records" : "cancel", response->error,
                                  response->message));
  return *std::move(response);
}

struct LeadersResponse {
  WaitingResponse merged;
  Outcome<> failure;  // why a wanted partition is missing
};

/// Asks the leaders of the partitions once. It fails only if another attempt cannot help.
Outcome<LeadersResponse> ask_schedule_leaders(ClientSession& session, const WaitingRequest& request,
                                              const std::vector<std::int32_t>& wanted,
                                              const client::Deadline& deadline) {
  TRY(const client::TopicMetadata topic, session.cluster.topic(request.topic, client::IfMissing::kFail, deadline));
  LeadersResponse all;
  for (const auto& [leader_id, led] : topic.by_leader(wanted)) {
    auto response = request_waiting(session, leader_id, request, deadline.within(client::kRequestSecondsMax));
    if (response.has_error() && !response.error().retriable) return response.error();
    const std::string cause = response.has_error() ? response.error().message : "its scheduler is not ready";
    const WaitingResponse part = response.has_value() ? *std::move(response) : WaitingResponse();
    std::set<std::int32_t> missing(led.begin(), led.end());
    for (const WaitingCounts& counts : part.partitions)
      if (missing.erase(counts.partition) > 0) all.merged.partitions.push_back(counts);
    if (!missing.empty()) all.failure = Failure{fmt::format("partition {}: {}", *missing.begin(), cause), true};
    all.merged.records.insert(all.merged.records.end(), part.records.begin(), part.records.end());
    all.merged.has_more = all.merged.has_more || part.has_more;
  }
  // While a leader changes, two brokers may report the same records.
  std::ranges::sort(all.merged.records, {}, &WaitingRecord::position);
  const auto repeated = std::ranges::unique(all.merged.records, {}, &WaitingRecord::position);
  all.merged.records.erase(repeated.begin(), repeated.end());
  all.merged.trim(request.limit);
  return all;
}

void remove_answered(std::vector<std::int32_t>& partitions, const WaitingResponse& response) {
  std::set<std::int32_t> answered;
  for (const WaitingCounts& counts : response.partitions) answered.insert(counts.partition);
  std::erase_if(partitions, [&answered](std::int32_t index) { return answered.contains(index); });
}

boost::json::array partition_list(const std::vector<std::int32_t>& partitions) {
  boost::json::array list(partitions.begin(), partitions.end());
  return list;
}

/// A key that is not UTF-8 is in `key_hex`, as in `braid topic consume`.
void put_waiting_key(boost::json::object& object, const std::optional<std::string>& key) {
  if (key && !protocol::is_utf8(*key)) {
    object["key_hex"] = protocol::to_hex(protocol::as_bytes(*key));
  } else {
    object["key"] = key ? boost::json::value(*key) : boost::json::value();
  }
}

boost::json::object waiting_row(const WaitingRecord& record) {
  boost::json::object row{{"due_ms", record.position.due_ms},
                          {"partition", record.position.partition},
                          {"offset", record.position.offset},
                          {"state", kWaitingStateNames[static_cast<std::size_t>(record.state)]}};
  put_waiting_key(row, record.key);
  if (record.key && record.key->size() < record.key_size_bytes) row["key_size_bytes"] = record.key_size_bytes;
  return row;
}

std::string waiting_table(const std::vector<WaitingRecord>& records) {
  boost::json::array rows;
  for (const WaitingRecord& record : records) {
    boost::json::object row = waiting_row(record);
    row["due"] = format_time_ms(record.position.due_ms);
    if (record.key) row["key"] = *record.key + (row.contains("key_size_bytes") ? "..." : "");
    rows.push_back(std::move(row));
  }
  return text_table(rows, {"due", "partition", "offset", "state", "key"});
}

/// What the tombstones that were acknowledged have done.
struct Cancellation {
  void add(const WaitingCounts& counts) {
    cancelled += counts.cancellable;
    delivering += counts.delivering;
    if (counts.cancellable > 0) partitions.push_back(counts.partition);
    if (!counts.is_exact) uncounted.push_back(counts.partition);
    if (counts.first_due_ms <= client::wall_time_ms()) was_due = true;
  }

  std::int64_t cancelled = 0;
  std::int64_t delivering = 0;
  std::vector<std::int32_t> partitions;
  std::vector<std::int32_t> uncounted;
  bool was_due = false;
};

Outcome<> write_tombstones(ClientSession& session, const CancelOptions& options,
                           const std::vector<WaitingCounts>& partitions, const client::Deadline& deadline) {
  const auto needs_one = [](const WaitingCounts& counts) { return counts.cancellable > 0 || !counts.is_exact; };
  if (std::ranges::none_of(partitions, needs_one)) return {};
  client::Producer producer(session.cluster, {.topic = options.topic});
  TRY_DO(producer.start(deadline));
  for (const WaitingCounts& counts : partitions)
    if (needs_one(counts)) producer.add({.key = options.key, .partition = counts.partition});
  return producer.flush(deadline);
}

Outcome<> report_cancellation(ClientSession& session, const CancelOptions& options, Cancellation done,
                              const std::vector<std::int32_t>& unreached) {
  std::ranges::sort(done.partitions);
  std::ranges::sort(done.uncounted);
  boost::json::object result{{"topic", options.topic},
                             {"cancelled", done.cancelled},
                             {"partitions", partition_list(done.partitions)},
                             {"already_delivering", done.delivering},
                             {"uncounted_partitions", partition_list(done.uncounted)},
                             {"unreached_partitions", partition_list(unreached)}};
  put_waiting_key(result, options.key);
  std::string text = fmt::format("Cancelled {} waiting record{} in {}.\n", done.cancelled,
                                 done.cancelled == 1 ? "" : "s", options.topic);
  if (done.delivering > 0)
    text += fmt::format("{} record(s) cannot be cancelled, because their delivery has begun.\n", done.delivering);
  if (!done.uncounted.empty())
    text += fmt::format(
        "More may have been cancelled in partition(s) {}, which have an open transaction or a leader of an earlier "
        "release.\n",
        cell_text(partition_list(done.uncounted)));
  if (done.was_due) session.note("warning: a record was already due, so its delivery may have begun meanwhile");
  return session.report(text, result);
}

}  // namespace

Outcome<> run_topic_waiting(ClientSession& session, const WaitingOptions& options) {
  TRY(const client::TopicMetadata topic, find_schedule_topic(session, options.topic));
  const WaitingRequest request{options.topic, options.key, options.after, options.limit};
  std::vector<std::int32_t> missing = topic.all_partitions();
  const client::Deadline deadline = session.deadline();
  std::optional<WaitingResponse> page;
  Outcome<> asked = session.cluster.retry(deadline, [&] -> Outcome<> {
    TRY(LeadersResponse response, ask_schedule_leaders(session, request, missing, deadline));
    if (!page || response.merged.partitions.size() >= page->partitions.size()) page = std::move(response.merged);
    return response.failure;
  });
  if (!page) return asked;
  remove_answered(missing, *page);
  std::vector<std::int32_t> incomplete = missing;
  for (const WaitingCounts& counts : page->partitions)
    if (!counts.is_exact) incomplete.push_back(counts.partition);
  std::ranges::sort(incomplete);

  boost::json::array rows;
  for (const WaitingRecord& record : page->records) rows.push_back(waiting_row(record));
  boost::json::object result{{"topic", options.topic},
                             {"records", std::move(rows)},
                             {"next", nullptr},
                             {"incomplete_partitions", partition_list(incomplete)}};
  std::string text = waiting_table(page->records);
  if (page->has_more && !page->records.empty()) {
    result["next"] = page->records.back().position.text();
    text += fmt::format("More records wait. For the next page, add --after {}\n", page->records.back().position.text());
  }
  TRY_DO(session.report(text, result));
  if (asked.has_error()) return Failure{"the list is incomplete; " + asked.error().message};
  if (!incomplete.empty())
    session.note(fmt::format(
        "warning: records of partition(s) {} are missing, because too many wait behind an open transaction, or the "
        "leader runs an earlier release",
        cell_text(partition_list(incomplete))));
  return {};
}

Outcome<> run_topic_cancel(ClientSession& session, const CancelOptions& options) {
  TRY(const client::TopicMetadata topic, find_schedule_topic(session, options.topic));
  const WaitingRequest request{options.topic, options.key};
  std::vector<std::int32_t> remaining = topic.all_partitions();
  const client::Deadline deadline = session.deadline();
  Cancellation done;
  // A partition without a leader does not delay the tombstones of the others.
  Outcome<> finished = session.cluster.retry(deadline, [&] -> Outcome<> {
    TRY(const LeadersResponse response, ask_schedule_leaders(session, request, remaining, deadline));
    TRY_DO(write_tombstones(session, options, response.merged.partitions, deadline));
    for (const WaitingCounts& counts : response.merged.partitions) done.add(counts);
    remove_answered(remaining, response.merged);
    return response.failure;
  });
  if (finished.has_error() && std::ssize(remaining) == topic.partition_count()) return finished;
  TRY_DO(report_cancellation(session, options, std::move(done), remaining));
  if (finished.has_value()) return {};
  return Failure{fmt::format("records may still wait in partition(s) {}, so repeat the command; {}",
                             cell_text(partition_list(remaining)), finished.error().message)};
}

}  // namespace braid::broker
