#pragma once

#include "broker/api/request.h"

namespace braid::broker {

using CallHandler = protocol::Result<Answer> (*)(const ServedApi& served, RequestContext& context);

/// Answers a request as the first matching fault of the node demands, or else by `call_handler` as usual. The node must
/// have a FaultSet. Called on the connection's loop.
protocol::Result<Answer> answer_with_faults(const ServedApi& served, RequestContext& context, CallHandler call_handler);

}  // namespace braid::broker
