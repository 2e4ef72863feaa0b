#include "storage/cleaner/retention/grace_period.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string>
#include <utility>

#include "storage/clock/limits.h"

namespace braid::storage {
namespace {

constexpr const char* kGraceAdvice =
    "Set log.cleaner.grace.ms=0 to end the grace period now, and delete that setting afterwards";

std::int64_t whole_ms_between(protocol::Instant from, protocol::Instant to) {
  return std::chrono::floor<std::chrono::milliseconds>(to - from).count();
}

std::string minutes_text(std::int64_t duration_ms) {
  return std::to_string(later_by(duration_ms, 59'999) / 60'000) + " minutes";
}

}  // namespace

GracePeriod::GracePeriod(StoreAccess& access, const protocol::Clock& clock)
    : access_(access), clock_(clock), ages_(access.host().ages()) {
  std::set<TopicId>& existing = initial_topics_.emplace();
  for (const PartitionId id : access.store().partitions()) {
    const PartitionView view = access.store().view(id);
    if (!existing.contains(view.topic) && access.host().cleanable({view.topic, view.queue}))
      existing.insert(view.topic);
  }
}

std::int64_t GracePeriod::now_ms() const { return ages_.now_ms() + whole_ms_between(ages_.instant(), clock_.now()); }

std::int64_t GracePeriod::left_ms() const {
  return std::max(hold_ ? grace_ms_ - hold_->elapsed_ms : 0, ages_.wait_left_ms());
}

GracePeriod::Change GracePeriod::update(AgeClock latest, std::int64_t grace_ms) {
  grace_ms_ = grace_ms;
  const Result<std::int64_t> start_jump_ms = initial_topics_ ? load(*initial_topics_, latest) : std::int64_t{0};
  if (start_jump_ms.has_error()) return {};
  const bool is_first = std::exchange(initial_topics_, std::nullopt).has_value();
  Change change{.jump_ms = *start_jump_ms};
  const AgeClock before = std::exchange(ages_, std::move(latest));
  const std::int64_t elapsed_ms = whole_ms_between(before.instant(), ages_.instant());
  uptime_ms_ += elapsed_ms;
  if (const std::int64_t step_ms = ages_.now_ms() - before.now_ms() - elapsed_ms; std::abs(step_ms) > kClockStepMsMax) {
    change.jump_ms += step_ms;
    report_jump(step_ms, false);
  }
  if (ages_.gap_ms() > before.gap_ms() || ages_.awaits_peers() != before.awaits_peers()) is_announced_ = false;

  change.has_ended = ages_.gap_ms() < before.gap_ms();
  if (hold_) hold_->elapsed_ms += elapsed_ms;
  if (hold_ && hold_->elapsed_ms >= grace_ms) {
    hold_.reset();
    change.has_ended = true;
  }
  is_holding_ = hold_.has_value();
  if (is_first || change.jump_ms != 0 || change.has_ended || is_save_due() ||
      ages_.state().corrections != before.state().corrections)
    save();
  if (change.has_ended && left_ms() == 0 && !is_unreported(before))
    access_.host().report(CleanerHost::Severity::kInfo,
                          "the grace period has ended: retention, compaction and offset expiry follow the clock");
  return change;
}

// A missing or damaged file counts as an upgrade, which is the safe side.
Result<std::int64_t> GracePeriod::load(const std::set<TopicId>& existing, AgeClock& latest) {
  const Result<CleanerState> saved = CleanerState::load(access_.store().relocated_files().file_system());
  const auto pass_on = [&] {
    access_.host().ages().inherit(saved->clock);
    latest = access_.host().ages();
  };
  if (saved.has_value()) TRY_DO(access_.host().on_lane(pass_on));
  if (!existing.empty()) hold_ = saved.has_value() ? saved->hold : CleanerState::Hold{.topics = existing};
  const std::int64_t downtime_ms = saved.has_value() ? ages_.now_ms() - saved->clock.now_ms : 0;
  downtime_ms_ = std::max<std::int64_t>(downtime_ms, 0);
  if (downtime_ms >= -kClockStepMsMax && downtime_ms <= kOrdinaryDowntimeMsMax) return 0;
  report_jump(downtime_ms, true);
  return downtime_ms;
}

void GracePeriod::finish() {
  if (initial_topics_) return;
  const protocol::Instant updated = ages_.instant();
  ages_.advance(clock_.wall_now(), clock_.now());
  if (hold_) hold_->elapsed_ms += whole_ms_between(updated, ages_.instant());
  save();
}

bool GracePeriod::is_unreported(const AgeClock& ages) const {
  return ages.awaits_peers() && !hold_ && uptime_ms_ < kUnreportedPeerWaitMs;
}

bool GracePeriod::is_save_due() const {
  std::int64_t waited_ms = hold_ ? hold_->elapsed_ms : INT64_MAX;
  for (const AgeClock::Jump& jump : ages_.state().jumps) waited_ms = std::min(waited_ms, jump.waited_ms);
  const std::int64_t interval_ms = waited_ms == INT64_MAX
                                       ? kClockSaveIntervalMs
                                       : std::clamp(waited_ms / 16, kWaitSaveIntervalMsMin, kWaitSaveIntervalMsMax);
  return uptime_ms_ - saved_at_ms_ >= interval_ms;
}

// If this fails, the next start finds a longer downtime, and repeats a part of the wait.
void GracePeriod::save() {
  saved_at_ms_ = uptime_ms_;
  const Result<void> saved = CleanerState{ages_.state(), hold_}.save(access_.store().relocated_files().file_system());
  if (saved.has_error() && save_warning_.admit(1, uptime_ms_))
    access_.host().report(CleanerHost::Severity::kWarning,
                          "cannot write " + std::string(kCleanerStatePath) + ": " + saved.error().message());
}

void GracePeriod::restrict(const TopicId& topic, CleaningPolicy& policy) const {
  if (!hold_ || !hold_->topics.contains(topic)) return;
  policy.retention = {};
  policy.compacts = false;
}

void GracePeriod::report_jump(std::int64_t jump_ms, bool is_at_start) {
  const std::string length = std::to_string((std::abs(jump_ms) + 500) / 1000) + " seconds";
  std::string text = (jump_ms > 0 ? "the clock has jumped forward by " : "the clock has jumped back by ") + length;
  if (is_at_start)
    text = jump_ms > 0 ? "the clock is more than a day ahead of the last run: a downtime or a clock change of " + length
                       : "the clock is behind the last run by " + length;
  access_.host().report(CleanerHost::Severity::kWarning, text);
}

void GracePeriod::report_cause() {
  if (hold_)
    access_.host().report(
        CleanerHost::Severity::kWarning,
        "cleaner-state was missing or damaged, as after an upgrade; retention and compaction are on hold for "
        "existing topics for another " +
            minutes_text(grace_ms_ - hold_->elapsed_ms) + ", and no group offsets expire. " + kGraceAdvice);
  if (ages_.awaits_peers())
    access_.host().report(
        CleanerHost::Severity::kWarning,
        "this broker has a new data directory, and has not learned from the other brokers whether the "
        "cluster was down for long. Check that they run and that all clocks agree within a minute");
  if (ages_.gap_ms() > 0)
    access_.host().report(CleanerHost::Severity::kWarning,
                          "a long downtime or a jump of the clock does not count toward the age of records, offsets "
                          "and producers for another " +
                              minutes_text(ages_.wait_left_ms()) +
                              ", or less where their retention is shorter; they keep expiring by uptime. " +
                              kGraceAdvice);
}

Result<void> GracePeriod::report(const Survey& survey, Retention& retention) {
  if (left_ms() == 0 || is_unreported(ages_)) return protocol::ok();
  CleanerHost& host = access_.host();
  if (access_.disk_pressure().eager && pressure_warning_.admit(1, uptime_ms_))
    host.report(CleanerHost::Severity::kWarning,
                std::string("the disk is nearly full, and the grace period after ") +
                    (hold_ ? "an upgrade or a damaged cleaner-state" : "a long downtime or a jump of the clock") +
                    " may keep expired records for another " + minutes_text(left_ms()) + ". " + kGraceAdvice);
  if (std::exchange(is_announced_, true)) return protocol::ok();
  report_cause();
  std::set<TopicId> announced;
  for (const SurveyedPartition& partition : survey) {
    const TopicId& topic = partition.entry.key.topic;
    const CleaningPolicy& policy = partition.policy;
    const bool is_held = hold_ && hold_->topics.contains(topic);
    // With a shorter retention, the records expire one by one before then.
    const bool waits = ages_.gap_ms() > 0 && policy.retention.ms >= ages_.wait_left_ms();
    if (!(is_held || waits) || announced.contains(topic) || partition.spans.empty()) continue;
    // Tiered storage names the topics that will lose remote records.
    if (partition.has_local_limits || partition.frees_full_disk) continue;
    const bool expires = retention.would_expire(partition, later_by(now_ms() + 1, left_ms()));
    TRY_DO(host.pause(0));  // a shutdown also makes the read fail
    if (!expires && !(is_held && policy.compacts)) continue;
    announced.insert(topic);
    const std::string setting = expires ? "retention.ms=" + std::to_string(policy.retention.ms) +
                                              ", retention.bytes=" + std::to_string(policy.retention.bytes)
                                        : "cleanup.policy=compact";
    host.report(CleanerHost::Severity::kWarning,
                "topic " + partition.topic_name + " will lose records when the grace period ends (" + setting + ")");
  }
  return protocol::ok();
}

}  // namespace braid::storage
