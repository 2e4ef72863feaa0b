#include "storage/cleaner/erasure/log_erasure.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "storage/cleaner/limits.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/files/number_file.h"

namespace braid::storage {
namespace {

/// Among the partitions that have deleted or relocated records, because only those can have lost any to a hole.
std::int64_t shortest_erasure_ms(const Survey& survey) {
  std::int64_t shortest_ms = INT64_MAX;
  for (const SurveyedPartition& partition : survey)
    if (partition.entry.boundary.value > 0) shortest_ms = std::min(shortest_ms, erasure_ms(partition.configured));
  return shortest_ms;
}

}  // namespace

LogErasure::LogErasure(StoreAccess& access, const ShrinkingJob& shrinking)
    : access_(access), shrinking_(shrinking), inherited_(access.store().layout().drops()) {
  for (const auto& [key, entry_end] : inherited_)
    if (key.second == kUnknownTopics) replayed_sparse_files_.push_back(key.first);
  std::erase_if(inherited_, [](const auto& drop) { return drop.first.second == kUnknownTopics; });
  access_.store().changes().set_segment_ms_finder([&host = access.host()](const PartitionKey& key) {
    const std::optional<CleaningPolicy> policy = host.topic_policy(key);
    return policy ? std::optional(erasure_ms(*policy)) : std::nullopt;
  });
}

LogErasure::~LogErasure() { access_.store().changes().set_segment_ms_finder({}); }

Result<void> LogErasure::run_round(const CleanerRound& round) {
  const Survey& survey = round.survey;
  const std::int64_t now_ms = round.now_ms;
  RelocatingStore& cleaned = access_.store();
  const LayoutSpace& layout = cleaned.layout();
  if (!std::exchange(is_loaded_, true)) load();
  deadlines_.note_segments(survey, shrinking_.overdue_bytes_by_topic());
  if (layout.tail_bytes() == 0) {  // the layout has no shared files
    store();
    return access_.host().on_lane([&] { cleaned.changes().take_drops(); });
  }

  // What is deleted up to the first check may have expired at any time while the broker was down.
  const std::int64_t unchecked_ms = has_checked_retention_ ? 0 : round.downtime_ms;
  has_checked_retention_ = has_checked_retention_ || round.checks.retention;
  const std::vector<LogDeadlines::Loss> losses = deadlines_.take_losses(survey);
  TRY_DO(access_.visit_each(losses.size(), [&](std::size_t index) {
    const LogDeadlines::Loss& loss = losses[index];
    const SurveyedPartition& partition = survey[loss.partition];
    if (!layout.contains(partition.id)) return;  // its removal names the files
    const CleaningPolicy& policy = partition.configured;
    const std::int64_t passed_ms = policy.retention.ms >= 0 ? unchecked_ms : 0;
    deadlines_.note_files(layout.files_with(partition.id, loss.begin, loss.end),
                          std::max(erasure_ms(policy), passed_ms) - passed_ms, now_ms);
  }));
  std::vector<LogPosition> files;
  const auto look = [&] {
    // The last run has not stored the settings of a partition that only passed through this directory.
    for (const auto& [key, entry_end] : inherited_)
      if (const std::optional<CleaningPolicy> policy = access_.host().topic_policy({key.second, QueueId{0}}))
        deadlines_.note_files({&key.first, 1}, erasure_ms(*policy), now_ms);
    deadlines_.note_drops(cleaned.changes().take_drops(), cleaned.changes().end(), now_ms);
    for (const SharedFile& file : layout.shared_files()) files.push_back(file.position);
    spares_ = layout.spare_files();
  };
  TRY_DO(access_.host().on_lane(look));
  if (files.empty()) return protocol::ok();
  std::erase_if(replayed_sparse_files_, [&](LogPosition file) { return !std::ranges::binary_search(files, file); });
  if (!replayed_sparse_files_.empty())
    deadlines_.note_files(replayed_sparse_files_, shortest_erasure_ms(survey), now_ms);
  const std::int64_t slack_ms = std::max(round.settings.retention_interval_ms, kErasureMarginMs);
  deadlines_.finish_round({survey, files, spares_, inherited_, now_ms, slack_ms});
  inherited_.clear();
  store();
  if (deadlines_.is_changed()) return protocol::ok();
  return access_.host().on_lane([&] { cleaned.layout().forget_drops(deadlines_.noted_end()); });
}

void LogErasure::clock_jumped(std::int64_t from_ms, std::int64_t to_ms) {
  if (!std::exchange(is_loaded_, true)) load();
  deadlines_.clock_jumped(from_ms, to_ms);
  store();
}

void LogErasure::finish(std::int64_t now_ms) {
  // Before the first round, that would also mark the inherited drops as noted.
  if (!is_loaded_ || !inherited_.empty() || access_.store().layout().tail_bytes() == 0) return;
  StoreChanges& changes = access_.store().changes();
  deadlines_.note_drops(changes.take_drops(), changes.end(), now_ms);
  store();
}

void LogErasure::load() {
  const Result<Bytes> numbers = load_number_file(access_.store().layout().file_system(), kLogDeadlinesPath);
  Result<LogDeadlines> loaded = numbers.has_value() ? LogDeadlines::decode(*numbers) : numbers.error();
  if (loaded.has_value()) {
    deadlines_ = *std::move(loaded);
    return;
  }
  access_.host().report(CleanerHost::Severity::kWarning,
                        "cannot read " + std::string(kLogDeadlinesPath) + ": " + loaded.error().message() +
                            "; deleted records are erased within segment.ms from now, and those of deleted topics "
                            "when their files are freed");
}

// A full disk has its own messages. The next round tries again.
void LogErasure::store() {
  if (!deadlines_.is_changed()) return;
  const Result<void> stored =
      store_number_file(access_.store().layout().file_system(), kLogDeadlinesPath, deadlines_.encode());
  if (stored.has_value()) deadlines_.note_stored();
  const bool has_failed = stored.has_error() && !is_disk_full(stored);
  if (!std::exchange(has_failed_to_store_, has_failed) && has_failed)
    access_.host().report(CleanerHost::Severity::kWarning,
                          "cannot write " + std::string(kLogDeadlinesPath) + ": " + stored.error().message());
}

// With frequent checks, a segment is briefly overdue while it is being shrunk.
void LogErasure::report_segments(std::int64_t uptime_ms) {
  std::int64_t bytes = 0;
  for (const auto& [topic, overdue_bytes] : deadlines_.overdue_segment_bytes()) bytes += overdue_bytes;
  if (bytes == 0) return segments_overdue_since_ms_.reset();
  if (!segments_overdue_since_ms_) segments_overdue_since_ms_ = uptime_ms;
  if (uptime_ms - *segments_overdue_since_ms_ >= kErasureFollowUpMs && segment_warning_.admit(bytes, uptime_ms))
    access_.host().report(CleanerHost::Severity::kWarning,
                          "erasure is late: " + std::to_string(bytes) +
                              " bytes of deleted records remain in segments after their topics' segment.ms; "
                              "`braid inspect space` names the topics");
}

std::int64_t LogErasure::report_overdue(std::span<const FileUse> files, std::int64_t now_ms, std::int64_t uptime_ms) {
  report_segments(uptime_ms);
  std::int64_t bytes = 0;
  std::int64_t largest_bytes = 1;
  std::optional<LogPosition> oldest;
  const auto count = [&](LogPosition file, std::int64_t dead_bytes) {
    if (!deadlines_.is_overdue(file, now_ms)) return;
    bytes += std::max<std::int64_t>(dead_bytes, 1);
    oldest = std::min(oldest.value_or(file), file);
  };
  for (const FileUse& use : files) {
    largest_bytes = std::max(largest_bytes, use.file.bytes);
    count(use.file.position, use.dead_bytes());
  }
  for (const SpareFile& spare : spares_) count(spare.position, largest_bytes);
  if (oldest && overdue_warning_.admit(bytes, uptime_ms)) {
    const std::int64_t late_ms = now_ms - deadlines_.by_file().at(*oldest);
    access_.host().report(CleanerHost::Severity::kWarning,
                          "erasure is late: up to " + std::to_string(bytes) +
                              " bytes of deleted records remain in the CommitLog after their topics' segment.ms, in " +
                              log_file_path(*oldest) + " for " + std::to_string(late_ms / 1000) + " seconds; " +
                              (late_ms > uptime_ms ? "it was due before the broker started. If this persists, " : "") +
                              "check the free space, log.cleaner.io.max.bytes.per.second and the cleaner's errors");
  }
  return bytes;
}

}  // namespace braid::storage
