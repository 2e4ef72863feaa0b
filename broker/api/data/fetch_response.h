#pragma once

#include <cstdint>
#include <span>

#include "broker/api/data/fetch_context.h"
#include "broker/api/data/fetch_params.h"
#include "broker/api/data/fetch_result.h"
#include "broker/api/node.h"
#include "broker/api/request.h"

namespace braid::broker {

/// Encodes a Fetch response. The records are not copied: the reply has a hole for those of each partition, which
/// FetchPass::commit() fills. Must be called on the lane.
Reply encode_fetch_response(const Node& node, const ReplyHead& head, const FetchParams& params,
                            const FetchContext& context, std::span<const FetchResult> results,
                            std::int32_t throttle_ms);

}  // namespace braid::broker
