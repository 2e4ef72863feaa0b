#pragma once

#include "broker/tiering/admin/remote_job.h"

namespace braid::broker {

/// Reads all objects of topics, and checks them against their manifests. Without a source, these are the manifests that
/// this cluster has committed, and otherwise those that a restore would take. Each finding is a problem in the report.
Outcome<RemoteReport> verify_objects(const RemoteJob& job);

/// The same, and check_restore_readiness() if there is no source.
Outcome<RemoteReport> verify_topics(const RemoteJob& job);

}  // namespace braid::broker
