#pragma once

#include <cstddef>

#include "broker/api/request.h"
#include "protocol/base/bytes.h"
#include "storage/batches/batch_loan.h"

namespace braid::broker {

/// The body of a Produce request that outlives its handler.
struct ProduceFrame {
  protocol::MutableBytes body;
  storage::BatchLoan loan;  // owns the bytes; it has no copy queue if the request came on the lane's loop
};

/// Takes over the buffer that the request was received into, or copies a request that is in the loop's shared buffer.
/// The frame and `extra_bytes` count against queued.max.request.bytes until the last holder of the loan lets go.
ProduceFrame take_produce_frame(const RequestContext& context, std::size_t extra_bytes);

}  // namespace braid::broker
