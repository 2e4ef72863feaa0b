#include "tools/cli/client/mirror_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "broker/mirror/causes.h"
#include "broker/mirror/mirror_report.h"
#include "broker/transport/request_frame.h"
#include "protocol/base/printable.h"
#include "tools/cli/client/text_table.h"

namespace braid::broker {

namespace {

constexpr double kMirrorPollSeconds = 0.1;
constexpr double kMirrorProgressSeconds = 2;
/// The source's end offsets must stand still for this long after the mirror has caught up.
constexpr double kMirrorQuietSeconds = 1;

Outcome<MirrorReport> call_mirror(ClientSession& session, const MirrorRequest& request) {
  constexpr std::size_t kCorrelationIdBytes = 4;
  const client::Deadline deadline = session.deadline();
  int closed = 0;
  return session.cluster.retry(deadline, [&]() -> Outcome<MirrorReport> {
    TRY(client::Connection* const broker, session.cluster.any_broker(deadline));
    client::PreparedRequest prepared(frame_request(kMirrorApiKey, 0, encode_mirror_request(request)), {});
    const auto frame = broker->exchange(std::move(prepared), deadline.within(client::kRequestSecondsMax));
    // A broker closes the connection if it does not know a request.
    if (frame.has_error() && ++closed == 3)
      return Failure{frame.error().message + "; the server must be a Braid that supports mirroring"};
    if (frame.has_error()) return frame.error();
    auto response = decode_mirror_response(frame->subspan(kCorrelationIdBytes));
    if (response.has_error()) return Failure{"malformed mirror response"};
    const bool promotes = request.action == MirrorRequest::Action::kPromote || request.refresh;
    TRY_DO(client::require_no_error(promotes ? "promote" : "get the mirror's status", response->error_code,
                                    response->error_message));
    return std::move(response->report);
  });
}

Outcome<MirrorReport> mirror_status(ClientSession& session, const std::vector<std::string>& topics, bool refresh) {
  MirrorRequest request{.refresh = refresh};
  if (!topics.empty()) request.topics = topics;
  TRY(MirrorReport report, call_mirror(session, request));
  for (const std::string& name : topics)
    if (!report.topics.contains(name)) return Failure{"topic " + name + " is not mirrored"};
  return report;
}

std::string error_text(const MirrorError& error) { return error.empty() ? "" : error.cause + ": " + error.message; }

/// Decides from a series of reports when a promotion loses nothing.
class PromotionCheck {
 public:
  /// `asked_at` is when the report was requested. Fails if the promotion must be refused.
  Outcome<bool> is_ready(const MirrorReport& report, double asked_at) {
    lag_ = 0;
    obstacle_ = error_text(report.error);
    bool has_lag = false;
    bool has_topics = false;
    std::int64_t age_ms = report.refresh_age_ms;
    for (const auto& [name, topic] : report.topics) {
      if (topic.phase != MirrorPhase::kMirroring) continue;
      TRY_DO(check_topic(name, topic, asked_at));
      has_topics = true;
      has_lag = has_lag || topic.lag() != 0;
      lag_ += std::min(topic.reported_lag().value_or(0), INT64_MAX - lag_);
      age_ms = std::max(age_ms, topic.age_ms());
      if (!topic.error.empty()) obstacle_ = "topic " + name + ": " + error_text(topic.error);
    }
    if (!has_topics && !report.topics.empty()) return true;
    if (!report.error.empty() && !is_transient(report.error)) return Failure{error_text(report.error)};
    if (has_lag || !caught_up_at_) caught_up_at_ = has_lag ? std::nullopt : std::optional(client::seconds_now());
    if (!caught_up_at_ || !is_after(age_ms, asked_at, *caught_up_at_ + kMirrorQuietSeconds)) return false;
    for (const auto& [name, topic] : report.topics)
      if (topic.phase == MirrorPhase::kMirroring && topic.open_transactions() > 0)
        return Failure{
            fmt::format("topic {} has {} open transaction(s) on the source", name, topic.open_transactions())};
    return obstacle_.empty();
  }

  bool has_caught_up() const { return caught_up_at_.has_value(); }
  std::int64_t lag() const { return lag_; }
  std::string waiting_for() const {
    if (!obstacle_.empty()) return obstacle_;
    return lag_ > 0 ? fmt::format("{} offsets to copy", lag_) : "checking the source a last time";
  }

 private:
  static bool is_after(std::int64_t age_ms, double asked_at, double time) {
    return asked_at - static_cast<double>(age_ms) / 1000 >= time;
  }

