#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/partition/partition.h"
#include "protocol/base/result.h"
#include "protocol/records/control_batch.h"

/// Ends transactions for which no coordinator will write a marker: those of a mirror's source, and those whose outcome
/// only the remote log records. Lane only.
namespace braid::broker {

struct ClosingMarker {
  protocol::ProducerId producer;
  std::int16_t producer_epoch = 0;
  protocol::ControlType outcome = protocol::ControlType::kAbort;
  std::optional<protocol::WallTime> timestamp = {};  // the default is the time of the append
  storage::Purpose purpose = storage::Purpose::kEssential;
};

/// The producers that have an open transaction in the partition, by ascending id.
std::vector<ProducerTable::Listed> producers_in_transaction(const Partition& partition);

/// Appends the marker, which takes one offset. It never lowers the producer's epoch or its coordinator's epoch, so it
/// unfences neither. Fails like HostedStore::append_internal(), and then changes nothing.
protocol::Result<void> append_closing_marker(Partition& partition, const ClosingMarker& marker, protocol::WallTime now);

}  // namespace braid::broker
