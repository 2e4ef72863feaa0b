#pragma once

#include "broker/tiering/admin/remote_messages.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

/// Has a broker run the job, and prints its progress and its report. After a restore, it commits the groups' offsets.
Outcome<> run_remote_command(ClientSession& session, const RemoteRequest& request);

}  // namespace braid::broker
