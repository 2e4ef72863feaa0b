#include "storage/cleaner/deadlines/log_deadlines.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/wire/reader.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/survey/policy.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

std::int64_t known_or_default(std::int64_t segment_ms) {
  return segment_ms == INT64_MAX ? kUnknownSegmentMs : segment_ms;
}

std::span<const LogPosition> files_from(std::span<const LogPosition> files, LogPosition first) {
  return {std::ranges::lower_bound(files, first), files.end()};
}

}  // namespace

protocol::Result<LogDeadlines> LogDeadlines::decode(protocol::ByteView numbers) {
  LogDeadlines decoded;
  if (numbers.empty()) return decoded;
  protocol::Reader in(numbers);
  decoded.active_file_ = LogPosition{in.i64()};
  decoded.active_since_ms_ = in.i64();
  decoded.slack_ms_ = in.i64();
  decoded.restored_end_ = decoded.noted_end_ = LogPosition{in.i64()};
  for (std::int64_t left = in.i64(); left > 0 && in.ok(); --left) {
    const LogPosition file{in.i64()};
    decoded.deadlines_[file] = in.i64();
  }
  for (std::int64_t left = in.i64(); left > 0 && in.ok(); --left) {
    const TopicId id = in.uuid();
    decoded.overdue_segment_bytes_[id] = in.i64();
  }
  while (in.ok() && in.remaining() > 0) {
    const TopicId id = in.uuid();
    const Topic& topic = decoded.topics_[id] = {in.i64(), LogPosition{in.i64()}, in.i64()};
    if (topic.segment_ms < 0) in.fail();
  }
  if (!in.ok() || decoded.slack_ms_ < 0) return make_error_code(StorageErrc::corrupt);
  return decoded;
}

NumberList LogDeadlines::encode() const {
  NumberList numbers;
  numbers.add({active_file_.value_or(LogPosition{0}).value, active_since_ms_, slack_ms_, noted_end_.value,
               std::ssize(deadlines_)});
  for (const auto& [file, deadline_ms] : deadlines_) numbers.add({file.value, deadline_ms});
  numbers.add({std::ssize(overdue_segment_bytes_)});
  for (const auto& [id, bytes] : overdue_segment_bytes_) {
    numbers.add_id(id);
    numbers.add({bytes});
  }
  for (const auto& [id, topic] : topics_) {
    numbers.add_id(id);
    numbers.add({topic.segment_ms, topic.first_file.value, topic.partitions});
  }
  return numbers;
}

std::vector<LogDeadlines::Loss> LogDeadlines::take_losses(const Survey& survey) {
  if (partitions_.size() > 2 * survey.size()) partitions_.clear();  // mostly of removed partitions
  std::vector<Loss> losses;
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    const Seen current{partition.dirty_begin(), erasure_ms(partition.configured), partition.truncations};
    if (partition.internal || current.lost_end.value == 0 || current.segment_ms == INT64_MAX) continue;
    const Seen before = std::exchange(partitions_[partition.id], current);
    // A lower segment.ms also applies to the earlier losses.
    const bool continues = current.truncations == before.truncations && current.segment_ms >= before.segment_ms;
    const Offset begin = continues ? before.lost_end : Offset{0};
    if (begin < current.lost_end) losses.push_back({index, begin, current.lost_end});
  }
  return losses;
}

void LogDeadlines::note_files(std::span<const LogPosition> files, std::int64_t segment_ms, std::int64_t now_ms) {
  const std::int64_t deadline_ms = later_by(now_ms, segment_ms);
  if (deadline_ms == INT64_MAX) return;
  for (const LogPosition file : files) {
    std::int64_t& earliest_ms = deadlines_.try_emplace(file, INT64_MAX).first->second;
    is_changed_ = is_changed_ || deadline_ms < earliest_ms;
    earliest_ms = std::min(earliest_ms, deadline_ms);
  }
}

void LogDeadlines::note_drops(const DroppedRecords& drops, LogPosition log_end, std::int64_t now_ms) {
  is_changed_ = is_changed_ || log_end < noted_end_;  // a power loss took the log's end, whose positions are reused
  noted_end_ = log_end;
  for (const auto& [id, drop] : drops) {
    const auto listed = topics_.find(id);
    const std::int64_t listed_ms = listed == topics_.end() ? INT64_MAX : listed->second.segment_ms;
    // A topic that was deleted during a move to this directory has taken its settings with it.
    const std::int64_t segment_ms = drop.segment_ms.value_or(listed_ms == INT64_MAX ? 0 : listed_ms);
    note_files(drop.files, segment_ms, now_ms);
    dropped_segment_ms_ = std::min(dropped_segment_ms_, segment_ms);
    if (listed != topics_.end()) listed->second.partitions -= drop.removed_partitions;
    is_changed_ = true;
  }
}

