#include "tools/cli/client/remote_commands.h"

#include <fmt/format.h>
#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "broker/client/group_commits.h"
#include "broker/client/groups.h"
#include "broker/client/share_groups.h"
#include "broker/client/topics.h"
#include "broker/config/excerpt.h"
#include "broker/config/time_text.h"
#include "broker/runtime/random_uuid.h"
#include "broker/transport/request_frame.h"
#include "tools/cli/client/text_table.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {
namespace {

using RemoteAction = RemoteRequest::Action;

constexpr double kRemoteProgressSeconds = 2;
/// Few enough that their offsets are still current when the last of them is restored.
constexpr std::size_t kRestoredGroupsPerFetch = 100;

/// `closed` counts the connections that ended without a response, as they do if a broker does not know the request.
Outcome<RemoteResponse> call_remote_once(ClientSession& session, const RemoteRequest& request,
                                         const client::Deadline& deadline, int& closed) {
  constexpr std::size_t kCorrelationIdBytes = 4;
  TRY(client::Connection* const broker, session.cluster.any_broker(deadline));
  client::PreparedRequest prepared(frame_request(kRemoteApiKey, 0, encode_remote_request(request)), {});
  const auto frame = broker->exchange(std::move(prepared), client::Deadline(client::kRequestSecondsMax));
  if (frame.has_error() && ++closed == 3)
    return Failure{frame.error().message + "; the server must be a Braid that supports tiered storage"};
  if (frame.has_error()) return frame.error();
  auto response = decode_remote_response(frame->subspan(kCorrelationIdBytes));
  if (response.has_error()) return Failure{"malformed response"};
  if (response->error_code != protocol::ErrorCode::kNone)
    return Failure{response->error_message, response->error_code == protocol::ErrorCode::kThrottlingQuotaExceeded};
  return *std::move(response);
}

std::string remote_progress_text(const RemoteResponse& progress) {
  constexpr double kMiB = 1 << 20;
  if (progress.partitions == 0) return "waiting for the object store";
  std::string text =
      fmt::format("{}: {} of {} partitions", excerpt(progress.stage), progress.partitions_done, progress.partitions);
  if (progress.bytes > 0)
    text += fmt::format(", {:.1f} of {:.1f} MiB", static_cast<double>(progress.bytes_done) / kMiB,
                        static_cast<double>(std::max(progress.bytes, progress.bytes_done)) / kMiB);
  return text;
}

Outcome<RemoteReport> await_remote_job(ClientSession& session, RemoteRequest request) {
  request.job = random_uuid();
  request.retry_ms = static_cast<std::int64_t>(session.options.timeout_seconds * 1000);
  for (double noted_at = client::seconds_now();;) {
    const client::Deadline deadline = session.deadline();
    TRY_DO(deadline.check("the broker"));
    int closed = 0;
    TRY(RemoteResponse response,
        session.cluster.retry(deadline, [&] { return call_remote_once(session, request, deadline, closed); }));
    if (response.is_done) return std::move(response.report);
    if (client::seconds_now() - noted_at < kRemoteProgressSeconds) continue;
    noted_at = client::seconds_now();
    session.note(remote_progress_text(response));
  }
}

struct GroupRestoreCounts {
  std::int64_t restored = 0;
  std::int64_t lowered = 0;
  std::int64_t kept = 0;
};

using PresentCommits = client::ResultsByName<std::vector<client::GroupCommit>>;

/// The offsets that the consumer groups among these have in the cluster.
PresentCommits load_present_commits(ClientSession& session, std::span<const RestoredGroup> groups) {
  std::vector<client::GroupToFetch> wanted;
  for (const RestoredGroup& group : groups)
    if (!group.is_share) wanted.push_back({group.id});
  return wanted.empty() ? PresentCommits() : client::load_group_commits(session.cluster, wanted, session.deadline());
}

/// An offset that the group already has on a restored topic is newer than the saved one, and is kept.
Outcome<GroupRestoreCounts> restore_group_offsets(ClientSession& session, const RestoredGroup& group,
                                                  const PresentCommits& fetched, bool is_dry_run) {
  client::GroupOffsets present;
  if (!is_dry_run && group.is_share) {
    TRY(present, client::share_start_offsets(session.cluster, group.id, session.deadline()));
  } else if (!is_dry_run) {
    const auto& found = fetched.at(group.id);
    if (found.has_error()) return found.error();
    for (const client::GroupCommit& each : *found)
      if (each.offset >= 0) present[each.topic][each.partition] = each.offset;
  }
  GroupRestoreCounts counts;
  std::vector<client::GroupCommit> commits;
  for (const RestoredOffset& each : group.offsets) {
    if (present[each.topic].contains(each.partition)) {
      ++counts.kept;
      continue;
    }
    commits.push_back({each.topic, each.partition, each.offset, each.metadata});
    ++counts.restored;
    if (each.offset < each.saved_offset) ++counts.lowered;
  }
  if (is_dry_run || commits.empty()) return counts;
  if (group.is_share) {
    client::GroupOffsets starts;
    for (const client::GroupCommit& each : commits) starts[each.topic][each.partition] = each.offset;
    TRY_DO(client::alter_share_offsets(session.cluster, group.id, starts, session.deadline()));
    return counts;
  }
  const Outcome<> committed = client::commit_offsets(session.cluster, group.id, commits, session.deadline());
  if (committed.has_value()) return counts;
  TRY_DO(client::require_inactive(session.cluster, group.id, session.deadline()));  // names the likely cause
  return committed.error();
}

Outcome<> await_restored_topics(ClientSession& session, RemoteReport& report) {
  std::set<std::string> names;
  for (const boost::json::value& row : report.table("topics"))
    if (cell_text(row.at("status")).starts_with("restored")) names.insert(cell_text(row.at("topic")));
  for (const RestoredGroup& group : report.groups)
    for (const RestoredOffset& each : group.offsets) names.insert(each.topic);
  const std::vector<std::string> distinct(names.begin(), names.end());
  for (const client::Names batch : batches_of(distinct))
    for (const auto& [name, topic] : client::await_topics(session.cluster, batch, 1, session.deadline()))
      if (topic.has_error()) return topic.error();
  return {};
}

Outcome<> restore_groups(ClientSession& session, bool is_dry_run, RemoteReport& report) {
  if (!is_dry_run) TRY_DO(await_restored_topics(session, report));
  boost::json::array rows;
  double noted_at = client::seconds_now();
  PresentCommits fetched;
  for (const RestoredGroup& group : report.groups) {
    TRY_DO(session.deadline().check("the groups"));
    if (!is_dry_run && rows.size() % kRestoredGroupsPerFetch == 0) {
      const auto rest = std::span(report.groups).subspan(rows.size());
      fetched = load_present_commits(session, rest.first(std::min(rest.size(), kRestoredGroupsPerFetch)));
    }
    const Outcome<GroupRestoreCounts> outcome = restore_group_offsets(session, group, fetched, is_dry_run);
    if (outcome.has_error())
      report.problems.push_back(
          fmt::format("group '{}' did not get its offsets: {}", excerpt(group.id), outcome.error().message));
    const GroupRestoreCounts counts = outcome.has_value() ? *outcome : GroupRestoreCounts{};
    rows.push_back(boost::json::object{{"group", group.id},
                                       {"type", group.is_share ? "share" : "consumer"},
                                       {"restored", counts.restored},
                                       {"lowered", counts.lowered},
                                       {"kept", counts.kept}});
    if (client::seconds_now() - noted_at < kRemoteProgressSeconds) continue;
    noted_at = client::seconds_now();
    session.note(fmt::format("{} of {} groups", rows.size(), report.groups.size()));
  }
  report.table("groups") = std::move(rows);
  return {};
}

/// Prints the columns that end in `_at` as times. It is empty if the table has no rows.
std::string remote_table_text(const RemoteReport& report, const char* name,
                              std::initializer_list<std::string_view> columns) {
  const boost::json::value* const table = report.tables.if_contains(name);
  if (table == nullptr || !table->is_array() || table->get_array().empty()) return {};
  boost::json::array rows = table->get_array();
  for (boost::json::value& row : rows) {
    if (!row.is_object()) row.emplace_object();
    for (const std::string_view column : columns) {
      boost::json::value& cell = row.get_object()[column];
      if (column.ends_with("_at") && cell.is_int64()) cell = format_time_ms(cell.get_int64());
    }
  }
  return text_table(rows, columns) + "\n";
}

std::string remote_report_text(const RemoteRequest& request, const RemoteReport& report) {
  const std::string partitions =
      remote_table_text(report, "partitions",
                        {"topic", "partition", "start_offset", "end_offset", "objects", "bytes", "newest_record_at"});
  std::string text;
  switch (request.action) {
    case RemoteAction::kList:
      text = remote_table_text(report, "clusters", {"cluster", "this_cluster", "topics", "changed_at"}) +
             remote_table_text(report, "topics", {"cluster", "topic", "partitions", "views"}) + partitions;
      if (text.empty()) text = "The object store has no tiered topics.\n\n";
      if (const std::string rest = remote_table_text(report, "unfinished_restores", {"cluster", "topic", "folder"});
          !rest.empty())
        text += "Unfinished restores:\n" + rest;
      break;
    case RemoteAction::kVerify:
      text = remote_table_text(report, "topics", {"topic", "objects", "bytes", "problems"});
      if (text.empty()) text = "There are no tiered topics.\n\n";
      break;
    case RemoteAction::kAdopt:
      text = remote_table_text(report, "uploads",
                               {"topic", "partition", "start_offset", "end_offset", "action", "reason"}) +
             remote_table_text(report, "adopted_writers", {"writer"});
      if (!request.is_dry_run && report.problems.empty()) text += "The cluster has adopted its object store.\n\n";
      break;
    case RemoteAction::kRestore:
      text = partitions + remote_table_text(report, "groups", {"group", "type", "restored", "lowered", "kept"}) +
             remote_table_text(report, "topics", {"topic", "partitions", "views", "status"});
      break;
    case RemoteAction::kAbandon:
      text = remote_table_text(report, "abandoned", {"topic", "folder"});
      break;
  }
  if (const std::string rest = remote_table_text(report, "uncovered_topics", {"cluster", "topic"}); !rest.empty())
    text += "Not in the bucket, because they are not tiered:\n" + rest;
  if (request.is_dry_run) text += "This was a dry run, which changed nothing.\n\n";
  if (!text.empty()) text.pop_back();
  return text;
}

/// Tells the broker that the restored topics have their groups' offsets.
Outcome<> finish_restore(ClientSession& session, RemoteRequest request, RemoteReport& report) {
  request.stays_unfinished = false;
  const std::vector<std::string> given = std::exchange(request.topics, {});
  for (const boost::json::value& row : report.table("topics")) {
    if (!cell_text(row.at("status")).starts_with("restored")) continue;
    const std::string id = cell_text(row.at("topic_id"));
    request.topics.push_back(std::ranges::count(given, id) > 0 ? id : cell_text(row.at("topic")));
  }
  if (request.topics.empty() || request.is_dry_run) return {};
  TRY(const RemoteReport finished, await_remote_job(session, request));
  for (const std::string& problem : finished.problems)
    if (std::ranges::count(report.problems, problem) == 0) report.problems.push_back(problem);
  return {};
}

Outcome<RemoteReport> run_restore_job(ClientSession& session, RemoteRequest request) {
  request.stays_unfinished = true;
  TRY(RemoteReport report, await_remote_job(session, request));
  const std::size_t problems = report.problems.size();
  TRY_DO(restore_groups(session, request.is_dry_run, report));
  if (report.problems.size() == problems) TRY_DO(finish_restore(session, request, report));
  report.warnings.emplace_back(
      "records that the source had not uploaded are not restored, and new records reuse their offsets. Partitions end "
      "at different times, so a transaction can be restored in part");
  report.warnings.emplace_back(
      "the bucket holds no untiered topics, users, ACLs, quotas, transactional ids or configuration of groups and "
      "brokers");
  if (std::ranges::any_of(report.groups, &RestoredGroup::is_share))
    report.warnings.emplace_back(
        "share groups get only their start offsets, so they deliver all later records again, with new delivery counts");
  if (report.problems.empty() && !request.skips_lost && !request.is_dry_run)
    report.warnings.emplace_back("the source's objects stay in the bucket, and the restored topics do not need them");
  return report;
}

}  // namespace

Outcome<> run_remote_command(ClientSession& session, const RemoteRequest& request) {
  const bool restores = request.action == RemoteAction::kRestore;
  if (restores) client::catch_interrupts();
  Outcome<RemoteReport> report = restores ? run_restore_job(session, request) : await_remote_job(session, request);
  if (report.has_error() && restores && !request.is_dry_run &&
      (report.error().retriable || client::interrupt_signal() != 0))
    return Failure{report.error().message +
                   ". Topics may exist without their groups' offsets. Repeat the command to continue"};
  if (report.has_error()) return report.error();
  const std::string text = remote_report_text(request, *report);
  report->table("warnings") = boost::json::array(report->warnings.begin(), report->warnings.end());
  report->table("problems") = boost::json::array(report->problems.begin(), report->problems.end());
  TRY_DO(session.report(text, report->tables));
  for (const std::string& warning : report->warnings) session.note("warning: " + warning);
  for (const std::string& problem : report->problems) session.note(problem);
  if (!report->problems.empty()) session.exit_code = kExitFailure;
  return {};
}

}  // namespace braid::broker
