#include "broker/mirror/records/led_partitions.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/mirror/limits.h"
#include "broker/mirror/records/source_position.h"
#include "broker/mirror/status/causes.h"
#include "broker/partition/hosted_store.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {

LedPartition* LedPartitions::find(const Key& key) const {
  const auto found = all_.find(key);
  return found == all_.end() ? nullptr : found->second.get();
}

LedPartition& LedPartitions::add(const Partition& partition) {
  const std::int32_t index = partition.place().index;
  Pointer& led = all_[{partition.topic().id, index}];
  if (led != nullptr) return *led;
  led = std::make_shared<LedPartition>(
      LedPartition{partition.topic().id, partition.topic().name, index, partition.leader_epoch()});
  led->complete_at_ms = partition.settings().mirror->partition(index).complete_at_ms;
  return *led;
}

void LedPartitions::erase(const Key& key) {
  if (LedPartition* const led = find(key)) pause(*led);
  all_.erase(key);
}

void LedPartitions::resume(LedPartition& led, const Partition& partition, const client::PartitionMetadata& source) {
  led.run = ++version_;
  led.source_broker = source.leader;
  led.fetched_end = partition.view().end.value;
  led.fetched_epoch = source_epoch_before(partition.settings().mirror->partition(led.index).epochs, led.fetched_end);
  // A deposed leader of the source then refuses the request, instead of calling its shorter log a truncation.
  led.source_leader_epoch = source.leader_epoch < 0 ? -1 : std::max(source.leader_epoch, led.fetched_epoch);
  led.skip_to = -1;
  led.empty_fetches = 0;
}

void LedPartitions::pause(LedPartition& led) {
  if (led.is_paused()) return;
  led.run = ++version_;
  led.source_broker = client::kNoLeader;
  led.paused_at = context_.now();
}

void LedPartitions::fail(LedPartition& led, const MirrorError& error) {
  pause(led);
  led.error = {error.cause, fmt::format("partition {}: {}", led.index, error.message)};
  if (is_final(error) && stopping_.insert(led.topic_id).second)
    spawn(context_.loop(), stop_topic(led.topic_id, led.error));
  on_error_();
}

boost::asio::awaitable<void> LedPartitions::stop_topic(protocol::Uuid id, MirrorError error) {
  co_await yield_to(context_.loop());  // the caller may be iterating
  const std::set<protocol::Uuid> topics{id};
  const ChangeMirror stop = [&error](const TopicImage& /*topic*/, MirrorState& change) {
    if (!change.follows_source()) return false;
    change.stop = error;
    return true;
  };
  // After a failure the partition is resumed, and meets the same error again.
  static_cast<void>(co_await change_mirrors(context_.metadata, topics, stop));
  stopping_.erase(id);
}

Partition* LedPartitions::writable(const LedPartition& led) const {
  Partition* const partition = context_.registry.find(led.topic_id, led.index);
  if (partition == nullptr || !partition->is_writable() || partition->leader_epoch() != led.epoch) return nullptr;
  return partition->settings().mirror->follows_source() ? partition : nullptr;
}

MirrorError LedPartitions::start_gap(const LedPartition& led) const {
  const Partition* const partition = context_.registry.find(led.topic_id, led.index);
  if (partition == nullptr || led.source_start_max < 0 || partition->log_start().value <= led.source_start_max)
    return {};
  return mirror_error(MirrorCause::kRecordsMissing,
                      fmt::format("partition {}: the copy lacks the offsets {} to {}, which the source still has; "
                                  "delete the local topic to have it copied anew",
                                  led.index, led.source_start_max, partition->log_start().value - 1));
}

void LedPartitions::follow_commits(LedPartition& led) const {
  if (led.committed_end < led.source_end || led.trimmed_to < led.source_start) {
    Partition* const partition = writable(led);
    if (partition == nullptr) return;
    led.committed_end = partition->high_watermark().value;
    const storage::Offset start{std::min(led.source_start, led.committed_end)};
    if (partition->settings().tiering != nullptr) {
      partition->request_start(start);
    } else if (start.value > led.trimmed_to && partition->store().trim(*partition, start).has_value()) {
      led.trimmed_to = start.value;  // if the log has no space for this now, the next call tries again
    }
  }
  if (led.source_end < 0) return;
  if (led.awaited_end >= 0 && led.committed_end >= led.awaited_end) {
    led.complete_at_ms = std::max(led.complete_at_ms, led.awaited_at_ms);
    led.awaited_end = -1;
  }
  if (led.committed_end >= led.source_end) {
    led.complete_at_ms = std::max(led.complete_at_ms, led.confirmed_at_ms);
  } else if (led.awaited_end < 0) {
    led.awaited_end = led.source_end;
    led.awaited_at_ms = led.confirmed_at_ms;
  }
}

boost::asio::awaitable<void> LedPartitions::save_progress() {
  std::map<Key, std::int64_t> due;
  std::set<protocol::Uuid> topics;
  const auto image = context_.metadata.image();
  const TopicImage* of = nullptr;
  for (const auto& [key, led] : all_) {
    if (of == nullptr || of->id != key.first) of = image->find(key.first);
    if (of == nullptr || !of->settings->cleaning.compacts || due.size() == kMirrorPartitionsPerCommit) continue;
    const std::int64_t interval_ms = std::max(of->settings->cleaning.delete_retention_ms / 4, kMirrorSaveIntervalMsMin);
    if (led->complete_at_ms - of->settings->mirror->partition(key.second).complete_at_ms < interval_ms) continue;
    due.emplace(key, led->complete_at_ms);
    topics.insert(key.first);
  }
  if (due.empty()) co_return;
  const ChangeMirror save = [&due](const TopicImage& topic, MirrorState& change) {
    for (auto next = due.lower_bound({topic.id, 0}); next != due.end() && next->first.first == topic.id; ++next) {
      MirroredPartition& saved = change.partitions[next->first.second] =
          topic.settings->mirror->partition(next->first.second);
      saved.complete_at_ms = std::max(saved.complete_at_ms, next->second);
    }
    return true;
  };
  static_cast<void>(co_await change_mirrors(context_.metadata, topics, save));  // or in the next round
}

}  // namespace braid::broker
