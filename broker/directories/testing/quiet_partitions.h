#pragma once

#include "broker/directories/testing/simulated_site.h"

/// The operations on a site's quiet partitions, which use few requests for all of them. The broker must be running.
namespace braid::broker {

/// Creates them, usually in one directory, and lets some idempotent producers write to each.
void create_quiet_partitions(SimulatedSite& site);
/// Reads them all, and holds them to the history. No producer may be running.
void audit_quiet_partitions(SimulatedSite& site, const History::Evidence& evidence);
/// Deletes the older half of the records of each. No producer may be running.
void delete_quiet_records(SimulatedSite& site);

}  // namespace braid::broker
