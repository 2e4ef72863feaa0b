#pragma once

#include <cstdint>
#include <string>

#include "broker/directories/disks/directory_ledger.h"
#include "broker/directories/placement/placement_rules.h"
#include "storage/log_store.h"

/// The log lines about partitions that are declared lost, or whose directory lacks them.
namespace braid::broker {

/// Call it before the ledger forgets the lost directory, so that no crash can leave the loss unreported.
void report_lost_records(const TopicImage& topic, std::int32_t index, const DirectoryLedger::Location& place);
void report_partial_copy(const storage::PartitionView& copy, const std::string& directory);
/// For a recorded partition that is not stored. It logs nothing if the whole directory is offline.
void report_missing_partition(const TopicImage& topic, std::int32_t index, const DirectoryLedger::Location& place);

}  // namespace braid::broker
