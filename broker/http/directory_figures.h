#pragma once

#include "broker/http/metrics_snapshot.h"

namespace braid::broker {

class Directory;

/// Lists a data directory in the snapshot, and adds its statistics to the broker's totals. On the lane.
void add_directory(const Directory& directory, MetricsSnapshot& snapshot);

}  // namespace braid::broker
