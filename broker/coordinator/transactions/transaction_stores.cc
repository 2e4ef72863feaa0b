#include "broker/coordinator/transactions/transaction_stores.h"

#include <algorithm>

#include "broker/coordinator/transactions/marker_writer.h"
#include "broker/metadata/local_replicas.h"
#include "broker/partition/hosted_store.h"

namespace braid::broker {
namespace {

const Partition* find_local(MetadataLog& metadata, const MetadataImage& image, const TransactionPartition& name) {
  const TopicImage* const topic = image.find(name.topic);
  return topic == nullptr ? nullptr : placement_of(metadata)->find({topic->id, name.index});
}

}  // namespace

bool has_several_stores(MetadataLog& metadata) { return placement_of(metadata) != nullptr; }

bool spans_stores(MetadataLog& metadata, const Partition& log, const TransactionMetadata& transaction) {
  if (!has_several_stores(metadata)) return false;
  const auto image = metadata.image();
  return std::ranges::any_of(transaction.partitions, [&](const TransactionPartition& name) {
    const Partition* const partition = find_local(metadata, *image, name);
    return partition == nullptr || partition->is_paused() || &partition->store() != &log.store();
  });
}

StorePositions unsynced_elsewhere(MetadataLog& metadata, const Partition& log, const TransactionMetadata& transaction) {
  StorePositions positions;
  const auto image = metadata.image();
  for (const TransactionPartition& name : transaction.partitions) {
    const Partition* const partition = find_local(metadata, *image, name);
    if (partition != nullptr && &partition->store() != &log.store() && commits_without_fsync(*partition))
      positions.add(partition->store(), partition->store().appended_end());
  }
  return positions;
}

}  // namespace braid::broker
