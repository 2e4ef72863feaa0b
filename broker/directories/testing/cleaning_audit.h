#pragma once

#include "broker/directories/testing/simulated_site.h"

namespace braid::broker {

/// Lets a healthy broker run for some seconds, idle or with a light load, and reports what the cleaner owes by then:
/// expiry, compaction, erasure and the bound on disk space. No transaction may be open.
void audit_cleaning(SimulatedSite& site);

/// Waits until a healthy broker without clients has written nothing for a minute, and reports one that never does.
void audit_idleness(SimulatedSite& site);

}  // namespace braid::broker