LogDeadlines::Topics LogDeadlines::list_topics(const Survey& survey) const {
  // Ids are random, so sorting them first is several times as fast as searching both maps for each.
  std::vector<std::pair<TopicId, std::size_t>> sorted;
  sorted.reserve(survey.size());
  for (std::size_t index = 0; index < survey.size(); ++index) sorted.emplace_back(survey[index].entry.key.topic, index);
  std::ranges::sort(sorted);
  Topics topics;
  auto listed = topics_.begin();
  for (const auto& [id, index] : sorted) {
    while (listed != topics_.end() && listed->first < id) ++listed;
    const Topic before = listed != topics_.end() && listed->first == id
                             ? listed->second
                             : Topic{.first_file = active_file_.value_or(LogPosition{0})};
    Topic& topic = topics.try_emplace(topics.end(), id, Topic{before.segment_ms, before.first_file})->second;
    const SurveyedPartition& partition = survey[index];
    topic.partitions += partition.represented;
    if (!partition.internal) topic.segment_ms = erasure_ms(partition.configured);
  }
  return topics;
}

// The last run may have ended between a drop and the next round.
void LogDeadlines::note_unrecorded_drops(const Round& round, const Topics& topics) {
  // An earlier release keeps no drops, and a full disk may have had no space for them.
  for (const auto& [id, before] : topics_) {
    const auto remaining = topics.find(id);
    if ((remaining == topics.end() ? 0 : remaining->second.partitions) < before.partitions)
      note_files(files_from(round.files, before.first_file), known_or_default(before.segment_ms), round.now_ms);
  }
  const auto segment_ms_of = [&](const TopicId& id, LogPosition file) {
    if (const auto current = topics.find(id); current != topics.end())
      return known_or_default(current->second.segment_ms);
    if (const auto before = topics_.find(id); before != topics_.end())
      return before->second.segment_ms == INT64_MAX ? 0 : before->second.segment_ms;  // as in note_drops()
    // Nothing is known about the settings of a topic that came and went since the last round.
    return file >= active_file_.value_or(round.files.back()) ? std::int64_t{0} : kUnknownSegmentMs;
  };
  for (const auto& [key, entry_end] : round.inherited)
    if (entry_end > *restored_end_) note_files({&key.first, 1}, segment_ms_of(key.second, key.first), round.now_ms);
}

void LogDeadlines::finish_round(const Round& round) {
  protocol::check(!round.files.empty() && std::ranges::is_sorted(round.files), "the log's files are listed in order");
  Topics topics = list_topics(round.survey);
  if (restored_end_) note_unrecorded_drops(round, topics);
  restored_end_.reset();

  // Nothing says any longer whose records a freed file holds, and they may be second copies of records that die later.
  std::int64_t segment_ms_min = std::exchange(dropped_segment_ms_, INT64_MAX);
  for (const auto& [id, topic] : topics) segment_ms_min = std::min(segment_ms_min, topic.segment_ms);
  for (const SpareFile& spare : round.spares) note_files({&spare.position, 1}, segment_ms_min, round.now_ms);
  const std::size_t erased = std::erase_if(deadlines_, [&](const auto& each) {
    return each.first < round.files.back() && !std::ranges::binary_search(round.files, each.first) &&
           std::ranges::find(round.spares, each.first, &SpareFile::position) == round.spares.end();
  });

  const bool has_rolled = std::exchange(active_file_, round.files.back()) != round.files.back();
  if (has_rolled || active_since_ms_ > round.now_ms) active_since_ms_ = round.now_ms;
  is_changed_ = is_changed_ || erased > 0 || has_rolled || topics != topics_;
  topics_ = std::move(topics);
  slack_ms_ = round.slack_ms;
}

void LogDeadlines::clock_jumped(std::int64_t from_ms, std::int64_t to_ms) {
  for (auto& [file, deadline_ms] : deadlines_) {
    const bool moves_along = to_ms < from_ms || deadline_ms < from_ms;
    deadline_ms = moves_along ? deadline_ms + (to_ms - from_ms) : std::max(deadline_ms, to_ms);
    is_changed_ = true;
  }
}

void LogDeadlines::note_segments(const Survey& survey, const std::map<std::string, std::int64_t>& overdue_bytes) {
  std::map<TopicId, std::int64_t> by_id;
  for (const SurveyedPartition& partition : survey)
    if (const auto found = overdue_bytes.find(partition.topic_name); found != overdue_bytes.end())
      by_id[partition.entry.key.topic] = found->second;
  is_changed_ = is_changed_ || by_id != overdue_segment_bytes_;
  overdue_segment_bytes_ = std::move(by_id);
}

bool LogDeadlines::is_overdue(LogPosition file, std::int64_t now_ms) const {
  const auto deadline = deadlines_.find(file);
  return deadline != deadlines_.end() && now_ms > later_by(deadline->second, slack_ms_);
}

}  // namespace braid::storage
