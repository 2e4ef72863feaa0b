#pragma once

#include "storage/inspect/inspect.h"
#include "tools/cli/inspect_options.h"

namespace braid::broker {

/// `braid inspect set-aside`: lists, exports or deletes the records that the directories keep but do not serve.
void inspect_set_aside(const InspectOptions& options, storage::InspectOutput& out);

}  // namespace braid::broker
