#include "tools/cli/client/mirror_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "tools/cli/client/finding_text.h"
#include "tools/cli/client/mirror_call.h"
#include "tools/cli/client/text_table.h"
#include "tools/cli/exit_code.h"

namespace braid::broker {
namespace {

/// The source of a forced promotion may be lost, and its clients are waiting.
constexpr double kForcedCheckSeconds = 5;

/// The broker may spend `seconds` on the source, and then gets time to compare and respond.
Outcome<std::vector<Finding>> fetch_findings(ClientSession& session, double seconds) {
  MirrorRequest request;
  request.check_timeout_ms = static_cast<std::int32_t>(std::clamp<double>(seconds * 1000, 1, INT32_MAX));
  const client::Deadline deadline(seconds);
  int closed = 0;
  TRY(MirrorResponse response, session.cluster.retry(deadline, [&] {
    return call_mirror_once(session, request, client::Deadline(seconds + client::kRequestSecondsMax), closed);
  }));
  if (!response.findings) return Failure{"the broker's release cannot compare the clusters; upgrade it"};
  return *std::move(response.findings);
}

/// A promotion waits for a topic whose state is unknown, or refuses it. Its own notices name the groups and
/// transactional ids that its last copy leaves out.
bool concerns_promotion(const Finding& finding, const std::set<std::string>& topics) {
  const bool is_of_topic = finding.kind == FindingKind::kTopic || finding.kind == FindingKind::kTopicConfig;
  if (is_of_topic && !finding.item.empty() && !topics.empty() && !topics.contains(finding.item)) return false;
  if (finding.kind == FindingKind::kTopic && finding.status == FindingStatus::kUnknown && !finding.item.empty())
    return false;
  if (finding.kind == FindingKind::kTransactionalId) return false;
  if (finding.kind == FindingKind::kGroup && finding.status == FindingStatus::kNotCopied) return false;
  return finding.needs_action || finding.status == FindingStatus::kExcluded ||
         finding.status == FindingStatus::kNotCopied;
}

}  // namespace

Outcome<> run_mirror_check(ClientSession& session, const MirrorCheckOptions& options) {
  if (!session.options.json) session.note("reading the source");
  TRY(std::vector<Finding> findings, fetch_findings(session, session.options.timeout_seconds));
  std::int64_t known = 0;
  std::int64_t unknown = 0;
  for (Finding& each : findings) {
    each.needs_action = each.needs_action && std::ranges::count(options.ignored_kinds, each.kind) == 0;
    if (each.needs_action) (each.status == FindingStatus::kUnknown ? unknown : known) += each.count;
  }
  const std::string connection = connection_arguments(session.options);
  const boost::json::array counts = finding_counts(findings);
  const boost::json::object json{
      {"ready", known + unknown == 0}, {"counts", counts}, {"findings", findings_json(findings, connection)}};
  std::ranges::stable_partition(findings, [](const Finding& each) { return !each.needs_action; });
  std::string text =
      text_table(counts, {"kind", "copied", "not_copied", "active", "unknown", "excluded", "local"}) + "\n";
  for (const std::string& line : finding_lines(findings, connection, options.all)) text.append(line).append("\n");
  text += known + unknown == 0
              ? "\nNothing needs action.\n"
              : fmt::format("\nFindings that need action: {}. Unknown findings that may need it: {}.{}\n", known,
                            unknown, options.all ? "" : " With --all, every item is listed.");
  session.exit_code = known > 0 ? kExitUnhealthy : unknown > 0 ? kExitUnknown : kExitOk;
  return session.report(text, json);
}

boost::json::array warn_before_promotion(ClientSession& session, const MirrorOptions& options) {
  const double seconds = session.options.timeout_seconds;
  auto fetched = fetch_findings(session, options.force ? std::min(seconds, kForcedCheckSeconds) : seconds);
  std::vector<Finding> warnings;
  if (fetched.has_value()) {
    warnings = *std::move(fetched);
    const std::set<std::string> topics(options.topics.begin(), options.topics.end());
    std::erase_if(warnings, [&topics](const Finding& each) { return !concerns_promotion(each, topics); });
  } else {
    warnings.push_back({"check", std::string(FindingStatus::kUnknown), "", fetched.error().message, true});
  }
  const std::string connection = connection_arguments(session.options);
  for (const std::string& line : finding_lines(warnings, connection, false))
    session.note(line.starts_with(' ') ? line : "warning: " + line);
  return findings_json(warnings, connection);
}

}  // namespace braid::broker
