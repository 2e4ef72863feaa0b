#pragma once

#include <functional>
#include <string_view>

#include "protocol/records/record_batch.h"
#include "storage/inspect/inspect.h"
#include "storage/inspect/stored_topic.h"

namespace braid::broker {

/// Passes each batch of a stored partition to `visit`, and shows progress. Errors become findings, and one of reading
/// ends the scan.
void scan_stored_partition(std::string_view topic, const storage::ReadablePartition& partition,
                           storage::InspectOutput& out,
                           const std::function<protocol::Result<void>(const protocol::RecordBatch&)>& visit);

}  // namespace braid::broker
