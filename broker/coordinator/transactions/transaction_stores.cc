#include "broker/coordinator/transactions/transaction_stores.h"

#include <algorithm>

#include "broker/coordinator/transactions/marker_writer.h"
#include "broker/partition/hosted_store.h"

namespace braid::broker {

const Partition* TransactionStores::find_local(const MetadataImage& image, const TransactionPartition& name) const {
  const TopicImage* const topic = image.find(name.topic);
  return topic == nullptr ? nullptr : registry_.find(topic->id, name.index);
}

bool TransactionStores::spans_stores(const Partition& log, const TransactionMetadata& transaction) const {
  if (!has_several()) return false;
  const auto image = metadata_.image();
  return std::ranges::any_of(transaction.partitions, [&](const TransactionPartition& name) {
    const Partition* const partition = find_local(*image, name);
    return partition == nullptr || partition->is_paused() || &partition->store() != &log.store();
  });
}

StorePositions TransactionStores::unsynced_elsewhere(const Partition& log,
                                                     const TransactionMetadata& transaction) const {
  StorePositions positions;
  const auto image = metadata_.image();
  for (const TransactionPartition& name : transaction.partitions) {
    const Partition* const partition = find_local(*image, name);
    if (partition != nullptr && &partition->store() != &log.store() && commits_without_fsync(*partition))
      positions.add(partition->store(), partition->store().appended_end());
  }
  return positions;
}

}  // namespace braid::broker
