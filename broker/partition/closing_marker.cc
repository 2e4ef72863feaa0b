#include "broker/partition/closing_marker.h"

#include <algorithm>

#include "broker/partition/hosted_store.h"
#include "broker/partition/producers/producer_entry.h"
#include "protocol/base/check.h"

namespace braid::broker {

std::vector<ProducerTable::Listed> producers_in_transaction(const Partition& partition) {
  std::vector<ProducerTable::Listed> producers = partition.producers().list();
  std::erase_if(producers, [](const ProducerTable::Listed& each) { return !each.transaction_first; });
  return producers;
}

protocol::Result<void> append_closing_marker(Partition& partition, const ClosingMarker& marker,
                                             protocol::WallTime now) {
  protocol::EndTxnMarker record{marker.outcome, marker.producer.value, marker.producer_epoch};
  if (const ProducerEntry* const known = partition.producers().find(marker.producer)) {
    record.producer_epoch = std::max(record.producer_epoch, known->epoch);
    record.coordinator_epoch = std::max(record.coordinator_epoch, known->coordinator_epoch);
  }
  const protocol::Bytes batch = protocol::build_end_txn_batch(record, marker.timestamp.value_or(now));
  TRY(const storage::Appended appended, partition.store().append_internal(partition, batch, now, marker.purpose));
  protocol::check(appended.end.value == appended.base.value + 1, "a marker takes one offset");
  const ProducerEntry* const after = partition.producers().find(marker.producer);
  protocol::check(after == nullptr || !after->transaction_first, "a marker ends its producer's transaction");
  return protocol::ok();
}

}  // namespace braid::broker
