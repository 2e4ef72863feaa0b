#pragma once

#include "broker/http/metrics_snapshot.h"

namespace braid::broker {

class DiskMonitor;
class LogCleaner;
struct LogDirectory;

/// Lists a data directory in the snapshot, and adds its statistics to the broker's totals. The monitor and the cleaner
/// are null if it has none. On the lane.
void add_directory(const LogDirectory& directory, const DiskMonitor* monitor, const LogCleaner* cleaner,
                   MetricsSnapshot& snapshot);

}  // namespace braid::broker
