#include "storage/commitlog/maintenance/queue_review.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>

namespace braid::storage {
namespace {

constexpr std::chrono::seconds kQueueReviewInterval{1};
/// A review covers this many partitions, or a share of all, so that each one has its turn within 16 reviews.
constexpr std::size_t kQueuesReviewedAtOnceMin = 256;
constexpr std::size_t kQueueReviewsPerRound = 16;
/// Each group of conversions costs two checkpoints, so candidates are gathered for this long.
constexpr std::chrono::seconds kQueueAdmissionInterval{10};
constexpr std::chrono::seconds kQueueAdmissionBackOff{30};

bool should_convert_queue(const ShardPartition& partition, const QueueSettings& settings, const QueueContent& content,
                          std::int64_t free_bytes) {
  const QueueSetting setting = settings.of(partition.identity->topic);
  const QueueFormat current = partition.identity->queue_format.load();
  return is_automatic(setting) && choose_queue_format(setting, current, content, free_bytes) != current;
}

std::int64_t converted_queue_bytes(const ShardPartition& partition, const QueueContent& content) {
  return queue_size_bytes(other_format(partition.identity->queue_format.load()), content);
}

}  // namespace

QueueContent queue_content(const ShardPartition& partition) {
  const Offset begin = partition.queue.begin();
  QueueContent content{.offsets = partition.queue.end().value - begin.value};
  const PartitionSlices::Range living = partition.slices.living(begin);
  if (living.empty()) return content;
  const Slice first = living.front();
  const auto deleted = static_cast<double>(std::max(begin, first.first).value - first.first.value);
  const double share = deleted / static_cast<double>(first.last.value + 1 - first.first.value);
  content.batches = partition.living.entries - std::llround(share * first.entries);
  content.data_bytes = partition.living.bytes - std::llround(share * static_cast<double>(first.bytes));
  return content;
}

void QueueReview::note_change(const ShardPartition& partition) {
  if (partition.identity->awaits_review) return;
  const QueueContent content{.offsets = partition.queue.end().value - partition.queue.begin().value};
  const bool is_small = queue_size_bytes(QueueFormat::kRocketMq, content) <= kSmallQueueBytesMax;
  if (is_small && partition.identity->queue_format.load() == QueueFormat::kRocketMq) return;
  partition.identity->awaits_review = true;
  changed_.push_back(partition.id);
}

bool QueueReview::step(const QueueSettings& settings, protocol::Instant now) {
  if (now >= next_review_ && !changed_.empty()) {
    next_review_ = now + kQueueReviewInterval;
    std::size_t left = std::max(kQueuesReviewedAtOnceMin, state_.partitions().size() / kQueueReviewsPerRound + 1);
    for (; left > 0 && !changed_.empty(); --left, changed_.pop_front()) {
      const ShardPartition* const partition = state_.partition(changed_.front());
      if (partition == nullptr) continue;
      partition->identity->awaits_review = false;
      if (!partition->identity->name.empty() &&
          should_convert_queue(*partition, settings, queue_content(*partition), INT64_MAX))
        candidates_.insert(partition->id);
    }
  }
  if (candidates_.empty() || now < next_admission_) return false;
  next_admission_ = now + kQueueAdmissionInterval;
  return true;
}

std::vector<PartitionId> QueueReview::admit(const QueueSettings& settings, const std::set<PartitionId>& pending,
                                            std::int64_t free_bytes) {
  for (const PartitionId id : pending) {
    candidates_.erase(id);
    if (const ShardPartition* const partition = state_.partition(id); partition != nullptr && free_bytes > 0)
      free_bytes -= converted_queue_bytes(*partition, queue_content(*partition));
  }
  std::vector<PartitionId> admitted;
  std::erase_if(candidates_, [&](PartitionId id) {
    const ShardPartition* const partition = state_.partition(id);
    if (partition == nullptr) return true;
    const QueueContent content = queue_content(*partition);
    if (!should_convert_queue(*partition, settings, content, free_bytes))
      return !should_convert_queue(*partition, settings, content, INT64_MAX);
    free_bytes -= 2 * converted_queue_bytes(*partition, content);
    admitted.push_back(id);
    return true;
  });
  lacks_space_ = !candidates_.empty();
  return admitted;
}

void QueueReview::back_off(protocol::Instant now) { next_admission_ = now + kQueueAdmissionBackOff; }

}  // namespace braid::storage
