#pragma once

#include "broker/tiering/admin/remote_job.h"

namespace braid::broker {

/// Reports what, apart from lost objects, keeps this cluster's folder from being a complete source of a restore: an
/// unfinished restore into it, a catalog that lacks topics, and uploads of other writers. It blocks.
Outcome<> check_restore_readiness(const RemoteJob& job, RemoteReport& report);

}  // namespace braid::broker
