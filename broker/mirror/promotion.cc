#include "broker/mirror/promotion.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "broker/mirror/limits.h"
#include "broker/mirror/status/causes.h"

namespace braid::broker {
namespace {

constexpr std::string_view kForcedNotice = "forced";
constexpr std::string_view kForcedTopicNotice = "forced_topic";
constexpr std::string_view kNoLocalCopyNotice = "no_local_copy";
constexpr std::string_view kGroupNotice = "group";

std::string cause_and_message(const MirrorError& error) {
  return error.empty() ? "" : error.cause + ": " + error.message;
}

/// A broker measures an age after the request was sent, so the event happened no earlier than this computes.
bool happened_since(std::int64_t age_ms, double asked_at, double time) {
  return asked_at - static_cast<double>(age_ms) / 1000 >= time;
}

bool has_mirroring_topic(const MirrorReport& report) {
  return std::ranges::any_of(report.topics,
                             [](const auto& entry) { return entry.second.phase == MirrorPhase::kMirroring; });
}

/// Names the groups that a promotion leaves behind, in whole or in part.
void add_group_notices(const MirrorGroupsReport& groups, MirrorNotices& notices) {
  std::int64_t unnamed = groups.count(MirrorGroupState::kWaiting) + groups.count(MirrorGroupState::kFailed);
  if (!groups.notice.empty()) notices.add(kGroupNotice, "", groups.notice);
  for (const MirrorGroupReport& group : groups.listed) {
    if (group.error.empty()) continue;
    notices.add(kGroupNotice, group.id, cause_and_message(group.error));
    --unnamed;
  }
  notices.add_omitted(kGroupNotice, unnamed);
}

}  // namespace

Promotion::Promotion(Options options, double now) : options_(std::move(options)), began_at_(now), progressed_at_(now) {}

MirrorRequest Promotion::request() const {
  MirrorRequest next;
  if (stage_ == Stage::kChecking) {
    next.refresh = is_first_request_ || options_.force || settled_at_.has_value();
    if (!options_.topics.empty()) next.topics = options_.topics;
    return next;
  }
  if (stage_ == Stage::kCommitting) next.action = MirrorRequest::Action::kPromote;
  next.topics.emplace();
  for (const auto& entry : accepted_.topics) next.topics->push_back(entry.first);
  return next;
}

Outcome<bool> Promotion::advance(const Outcome<MirrorReport>& response, double asked_at, double now) {
  pause_seconds_ =
      std::clamp(kMirrorPollPauseFactor * (now - asked_at), kMirrorPollPauseSecondsMin, kMirrorPollPauseSecondsMax);
  const Outcome<bool> done = step(response, asked_at, now);
  if (done.has_error()) return Failure{done.error().message + consequence()};
  if (*done || stage_ == Stage::kCommitting || now - progressed_at_ < options_.timeout_seconds) return *done;
  const bool can_force = stage_ == Stage::kChecking && !options_.force;
  return Failure{fmt::format("timed out after {} s without progress: {}{}{}", options_.timeout_seconds, waiting_for_,
                             consequence(), can_force ? "; --force overrides this" : "")};
}

std::string Promotion::consequence() const {
  if (stage_ == Stage::kCompleting) return "; the promotion has begun, and the brokers will complete it";
  if (may_have_begun_) return ". The promotion may have begun, which `braid mirror status` shows";
  return ". Nothing was promoted";
}

Outcome<bool> Promotion::step(const Outcome<MirrorReport>& response, double asked_at, double now) {
  if (response.has_error()) {
    if (stage_ == Stage::kCommitting) {
      // The source may move before the brokers are back, so the request is repeated only after another check.
      may_have_begun_ = true;
      stage_ = Stage::kChecking;
      settled_at_.reset();
    }
    if (!response.error().retriable) return response.error();
    waiting_for_ = response.error().message;
    return false;
  }
  if (stage_ == Stage::kCommitting) {
    stage_ = Stage::kCompleting;
    progressed_at_ = now;
    waiting_for_ = "the topics are not writable yet";
    return false;
  }
  const std::vector<std::string> names = request().topics.value_or(std::vector<std::string>());
  for (const std::string& name : names)
    if (!response->topics.contains(name)) return Failure{"topic " + name + " is not mirrored"};
  if (stage_ == Stage::kCompleting) {
    const std::int64_t count = std::ranges::count_if(
        response->topics, [](const auto& entry) { return entry.second.phase == MirrorPhase::kPromoted; });
    if (count > promoted_count_) progressed_at_ = now;
    promoted_count_ = std::max(promoted_count_, count);
    const bool is_done = count == std::ssize(response->topics);
    if (is_done) accepted_.notices.merge(response->notices);
    return is_done;
  }
  TRY_DO(check(*response, asked_at, now));
  return false;
}

Outcome<> Promotion::check(const MirrorReport& report, double asked_at, double now) {
  const bool has_notices = request().refresh;
  is_first_request_ = false;
  if (!has_mirroring_topic(report) && !accepted_.topics.empty()) {  // the request whose response was lost has worked
    stage_ = Stage::kCommitting;
    return {};
  }
  if (!has_mirroring_topic(report) && !report.topics.empty()) return accept(report);
  if (!options_.force) {
    const Outcome<bool> ready = loses_nothing(report, asked_at, now);
    if (ready.has_error()) return Failure{"refused: " + ready.error().message + " (--force overrides this)"};
    return *ready && has_notices ? accept(report) : Outcome<>();
  }
  waiting_for_ = "trying to copy the groups and the transactional ids a last time";
  const bool has_tried = happened_since(report.transactions_attempt_age_ms, asked_at, began_at_);
  const bool lacks_groups = report.error.cause != MirrorCause::kSourceUnavailable &&
                            !happened_since(report.groups.refresh_age_ms, asked_at, began_at_);
  const bool may_wait = now - began_at_ < std::min(kMirrorForcedWaitSeconds, options_.timeout_seconds);
  if (may_wait && (!has_tried || lacks_groups)) return {};
  MirrorReport forced = report;
  if (!has_tried)
    forced.notices.add(kForcedNotice, "",
                       "the last copy of the transactional ids did not finish in time, so recent ones may be missing");
  if (lacks_groups)
    forced.notices.add(kForcedNotice, MirrorCause::kOffsetsPending,
                       "the last copy of the groups did not finish in time, so recent offsets may be missing");
  if (!report.error.empty()) forced.notices.add(kForcedNotice, report.error.cause, report.error.message);
  for (const auto& [name, topic] : report.topics)
    if (topic.phase == MirrorPhase::kMirroring && topic.partition_count > 0 && !topic.error.empty() &&
        topic.error.cause != report.error.cause)
      forced.notices.add(kForcedTopicNotice, name, cause_and_message(topic.error));
  return accept(std::move(forced));
}

Outcome<bool> Promotion::loses_nothing(const MirrorReport& report, double asked_at, double now) {
  std::string obstacle = cause_and_message(report.error);
  std::int64_t lag = 0;
  std::int64_t age_ms = report.refresh_age_ms;
  bool has_lag = false;
  bool has_grown = false;
  for (const auto& [name, topic] : report.topics) {
    if (topic.phase != MirrorPhase::kMirroring) continue;
    TRY(const bool grew, follow_topic(name, topic, asked_at));
    has_grown = has_grown || grew;
    has_lag = has_lag || topic.lag() != 0;
    lag += std::min(topic.reported_lag().value_or(0), INT64_MAX - lag);
    age_ms = std::max(age_ms, topic.age_ms());
    if (!topic.error.empty()) obstacle = "topic " + name + ": " + cause_and_message(topic.error);
  }
  if (!report.error.empty() && !is_transient(report.error)) return Failure{cause_and_message(report.error)};
  waiting_for_ = lag > 0 ? fmt::format("{} offsets to copy", lag) : "checking the source a last time";
  if (settled_at_) follow_groups(report.groups, asked_at, now);
  // The last reading of many topics' configuration takes long, and may have to wait for the one before it.
  if (std::exchange(topic_progress_, report.topic_refresh_progress) != report.topic_refresh_progress && settled_at_ &&
      !happened_since(report.topic_refresh_age_ms, asked_at, *settled_at_ + kMirrorQuietSeconds))
    progressed_at_ = now;
  if (!obstacle.empty()) waiting_for_ = obstacle;
  if (has_grown) progressed_at_ = now;
  // Offsets are never copied beyond the records, so a copy that began before the last record arrived is not final.
  if (has_lag || has_grown) settled_at_.reset();
  if (!has_lag && !settled_at_) settled_at_ = now;
  if (!settled_at_ || !happened_since(age_ms, asked_at, *settled_at_ + kMirrorQuietSeconds)) return false;
  for (const auto& [name, topic] : report.topics)
    if (topic.phase == MirrorPhase::kMirroring && topic.open_transactions() > 0)
      return Failure{fmt::format("topic {} has {} open transaction(s) on the source", name, topic.open_transactions())};
  return obstacle.empty();
}

Outcome<bool> Promotion::follow_topic(const std::string& name, const MirrorTopicReport& topic, double asked_at) {
  if (!topic.error.empty() && !is_transient(topic.error))
    return Failure{"topic " + name + " has stopped: " + cause_and_message(topic.error)};
  bool has_grown = false;
  for (const auto& [index, partition] : topic.partitions) {
    SeenPartition& seen = partitions_[{name, index}];
    has_grown = has_grown || partition.end > seen.end;
    seen.end = std::max(seen.end, partition.end);
    if (!happened_since(partition.age_ms, asked_at, began_at_)) continue;
    if (!seen.first_source_end) seen.first_source_end = partition.source_end;
    if (partition.source_end > *seen.first_source_end)
      return Failure{
          fmt::format("partition {}-{} is still being written on the source; stop its producers", name, index)};
  }
  return has_grown;
}

void Promotion::follow_groups(const MirrorGroupsReport& groups, double asked_at, double now) {
  const bool has_advanced = std::exchange(group_progress_, groups.progress) != groups.progress;
  if (happened_since(groups.refresh_age_ms, asked_at, *settled_at_ + kMirrorQuietSeconds)) return;
  if (has_advanced) progressed_at_ = now;
  if (groups.listed.empty()) return;
  const MirrorGroupReport& first = groups.listed.front();
  waiting_for_ = first.state() == MirrorGroupState::kWaiting
                     ? "group '" + first.id + "': " + cause_and_message(first.error)
                     : fmt::format("copying {} group(s) a last time", groups.total());
}

Outcome<> Promotion::accept(MirrorReport report) {
  if (has_mirroring_topic(report)) add_group_notices(report.groups, report.notices);
  for (const auto& [name, topic] : report.topics) {
    if (topic.partition_count > 0) continue;
    if (!options_.topics.empty()) return Failure{"topic " + name + " has no local copy"};
    report.notices.add(kNoLocalCopyNotice, name, "the topic has no local copy");
  }
  std::erase_if(report.topics, [](const auto& entry) { return entry.second.partition_count == 0; });
  if (report.topics.empty()) return Failure{"no topic is mirrored"};
  accepted_ = std::move(report);
  stage_ = Stage::kCommitting;
  return {};
}

}  // namespace braid::broker
