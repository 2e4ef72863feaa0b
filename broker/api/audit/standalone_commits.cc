#include "broker/api/audit/standalone_commits.h"

#include <algorithm>

#include "broker/api/audit/limits.h"
#include "broker/runtime/request_hash.h"

namespace braid::broker {

bool StandaloneCommits::is_consumer(std::string_view group_id, protocol::Instant now) {
  if (group_id != group_id_ || now - committed_at_ > kStandaloneCommitPauseMax) {
    group_id_ = group_id;
    progress_commits_ = 0;
    offsets_.clear();
  }
  committed_at_ = now;
  return progress_commits_ >= kAuditedProgressCommitsMax;
}

bool StandaloneCommits::is_consumer_progress(const protocol::OffsetCommitRequest& request, protocol::Instant now) {
  if (!is_consumer(request.group_id, now)) return false;
  observe(request);
  return is_consumer(request.group_id, now);
}

void StandaloneCommits::observe(const protocol::OffsetCommitRequest& request) {
  if (request.group_id != group_id_) return;  // a later request has named another group
  bool repeats = false;
  bool rewinds = false;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const std::size_t key = RequestHash()(topic.name, topic.topic_id, partition.partition_index);
      if (const auto known = offsets_.find(key); known != offsets_.end()) {
        repeats = true;
        rewinds = rewinds || partition.committed_offset < known->second;
        known->second = partition.committed_offset;
      } else if (offsets_.size() < kStandaloneOffsetsMax) {
        offsets_.emplace(key, partition.committed_offset);
      }
    }
  }
  if (repeats) progress_commits_ = rewinds ? 0 : std::min(progress_commits_ + 1, kAuditedProgressCommitsMax);
}

}  // namespace braid::broker
