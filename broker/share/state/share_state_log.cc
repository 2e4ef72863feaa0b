#include "broker/share/state/share_state_log.h"

#include <utility>

namespace braid::broker {

void ShareStateLog::execute(StateCall& call) {
  const auto image = metadata_.image();
  const TopicImage* const topic = image->find(call.key.topic);
  const bool exists = topic != nullptr && call.key.partition >= 0 && call.key.partition < topic->partition_count;
  std::optional<CoordinatorRecord> record =
      table_.decide(call, {lane().clock().wall_now(), exists, metadata_.clustered(), updates_per_snapshot_});
  if (!record) return;
  if (record->size_bytes() > record_bytes_max_) {
    call.error = protocol::ErrorCode::kMessageTooLarge;
  } else if (!has_enough_replicas() || (record->value_view() && !admits_commit({&*record, 1}))) {
    call.error = protocol::ErrorCode::kCoordinatorNotAvailable;
  } else {
    std::vector<CoordinatorRecord> records;
    records.push_back(*std::move(record));
    append(std::move(records));
  }
}

void ShareStateLog::forget_topics(std::span<const protocol::Uuid> topics) {
  std::vector<CoordinatorRecord> tombstones;
  for (const protocol::Uuid& topic : topics) table_.append_tombstones(topic, tombstones);
  if (tombstones.empty()) return;
  if (is_available()) return append(std::move(tombstones));
  may_have_missed_deletions_ = true;
}

// A coordinator initializes only topics that it knows, so its successor's metadata has them too.
void ShareStateLog::forget_deleted_topics() {
  if (!is_available() || !std::exchange(may_have_missed_deletions_, false)) return;
  const auto image = metadata_.image();
  std::vector<CoordinatorRecord> tombstones;
  for (const auto& [key, entry] : table_.entries())
    if (image->find(key.topic) == nullptr) tombstones.push_back(ShareStateTable::tombstone(key));
  if (!tombstones.empty()) append(std::move(tombstones));
}

}  // namespace braid::broker
