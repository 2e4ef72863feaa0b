#include "broker/schedule/progress_log.h"

#include <utility>

#include "broker/cluster/model/partition_state.h"
#include "broker/metadata/service/metadata_log.h"
#include "protocol/base/errc.h"
#include "protocol/wire/reader.h"

namespace braid::broker {
namespace {

constexpr std::int16_t kProgressRecordType = 0;
constexpr std::int16_t kProgressRecordVersion = 0;

/// Without `stored` it is a tombstone.
CoordinatorRecord progress_record(const ScheduleKey& key, const StoredProgress* stored) {
  CoordinatorRecord record{protocol::Bytes(2 + 16 + 4), std::nullopt};
  protocol::Writer key_out(record.key);
  key_out.i16(kProgressRecordType);
  key_out.uuid(key.topic);
  key_out.i32(key.partition);
  if (stored == nullptr) return record;
  protocol::Writer out(record.value.emplace(2 + 4 + 8 + 8 + stored->progress.size()));
  out.i16(kProgressRecordVersion);
  out.i32(stored->leader_epoch);
  out.i64(stored->session);
  out.i64(stored->serial);
  if (!stored->progress.empty()) out.bytes(stored->progress);
  return record;
}

}  // namespace

void ScheduleProgressLog::execute(ScheduleCall& call) {
  const auto image = metadata_.image();
  const TopicImage* const topic = image->find(call.key.topic);
  if (topic == nullptr) {
    call.error = protocol::ErrorCode::kUnknownTopicId;
    return;
  }
  std::optional<std::int32_t> known_epoch;
  if (image->clustered()) {
    const PartitionState* const state = topic->partitions.find(call.key.partition);
    known_epoch = state == nullptr ? 0 : state->leader_epoch;
  }
  const StoredProgress initial;
  const auto found = entries_.find(call.key);
  const std::optional<StoredProgress> next =
      decide_progress_call(found == entries_.end() ? initial : found->second.stored, call, known_epoch);
  if (!next) return;
  if (!has_enough_replicas()) {
    call.error = protocol::ErrorCode::kNotEnoughReplicas;
    return;
  }
  std::vector<CoordinatorRecord> records;
  records.push_back(progress_record(call.key, &*next));
  if (admits_commit(records)) return append(std::move(records));
  call.error = protocol::ErrorCode::kCoordinatorNotAvailable;
}

// A coordinator stores progress only for topics that it knows, so its successor's metadata has them too.
void ScheduleProgressLog::forget_deleted_topics() {
  if (!is_available()) return;
  const auto image = metadata_.image();
  std::vector<CoordinatorRecord> tombstones;
  for (const auto& [key, entry] : entries_)
    if (image->find(key.topic) == nullptr) tombstones.push_back(progress_record(key, nullptr));
  if (!tombstones.empty()) append(std::move(tombstones));
}

protocol::Result<void> ScheduleProgressLog::replay(const ReplayedRecord& record) {
  protocol::Reader key_in(record.key);
  if (key_in.i16() != kProgressRecordType) key_in.fail();
  const ScheduleKey key{key_in.uuid(), key_in.i32()};
  if (!key_in.ok()) return make_error_code(protocol::Errc::malformed);
  if (!record.value) {
    if (const auto removed = entries_.extract(key)) live_.remove(removed.mapped());
    return protocol::ok();
  }
  protocol::Reader in(*record.value);
  if (in.i16() != kProgressRecordVersion) in.fail();
  StoredProgress stored{in.i32(), in.i64(), in.i64()};
  if (!in.ok()) return make_error_code(protocol::Errc::malformed);
  const protocol::ByteView progress = in.bytes(in.remaining());
  stored.progress.assign(progress.begin(), progress.end());
  Entry& entry = entries_[key];
  entry.key = key;
  entry.stored = std::move(stored);
  live_.put_last(entry, record.place, record.key.size() + record.value->size());
  return protocol::ok();
}

std::vector<CoordinatorRecord> ScheduleProgressLog::oldest(std::int64_t bytes_max) const {
  std::vector<CoordinatorRecord> records;
  std::int64_t bytes = 0;
  for (const LiveRecord& live : live_) {
    const auto& entry = static_cast<const Entry&>(live);
    records.push_back(progress_record(entry.key, &entry.stored));
    bytes += live.bytes;
    if (bytes >= bytes_max) break;
  }
  return records;
}

}  // namespace braid::broker
