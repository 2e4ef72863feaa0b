#pragma once

#include "broker/api/request.h"
#include "broker/indexing/seek_messages.h"

namespace braid::broker {

/// The private API behind `braid topic consume --key` and `--tag`. See api/data/seek_record.cc.
protocol::Result<Answer> answer_seek_record(RequestContext& context);

}  // namespace braid::broker
