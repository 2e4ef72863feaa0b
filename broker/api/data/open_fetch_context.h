#pragma once

#include <cstdint>
#include <string>

#include "broker/api/data/fetch_context.h"
#include "protocol/base/clock.h"
#include "protocol/messages/01_fetch.h"

namespace braid::broker {

/// Creates, continues or closes the session that the request names, and applies the request's partitions to it. A
/// session of another principal is treated as unknown. Must be called on the lane.
FetchContext open_fetch_context(FetchSessions& sessions, const protocol::FetchRequest& request, std::int16_t version,
                                const std::string& principal, protocol::Instant now);

}  // namespace braid::broker
