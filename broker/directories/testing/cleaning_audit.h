#pragma once

#include "broker/directories/testing/simulated_site.h"

namespace braid::broker {

/// Lets a healthy broker run for some seconds, idle or with a light load, and reports what the cleaner owes by then:
/// expiry, compaction, erasure and the bound on disk space. No transaction may be open.
void audit_cleaning(SimulatedSite& site);

}  // namespace braid::broker
