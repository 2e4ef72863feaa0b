#pragma once

#include "broker/metadata/stored_metadata.h"
#include "storage/log_store.h"

namespace braid::broker {

/// Reads the metadata partition of a store that no broker is running on.
protocol::Result<StoredMetadata> load_offline_metadata(storage::LogStore& store);

}  // namespace braid::broker
