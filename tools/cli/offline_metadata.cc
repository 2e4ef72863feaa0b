#include "tools/cli/offline_metadata.h"

#include "broker/metadata/metadata_topic.h"
#include "storage/layout/conversion.h"

namespace braid::broker {

protocol::Result<StoredMetadata> load_offline_metadata(storage::LogStore& store) {
  StoredMetadata stored{MetadataState{Config()}};
  for (const storage::PartitionId partition : store.partitions()) {
    const storage::PartitionView view = store.view(partition);
    if (view.name != kMetadataTopic) continue;
    for (storage::Offset next = view.start; next < view.end;) {
      TRY(const storage::ReadBatches read, storage::OfflineStore(store).read(partition, next, 1));
      const protocol::RecordBatch batch(read.batches.front());
      TRY_DO(stored.replay(batch));
      next = storage::Offset{batch.next_offset()};
    }
  }
  return stored;
}

}  // namespace braid::broker
