#pragma once

#include "broker/cluster/model/partition_state.h"
#include "storage/env/file_system.h"

namespace braid::broker {

// The file that proves that a broker process fsynced everything before it ended. It names that process's epoch, so it
// need not be removed at startup. Both functions wait for the disk.

/// Call it after the store has been closed.
protocol::Result<void> record_clean_shutdown(storage::FileSystem& files, BrokerEpoch epoch);
/// Returns 0 if the file is missing or unreadable, which is the safe answer.
BrokerEpoch load_clean_shutdown_epoch(storage::FileSystem& files);

}  // namespace braid::broker
