#pragma once

#include "broker/http/metrics_snapshot.h"

namespace braid::broker {

class Directory;

/// Lists a data directory in the snapshot, and adds its statistics to the broker's totals. On the lane.
void add_directory(const Directory& directory, MetricsSnapshot& snapshot);
/// Adds up the cleaners of the listed directories. It visits every topic, so call it on a worker.
void merge_cleaner_statuses(MetricsSnapshot& snapshot);

}  // namespace braid::broker
