#pragma once

#include "broker/http/metrics_snapshot.h"

namespace braid::broker {

// The values above which the rules in packaging/kubernetes/chart/monitoring/alerts.yml fire. A summary has every series
// above them, which metrics_summary_test.cc checks against that file.
inline constexpr std::int64_t kAlertLagRecords = 100'000;
inline constexpr double kAlertScheduleLatenessSeconds = 60;
inline constexpr double kAlertUploadOverdueSeconds = 1800;
inline constexpr double kAlertMirrorFetchAgeSeconds = 300;

/// Reduces a snapshot of MetricsDetail::kSummary to the busiest topics, the largest lags, and the topics and groups
/// that fire an alert. Any thread.
void summarize(MetricsSnapshot& snapshot);

}  // namespace braid::broker
