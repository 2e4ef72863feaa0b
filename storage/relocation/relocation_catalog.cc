#include "storage/relocation/relocation_catalog.h"

#include <string>

#include "protocol/records/record_batch.h"
#include "storage/errors.h"
#include "storage/layout/offline_store.h"
#include "storage/relocation/limits.h"

namespace braid::storage {

Result<RelocationEntries> RelocationCatalog::load() {
  RelocationEntries entries;
  if (!partition_) return entries;
  const Offset end = store_.view(*partition_).end;
  for (Offset next = store_.view(*partition_).start; next < end;) {
    auto found = read(next, end);
    if (found.has_error()) {
      TRY_DO(drain());  // rebuilds a damaged index
      found = read(next, end);
    }
    if (found.has_error() || found->batches.empty()) return make_error_code(StorageErrc::corrupt);
    for (const ByteView batch : found->batches) TRY_DO(replay_relocation_batch(batch, entries));
    next = Offset{protocol::RecordBatch(found->batches.back()).next_offset()};
  }
  return entries;
}

Result<ReadBatches> RelocationCatalog::read(Offset from, Offset end) {
  TRY(const ReadPlan plan, store_.plan_read(*partition_, {from, end, kCatalogReadBytes}));
  return store_.read(plan);
}

Result<void> RelocationCatalog::drain() {
  store_.request_sync();
  TRY_DO(OfflineStore(store_).work());
  return protocol::ok();
}

Result<LogPosition> RelocationCatalog::create() {
  if (partition_) return LogPosition{0};
  TRY(const Created created, store_.create({kRelocationTopicId, std::string(kRelocationTopic), QueueId{0}, Offset{0}}));
  partition_ = created.partition;
  return created.end_position;
}

Result<LogPosition> RelocationCatalog::append(const RelocationEntry& entry) {
  TRY_DO(create());
  const protocol::WallTime now = clock_.wall_now();
  TRY(const Bytes bytes, encode_relocation_batch(entry, now));
  TRY(Reservation reservation, store_.reserve(store_.entry_bytes(bytes.size()), Purpose::kEssential));
  const auto epochs = store_.view(*partition_).epochs;
  Batch batch;
  batch.bytes = bytes;
  batch.epoch = epochs.empty() ? LeaderEpoch{0} : epochs.back().epoch;
  batch.now = now;
  batch.segments.bytes = kRelocatedSegmentBytesMin;
  return store_.append(*partition_, batch, reservation).end_position;
}

}  // namespace braid::storage
