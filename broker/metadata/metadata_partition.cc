#include "broker/metadata/metadata_partition.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/limits.h"
#include "broker/metadata/metadata_topic.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/stored_partitions.h"
#include "broker/partition/write_retry.h"
#include "broker/runtime/spawn.h"
#include "protocol/records/record_batch_builder.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::Result;
using storage::LogPosition;
using storage::Offset;
using storage::StorageErrc;

/// Kafka's id of its own metadata topic: no client's topic has it.
storage::TopicId log_id() { return protocol::uuid_from_halves(0, 1); }

/// Metadata is fsynced whatever the broker's flush mode is.
std::shared_ptr<const TopicSettings> log_settings() {
  auto settings = std::make_shared<TopicSettings>();
  settings->durability = storage::Durability::kSynced;
  return settings;
}

}  // namespace

MetadataPartition::MetadataPartition(PartitionRegistry& registry)
    : registry_(registry), store_(registry.stores().metadata_store()) {}

asio::awaitable<Result<void>> MetadataPartition::open(StoredMetadata& stored) {
  if (const auto found = find_stored(store_, log_id(), 0)) {
    partition_ = &registry_.open(store_, *found, std::string(kMetadataTopic), log_settings());
    co_return replay(stored);
  }
  const storage::PartitionSpec spec{.topic = log_id(), .name = std::string(kMetadataTopic), .queue = {}, .start = {}};
  const auto create = [&] { return registry_.create(store_, spec, log_settings()).error(); };
  const Result<void> created = co_await write_when_possible(lane_, create);
  if (created.has_value()) partition_ = registry_.find(log_id(), 0);
  co_return created;
}

Result<void> MetadataPartition::replay(StoredMetadata& stored) {
  const storage::PartitionView view = partition_->view();
  for (Offset next = view.start; next < view.end;) {
    TRY(const storage::ReadPlan plan, store_.plan_read(*partition_, {next, view.end, kMetadataReadBytes}));
    TRY(const storage::ReadBatches read, read_planned(plan));
    if (read.batches.empty()) return make_error_code(StorageErrc::corrupt);
    for (const protocol::ByteView bytes : read.batches) {
      const protocol::RecordBatch batch(bytes);
      TRY_DO(stored.replay(batch));
      next = Offset{batch.next_offset()};
      bytes_since_compaction_ += std::ssize(bytes);
    }
  }
  return protocol::ok();
}

Result<LogPosition> MetadataPartition::append(Records records, storage::Purpose purpose) {
  std::vector<protocol::NewRecord> values;
  values.reserve(records.size());
  const protocol::WallTime now = lane_.clock().wall_now();
  for (const StoredMetadataRecord& record : records) {
    values.push_back(
        {.timestamp = now.milliseconds, .key = {}, .value = protocol::ByteView(record.value), .headers = {}});
    if (!record.key.empty()) values.back().key = protocol::as_bytes(record.key);
  }
  TRY(const protocol::Bytes batch, protocol::build_batch({}, values, compressor_, kMetadataBatchBytesMax));
  TRY(const storage::Appended appended, store_.append_internal(*partition_, batch, now, purpose));
  bytes_since_compaction_ += std::ssize(batch);
  return appended.end_position;
}

asio::awaitable<Result<void>> MetadataPartition::write(Records records) {
  LogPosition end;
  const auto append_rest = [&] -> boost::system::error_code {
    while (!records.empty()) {
      const Records batch = first_batch(records);
      TRY(end, append(batch, storage::Purpose::kEssential));
      records = records.subspan(batch.size());
    }
    return {};
  };
  const Result<void> appended = co_await write_when_possible(lane_, append_rest);
  if (appended.has_error()) co_return appended;
  const bool synced = co_await store_.reached(storage::Durability::kSynced, end);
  if (!synced) co_return make_error_code(StorageErrc::failed);
  co_return protocol::ok();
}

bool MetadataPartition::needs_compaction() const {
  return bytes_since_compaction_ >= kMetadataCompactionBytesMin + 2 * compacted_bytes_;
}

bool MetadataPartition::has_space_to_compact() {
  // Twice, for the headers of batches and entries. What does not fit into one file is tried batch by batch.
  const auto space = store_.reserve(static_cast<std::size_t>(2 * live_bytes()), storage::Purpose::kUpkeep);
  return space.has_value() || space.error() == make_error_code(StorageErrc::too_large);
}

asio::awaitable<void> MetadataPartition::compact(std::vector<StoredMetadataRecord> records) {
  constexpr std::size_t kRecordsPerTurn = 8 * kMetadataRecordsAtOnceMax;
  std::span<StoredMetadataRecord> live = records;
  const Offset start = partition_->view().end;
  bytes_since_compaction_ = 0;
  for (std::size_t in_turn = 0; !live.empty();) {
    const std::span<StoredMetadataRecord> batch = live.first(first_batch(live).size());
    if (append(batch, storage::Purpose::kUpkeep).has_error()) break;
    for (StoredMetadataRecord& record : batch) record.value = protocol::Bytes();  // freeing all at once takes long
    live = live.subspan(batch.size());
    in_turn += batch.size();
    if (in_turn < kRecordsPerTurn) continue;
    in_turn = 0;
    co_await yield_to(lane_.loop());
  }
  compacted_bytes_ = std::exchange(bytes_since_compaction_, 0);
  // The trim takes effect when it is synced, after the new records. If it finds no space, the next compaction trims.
  if (live.empty()) static_cast<void>(store_.trim(*partition_, start));
}

/// At least one record, and few enough to fit easily into one log file.
MetadataPartition::Records MetadataPartition::first_batch(Records records) const {
  const std::size_t bytes_max = std::min(static_cast<std::size_t>(log_file_bytes(store_)), kMetadataBatchBytesMax) / 4;
  std::size_t bytes = 0;
  std::size_t count = 0;
  while (count < std::min(kMetadataRecordsAtOnceMax, records.size())) {
    bytes += records[count].value.size();
    if (count > 0 && bytes > bytes_max) break;
    ++count;
  }
  return records.first(count);
}

}  // namespace braid::broker
