#include "storage/cleaner/retention/deletion_log.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"

namespace braid::storage {

DeletionLog::Pending& DeletionLog::add_range(const std::string& topic, QueueId queue, std::pair<Offset, Offset> range) {
  Pending& pending = pending_.try_emplace(topic, Pending{.sequence = ++sequence_}).first->second;
  auto& merged = pending.ranges.try_emplace(queue, range).first->second;
  merged = {std::min(merged.first, range.first), range.second};
  return pending;
}

void DeletionLog::note(const SurveyedPartition& partition, Offset begin, std::int64_t bytes,
                       const Expiry::Reasons& reasons) {
  Pending& topic = add_range(partition.topic_name, partition.entry.key.queue, {begin, partition.entry.start});
  topic.bytes += bytes;
  topic.has_local_limits = partition.has_local_limits;
  if (reasons.time) topic.retention_ms = partition.policy.retention.ms;
  if (reasons.size && partition.frees_full_disk) topic.freed_full_disk = true;
  if (reasons.size && !partition.frees_full_disk) topic.retention_bytes = partition.policy.retention.bytes;
  topic.expired_on_arrival = topic.expired_on_arrival || reasons.expired_on_arrival;
}

void DeletionLog::note_remote(const std::string& topic, QueueId queue, std::pair<Offset, Offset> range,
                              std::int64_t retention_ms, std::int64_t retention_bytes) {
  Pending& pending = add_range(topic, queue, range);
  pending.is_remote = true;
  if (retention_ms >= 0) pending.retention_ms = retention_ms;
  if (retention_bytes >= 0) pending.retention_bytes = retention_bytes;
}

std::vector<DeletionLog::Line> DeletionLog::take_lines(std::int64_t now_ms) {
  if (logged_.empty() || now_ms < interval_begin_ms_ || now_ms - interval_begin_ms_ >= kDeletionLogIntervalMs) {
    logged_.clear();
    interval_begin_ms_ = now_ms;
  }
  std::vector<decltype(pending_)::iterator> waiting;
  for (auto each = pending_.begin(); each != pending_.end(); ++each) {
    const auto logged = logged_.find(each->first);
    if (logged == logged_.end() || (each->second.expired_on_arrival && !logged->second)) waiting.push_back(each);
  }
  std::ranges::sort(
      waiting, {}, [](const auto& each) { return std::pair(!each->second.expired_on_arrival, each->second.sequence); });
  std::vector<Line> lines;
  for (const auto& each : waiting) {
    if (logged_.size() >= kLoggedTopicsPerIntervalMax) break;
    logged_[each->first] = each->second.expired_on_arrival;
    lines.push_back({each->second.expired_on_arrival, describe(each->first, each->second)});
    pending_.erase(each);
  }
  return lines;
}

std::string DeletionLog::describe(const std::string& topic, const Pending& deleted) {
  using std::to_string;
  const std::string amount = deleted.is_remote ? "remote records" : to_string(deleted.bytes) + " bytes";
  std::string text = "retention deleted " + amount + " of topic " + topic + " because of ";
  if (deleted.retention_ms >= 0) text += "retention.ms=" + to_string(deleted.retention_ms);
  if (deleted.retention_ms >= 0 && deleted.retention_bytes >= 0) text += deleted.is_remote ? " or " : " and ";
  if (deleted.retention_bytes >= 0) text += "retention.bytes=" + to_string(deleted.retention_bytes);
  const bool names_limit = deleted.retention_ms >= 0 || deleted.retention_bytes >= 0;
  if (names_limit && deleted.has_local_limits) text += " (for a tiered topic, these are its local limits)";
  if (names_limit && deleted.freed_full_disk) text += " and ";
  if (deleted.freed_full_disk) text += "a nearly full disk (the bucket keeps the records)";
  std::size_t count = 0;
  for (const auto& [queue, range] : deleted.ranges) {
    if (count == kLoggedPartitionsMax) break;
    text += (count++ == 0 ? ": offsets " : ", ") + to_string(range.first.value) + " to " +
            to_string(range.second.value - 1) + " of partition " + to_string(queue.value);
  }
  if (count < deleted.ranges.size())
    text += ", and more in " + to_string(deleted.ranges.size() - count) + " partitions";
  if (deleted.expired_on_arrival)
    text +=
        ". Some of these records had already expired when they arrived, because their timestamps are older than "
        "retention.ms. To keep such records, raise retention.ms or set message.timestamp.type=LogAppendTime";
  return text;
}

}  // namespace braid::storage