  Outcome<> check_topic(const std::string& name, const MirrorTopicReport& topic, double asked_at) {
    if (!topic.error.empty() && !is_transient(topic.error))
      return Failure{"topic " + name + " has stopped: " + error_text(topic.error)};
    for (const auto& [index, partition] : topic.partitions) {
      if (!is_after(partition.age_ms, asked_at, began_at_)) continue;
      if (partition.source_end > first_ends_.try_emplace({name, index}, partition.source_end).first->second)
        return Failure{
            fmt::format("partition {}-{} is still being written on the source; stop its producers", name, index)};
    }
    return {};
  }

  const double began_at_ = client::seconds_now();
  std::map<std::pair<std::string, std::int32_t>, std::int64_t> first_ends_;
  std::optional<double> caught_up_at_;
  std::int64_t lag_ = 0;
  std::string obstacle_;
};

/// The timeout starts again whenever the lag falls.
Outcome<MirrorReport> await_promotable(ClientSession& session, const std::vector<std::string>& topics) {
  PromotionCheck check;
  client::Deadline deadline = session.deadline();
  std::int64_t lag = 0;
  double noted_at = client::seconds_now();
  for (bool is_first = true;; is_first = false) {
    const double asked_at = client::seconds_now();
    TRY(MirrorReport report, mirror_status(session, topics, is_first || check.has_caught_up()));
    const Outcome<bool> ready = check.is_ready(report, asked_at);
    if (ready.has_error())
      return Failure{"refused: " + ready.error().message + ". Nothing was promoted; --force overrides this"};
    if (*ready) return report;
    if (check.lag() < std::exchange(lag, check.lag())) deadline = session.deadline();
    if (const Outcome<> in_time = deadline.check("the mirror"); in_time.has_error())
      return Failure{in_time.error().message + ": " + check.waiting_for() +
                     ". Nothing was promoted; --force overrides this"};
    if (asked_at - noted_at >= kMirrorProgressSeconds) {
      noted_at = asked_at;
      session.note("waiting: " + check.waiting_for());
    }
    client::wait_for_events(-1, 0, kMirrorPollSeconds);
  }
}

}  // namespace

Outcome<> run_mirror_status(ClientSession& session, const MirrorOptions& options) {
  TRY(const MirrorReport report, mirror_status(session, options.topics, false));
  boost::json::array rows;
  boost::json::array shown;
  for (const auto& [name, topic] : report.topics) {
    boost::json::object row = mirror_topic_json(name, topic);
    rows.push_back(row);
    row["error"] = error_text(topic.error);
    shown.push_back(std::move(row));
  }
  std::string text = text_table(shown, {"topic", "state", "partitions", "lag", "error"});
  if (!report.error.empty()) text += "\n" + protocol::printable(error_text(report.error)) + "\n";
  return session.report(text, boost::json::object{{"topics", rows}, {"error", mirror_error_json(report.error)}});
}

Outcome<> run_mirror_promote(ClientSession& session, const MirrorOptions& options) {
  TRY(const MirrorReport before,
      options.force ? mirror_status(session, options.topics, false) : await_promotable(session, options.topics));
  std::vector<std::string> names;
  boost::json::array rows;
  for (const auto& [name, topic] : before.topics) {
    if (topic.partition_count == 0 && !options.topics.empty()) return Failure{"topic " + name + " has no local copy"};
    if (topic.partition_count == 0) {
      session.note("warning: topic " + name + " has no local copy");
      continue;
    }
    names.push_back(name);
    rows.push_back(boost::json::object{{"topic", name},
                                       {"state", "promoted"},
                                       {"lag", mirror_topic_json(name, topic).at("lag")},
                                       {"aborted_transactions", topic.open_transactions()}});
  }
  if (names.empty()) return Failure{"no topic is mirrored"};
  TRY_DO(call_mirror(session, {MirrorRequest::Action::kPromote, false, names}));
  const Outcome<> done = session.deadline().poll("the topics to become writable", [&]() -> Outcome<bool> {
    TRY(const MirrorReport now, mirror_status(session, names, false));
    return std::ranges::all_of(now.topics,
                               [](const auto& entry) { return entry.second.phase == MirrorPhase::kPromoted; });
  });
  if (done.has_error())
    return Failure{done.error().message + "; the promotion has begun, and the brokers will complete it"};
  return session.report(text_table(rows, {"topic", "state", "lag", "aborted_transactions"}), rows);
}

}  // namespace braid::broker
