#pragma once

#include "broker/coordinator/transactions/transaction_metadata.h"
#include "broker/metadata/metadata_log.h"
#include "broker/partition/store_set.h"

/// Appends keep their order across a crash only within one store. `log` is the transaction's partition of
/// __transaction_state. Lane only.
namespace braid::broker {

bool has_several_stores(MetadataLog& metadata);
/// Whether a partition of the transaction is, or is about to be, in another store than `log`.
bool spans_stores(MetadataLog& metadata, const Partition& log, const TransactionMetadata& transaction);
/// What must be fsynced before the commit is logged, so that a power loss cannot keep the decision without the records.
StorePositions unsynced_elsewhere(MetadataLog& metadata, const Partition& log, const TransactionMetadata& transaction);

}  // namespace braid::broker
