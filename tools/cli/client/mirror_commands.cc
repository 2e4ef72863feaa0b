#include "tools/cli/client/mirror_commands.h"

#include <set>
#include <utility>

#include "broker/mirror/promotion.h"
#include "broker/mirror/status/mirror_report.h"
#include "protocol/base/printable.h"
#include "tools/cli/client/mirror_call.h"
#include "tools/cli/client/mirror_check.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {

namespace {

constexpr double kMirrorProgressSeconds = 2;

Outcome<MirrorReport> call_mirror(ClientSession& session, const MirrorRequest& request) {
  const client::Deadline deadline = session.deadline();
  int closed = 0;
  const auto attempt = [&] -> Outcome<MirrorReport> {
    TRY(MirrorResponse response, call_mirror_once(session, request, deadline, closed));
    return std::move(response.report);
  };
  // Promotion decides whether its request is repeated.
  return request.action == MirrorRequest::Action::kPromote ? attempt() : session.cluster.retry(deadline, attempt);
}

Outcome<MirrorReport> mirror_status(ClientSession& session, const std::vector<std::string>& topics) {
  MirrorRequest request;
  if (!topics.empty()) request.topics = topics;
  TRY(MirrorReport report, call_mirror(session, request));
  for (const std::string& name : topics)
    if (!report.topics.contains(name)) return Failure{"topic " + name + " is not mirrored"};
  return report;
}

std::string error_text(const MirrorError& error) { return error.empty() ? "" : error.cause + ": " + error.message; }

/// Empty if the source has no groups.
std::string mirror_groups_text(const MirrorGroupsReport& groups) {
  boost::json::array rows;
  for (const MirrorGroupReport& group : groups.listed) {
    boost::json::object row = mirror_group_json(group);
    row["error"] = error_text(group.error);
    rows.push_back(std::move(row));
  }
  std::string text;
  if (!rows.empty()) text = "\n" + text_table(rows, {"group", "type", "state", "offsets", "error"});
  if (groups.total() > std::ssize(rows)) {
    text += "\n" + std::to_string(rows.size()) + " of " + std::to_string(groups.total()) + " groups are shown";
    for (std::size_t i = 0; i < groups.counts.size(); ++i)
      text.append(i == 0 ? "; " : ", ")
          .append(std::to_string(groups.counts[i]))
          .append(" ")
          .append(kMirrorGroupStateNames[i]);
    text += '\n';
  }
  if (!groups.notice.empty()) text += "\n" + protocol::printable(groups.notice) + "\n";
  return text;
}

/// Sends the promotion's requests until it is complete. It prints the notices before the request that cannot be undone.
Outcome<> drive_promotion(ClientSession& session, Promotion& promotion) {
  double noted_at = client::seconds_now();
  std::set<std::string> printed;
  const auto print_new_notices = [&] {
    for (const MirrorNotice& notice : promotion.accepted().notices.list())
      if (printed.insert(notice.text()).second) session.note("warning: " + notice.text());
  };
  while (true) {
    const MirrorRequest request = promotion.request();
    if (request.action == MirrorRequest::Action::kPromote) print_new_notices();
    const double asked_at = client::seconds_now();
    const Outcome<MirrorReport> response = call_mirror(session, request);
    TRY(const bool is_done, promotion.advance(response, asked_at, client::seconds_now()));
    if (is_done) {
      print_new_notices();
      return {};
    }
    if (promotion.request().action != request.action && response.has_value()) continue;
    if (asked_at - noted_at >= kMirrorProgressSeconds) {
      noted_at = asked_at;
      session.note("waiting: " + promotion.waiting_for());
    }
    client::wait_for_events(-1, 0, promotion.pause_seconds());
  }
}

}  // namespace

Outcome<> run_mirror_status(ClientSession& session, const MirrorOptions& options) {
  TRY(const MirrorReport report, mirror_status(session, options.topics));
  boost::json::array rows;
  boost::json::array shown;
  for (const auto& [name, topic] : report.topics) {
    boost::json::object row = mirror_topic_json(name, topic);
    rows.push_back(row);
    row["error"] = topic.uncopied_offsets > 0 ? uncopied_offsets_text(topic) : error_text(topic.error);
    shown.push_back(std::move(row));
  }
  std::string text =
      text_table(shown, {"topic", "state", "partitions", "lag", "error"}) + mirror_groups_text(report.groups);
  if (!report.error.empty()) text += "\n" + protocol::printable(error_text(report.error)) + "\n";
  boost::json::array groups;
  for (const MirrorGroupReport& group : report.groups.listed) groups.push_back(mirror_group_json(group));
  boost::json::object status{{"topics", rows},
                             {"error", mirror_error_json(report.error)},
                             {"groups", groups},
                             {"group_counts", mirror_group_counts_json(report.groups)},
                             {"group_notice", nullptr}};
  if (!report.groups.notice.empty()) status["group_notice"] = report.groups.notice;
  return session.report(text, status);
}

Outcome<> run_mirror_promote(ClientSession& session, const MirrorOptions& options) {
  const boost::json::array warnings = warn_before_promotion(session, options);
  Promotion promotion({options.topics, options.force, session.options.timeout_seconds}, client::seconds_now());
  TRY_DO(drive_promotion(session, promotion));
  const MirrorReport& before = promotion.accepted();
  boost::json::array rows;
  for (const auto& [name, topic] : before.topics)
    rows.push_back(boost::json::object{{"topic", name},
                                       {"state", "promoted"},
                                       {"lag", mirror_topic_json(name, topic).at("lag")},
                                       {"aborted_transactions", topic.open_transactions()}});
  // Programs rely on an array of topics, so the notices cannot be its sibling.
  if (!before.notices.empty()) rows.front().as_object()["notices"] = before.notices.json();
  if (!warnings.empty()) rows.front().as_object()["warnings"] = warnings;
  return session.report(text_table(rows, {"topic", "state", "lag", "aborted_transactions"}), rows);
}

}  // namespace braid::broker
