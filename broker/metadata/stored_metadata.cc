#include "broker/metadata/stored_metadata.h"

#include <utility>

#include "protocol/records/record_iterator.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

constexpr std::string_view kBeginUpdateKey = "update";
constexpr std::string_view kBeginSnapshotKey = "snapshot";
constexpr std::string_view kFramedRecordKey = "+";
constexpr std::string_view kEndFrameKey = "end";
constexpr std::size_t kMembershipBytes = 52;

protocol::Bytes encode_membership(const ClusterMembership& membership) {
  protocol::Bytes bytes(kMembershipBytes);
  protocol::Writer out(bytes);
  out.i32(membership.node_id);
  out.uuid(membership.store_id);
  out.i64(membership.position.generation);
  out.i64(membership.position.index);
  out.u64(membership.position.hash);
  out.i64(membership.previous_broker_epoch);
  return bytes;
}

}  // namespace

std::vector<StoredMetadataRecord> frame_metadata(std::vector<MetadataRecord> records, MetadataExtent extent,
                                                 const std::optional<ClusterMembership>& membership) {
  std::vector<StoredMetadataRecord> stored;
  stored.reserve(records.size() + 2);
  if (membership) stored.push_back({extent == MetadataExtent::kSnapshot ? kBeginSnapshotKey : kBeginUpdateKey, {}});
  const std::string_view key = membership ? kFramedRecordKey : std::string_view{};
  for (MetadataRecord& record : records) stored.push_back({key, std::move(record)});
  if (membership) stored.push_back({kEndFrameKey, encode_membership(*membership)});
  return stored;
}

protocol::Result<void> StoredMetadata::replay(const protocol::RecordBatch& batch) {
  protocol::RecordIterator records(batch, batch.body());  // these batches are never compressed
  while (true) {
    TRY(const std::optional<protocol::Record> record, records.next());
    if (!record) return protocol::ok();
    const protocol::ByteView key = record->key.value_or(protocol::ByteView{});
    TRY_DO(replay_record(protocol::as_text(key), record->value.value_or(protocol::ByteView{})));
  }
}

MetadataState StoredMetadata::state() const {
  MetadataState settled = state_;
  settled.settle();
  return settled;
}

protocol::Result<void> StoredMetadata::replay_record(std::string_view key, protocol::ByteView value) {
  if (key.empty()) return state_.replay(value);
  if (key == kEndFrameKey) return finish_frame(value);
  if (key == kFramedRecordKey) {
    frame_.emplace_back(value.begin(), value.end());
  } else if (key == kBeginUpdateKey || key == kBeginSnapshotKey) {
    frame_.clear();
    frame_is_snapshot_ = key == kBeginSnapshotKey;
  } else {
    return make_error_code(protocol::Errc::malformed);
  }
  return protocol::ok();
}

protocol::Result<void> StoredMetadata::finish_frame(protocol::ByteView value) {
  if (value.size() != kMembershipBytes) return make_error_code(protocol::Errc::malformed);
  protocol::Reader in(value);
  membership_ = ClusterMembership{.node_id = in.i32(),
                                  .store_id = in.uuid(),
                                  .position = {.generation = in.i64(), .index = in.i64(), .hash = in.u64()},
                                  .previous_broker_epoch = in.i64()};
  if (frame_is_snapshot_) state_ = empty_;
  for (const MetadataRecord& record : frame_) TRY_DO(state_.replay(record));
  frame_.clear();
  return protocol::ok();
}

}  // namespace braid::broker
