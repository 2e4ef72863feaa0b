#pragma once

#include "broker/http/metric_families.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/runtime/process_figures.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The page in Prometheus' text form; docs/reference/metrics.md lists what is on it. `before`: GrowthWindow's. The
/// snapshot must outlive the result. Any thread.
MetricFamilies metrics_page(const MetricsSnapshot& snapshot, const GrowingFigures& before,
                            const ProcessFigures& process);

}  // namespace braid::broker
