#include "broker/http/tiering_metrics.h"

#include <array>
#include <cstdint>
#include <string>
#include <utility>

#include "broker/api/node.h"
#include "broker/http/metrics_parts.h"
#include "broker/http/metrics_summary.h"
#include "broker/tiering/service/tiering.h"
#include "broker/tiering/service/tiering_status.h"

namespace braid::broker {
namespace {

struct RemoteWriteCounter {
  const char* name;
  const char* help;
  std::uint64_t RemoteWriteCounts::* member;
};
constexpr std::array<RemoteWriteCounter, 5> kRemoteWriteCounters{{
    {"remotecopybytes_total", "bytes of uploaded objects", &RemoteWriteCounts::copy_bytes},
    {"remotecopyrequests_total", "attempts to upload an object", &RemoteWriteCounts::copy_requests},
    {"remotecopyerrors_total", "failed steps of uploads", &RemoteWriteCounts::copy_errors},
    {"remotedeleterequests_total", "attempts to delete an object", &RemoteWriteCounts::delete_requests},
    {"remotedeleteerrors_total", "failed steps of deletions", &RemoteWriteCounts::delete_errors},
}};

struct RemoteLogGauge {
  const char* name;
  const char* help;
  std::int64_t TieringStatus::Topic::* member;
};
constexpr std::array<RemoteLogGauge, 6> kRemoteLogGauges{{
    {"remotecopylagbytes", "local bytes that are not in the bucket yet", &TieringStatus::Topic::lag_bytes},
    {"remotecopylagsegments", "full objects that those bytes make", &TieringStatus::Topic::lag_objects},
    {"remotedeletelagbytes", "expired bytes that are still in the bucket", &TieringStatus::Topic::undeleted_bytes},
    {"remotedeletelagsegments", "expired objects that are still in the bucket",
     &TieringStatus::Topic::undeleted_objects},
    {"remotelogsizebytes", "bytes of batches in the remote log", &TieringStatus::Topic::remote_bytes},
    {"remotelogmetadatacount", "objects in the remote log", &TieringStatus::Topic::remote_objects},
}};

}  // namespace

boost::asio::awaitable<std::shared_ptr<const TieringStatus>> tiering_figures(const Node& node) {
  TieringStatus status = co_await node.tiering.load_status();
  co_return status.is_used ? std::make_shared<const TieringStatus>(std::move(status)) : nullptr;
}

void add_tiering_metrics(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  using Topic = TieringStatus::Topic;
  const TieringStatus& status = *snapshot.tiering;
  const std::string prefix = "kafka_server_brokertopicmetrics_";
  const std::string total_note = " (broker total without the topic label)";
  for (const RemoteWriteCounter& metric : kRemoteWriteCounters) {
    page.counter(prefix + metric.name, metric.help + total_note).add(status.counts.*metric.member);
    add_by_topic(snapshot, page, status.topics,
                 [member = metric.member](const Topic& topic) { return topic.counts.*member; });
  }
  for (const RemoteLogGauge& metric : kRemoteLogGauges) {
    std::int64_t total = 0;
    for (const auto& entry : status.topics) total += entry.second.*metric.member;
    page.gauge(prefix + metric.name, metric.help + total_note).add(total);
    add_by_topic(snapshot, page, status.topics, metric.member);
  }
  page.gauge("braid_remote_upload_lag_seconds", "the longest time for which committed records have awaited an upload");
  add_by_topic(snapshot, page, status.topics,
               [](const Topic& topic) { return static_cast<double>(topic.lag_ms) / 1000; });
  page.gauge("braid_remote_upload_overdue_seconds", "by how much that time exceeds what the topic's keys allow");
  const auto overdue_seconds = [](const Topic& topic) { return static_cast<double>(topic.overdue_ms) / 1000; };
  add_by_topic(snapshot, page, status.topics, overdue_seconds, kAlertUploadOverdueSeconds);
  page.gauge("braid_remote_blocked_partitions", "partitions with a gap, a damaged manifest or an unreadable log");
  add_by_topic(snapshot, page, status.topics, &Topic::blocked_partitions, 0);
  page.gauge("braid_remote_store_available", "0 while this broker cannot use the object store")
      .add(status.problems.empty() ? 1 : 0);
  page.gauge("braid_remote_store_error", "1 for each activity that fails, with its cause");
  for (const TieringStatus::Problem& each : status.problems)
    page.add(1, {{"activity", each.activity}, {"cause", each.cause}});
  page.gauge("braid_remote_foreign_writers", "writers of another cluster, which stop all uploads and deletions")
      .add(status.foreign_writers);
  page.gauge("braid_remote_pending_deletions", "deleted or untiered topics whose objects may still be in the bucket")
      .add(status.ended_generations);
}

}  // namespace braid::broker
