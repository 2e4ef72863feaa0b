#pragma once

#include "broker/tiering/admin/remote_job.h"

namespace braid::broker {

/// Takes over what other writers have uploaded under this cluster's keys, trusts those writers, and has the brokers
/// mark the store again. If that would give up uploads that the request does not discard, or if it meets a case that it
/// does not handle, it changes nothing, and the report's problems say how to keep them.
Outcome<RemoteReport> adopt_store(const RemoteJob& job);

}  // namespace braid::broker
