#pragma once

#include <algorithm>
#include <cstdint>

#include "broker/partition/remote/remote_state.h"

namespace braid::broker {

/// Whether the remote log knows how a transaction ended that the local log has open from `first`. Tiered storage then
/// writes its marker, and nothing may end or extend it before that. `remote` may be null.
inline bool has_remote_outcome(const RemotePartition* remote, std::int64_t producer_id, storage::Offset first) {
  return remote != nullptr && first < remote->end &&
         std::ranges::count(remote->spanning, producer_id, &SpanningTransaction::producer_id) > 0;
}

}  // namespace braid::broker
