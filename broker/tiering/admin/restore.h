#pragma once

#include "broker/tiering/admin/remote_job.h"

namespace braid::broker {

/// Copies topics of another cluster, and creates each with its whole remote log in one commit. It never writes to the
/// source. One topic's failure is a problem in the report, and does not stop the others. The report has the offsets of
/// the groups, also for topics that an earlier attempt has created.
Outcome<RemoteReport> restore_topics(const RemoteJob& job);

/// Has the cluster delete what unfinished restores have copied.
Outcome<RemoteReport> abandon_restores(const RemoteJob& job);

}  // namespace braid::broker
