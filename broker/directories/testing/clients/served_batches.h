#pragma once

#include <cstdint>

#include "broker/directories/testing/clients/history.h"
#include "protocol/messages/01_fetch.h"

namespace braid::broker {

/// Adds the batches of a response as a read_committed consumer sees them. Returns the offset after them, or -1.
std::int64_t add_served(const protocol::FetchResponse::PartitionData& response, const NamedPartition& partition,
                        ServedPartition& served);

}  // namespace braid::broker
