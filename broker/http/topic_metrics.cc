#include <algorithm>
#include <array>
#include <functional>
#include <string>

#include "broker/http/metrics_parts.h"

namespace braid::broker {
namespace {

struct TopicMetric {
  const char* name;
  std::uint64_t TopicCounters::* member;
  const char* help;
};
constexpr std::array kTopicMetrics = {
    TopicMetric{"messagesin", &TopicCounters::messages_in, "records appended"},
    TopicMetric{"bytesin", &TopicCounters::bytes_in, "bytes of batches appended"},
    TopicMetric{"bytesout", &TopicCounters::bytes_out, "bytes of batches sent to consumers"},
    TopicMetric{"bytesrejected", &TopicCounters::bytes_rejected, "bytes of batches that were too large"},
    TopicMetric{"totalproducerequests", &TopicCounters::produce_requests, "Produce requests, counted per partition"},
    TopicMetric{"totalfetchrequests", &TopicCounters::fetch_requests, "Fetch requests, counted per partition"},
    TopicMetric{"failedproducerequests", &TopicCounters::failed_produce_requests,
                "failed Produce requests, counted per partition"},
    TopicMetric{"failedfetchrequests", &TopicCounters::failed_fetch_requests,
                "failed Fetch requests, counted per partition"},
    TopicMetric{"invalidmessagecrcrecords", &TopicCounters::invalid_crc, "batches with a wrong CRC"},
    TopicMetric{"invalidmagicnumberrecords", &TopicCounters::invalid_magic, "batches with an unsupported magic byte"},
    TopicMetric{"nokeycompactedtopicrecords", &TopicCounters::without_key,
                "batches refused for a record without a key, on a compacted topic"},
    TopicMetric{"invalidoffsetorsequencerecords", &TopicCounters::out_of_sequence,
                "batches with wrong offsets or without a sequence"}};
constexpr std::array kRemoteFetchMetrics = {
    TopicMetric{"remotefetchbytes", &TopicCounters::remote_fetch_bytes, "bytes of batches read from the object store"},
    TopicMetric{"remotefetchrequests", &TopicCounters::remote_fetch_requests,
                "reads of batches or of an index from the object store"},
    TopicMetric{"remotefetcherrors", &TopicCounters::remote_fetch_errors, "failed reads from the object store"}};

void add_remote_reads(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  for (const TopicMetric& metric : kRemoteFetchMetrics) {
    page.counter(std::string("kafka_server_brokertopicmetrics_") + metric.name + "_total",
                 std::string(metric.help) + " (broker total without the topic label)");
    page.add(snapshot.all_topics.*metric.member);
    page.add_each(snapshot.topics, [&snapshot, member = metric.member](const TopicFigures& topic, MetricFamilies& out) {
      const bool may_fire_alert = member == &TopicCounters::remote_fetch_errors && topic.has_recent_remote_errors;
      if (topic.counters.remote_fetch_requests > 0 && (may_fire_alert || snapshot.lists(topic.name)))
        out.add(topic.counters.*member, {{"topic", std::string(topic.name)}});
    });
  }
  const RemoteReadStatistics& reads = snapshot.remote_reads;
  page.gauge("org_apache_kafka_storage_internals_log_remotestoragethreadpool_remotelogreadertaskqueuesize",
             "remote reads that wait for a thread, for memory or for the quota")
      .add(reads.queued_loads);
  page.gauge("org_apache_kafka_storage_internals_log_remotestoragethreadpool_remotelogreaderavgidlepercent",
             "idle share of the remote reader threads, from 0 to 1")
      .add(1 - static_cast<double>(std::min(reads.running_loads, reads.threads)) / static_cast<double>(reads.threads));
  page.gauge("braid_remote_fetch_cache_bytes", "memory of cached and requested remote batches and indexes")
      .add(reads.cache_bytes);
}

}  // namespace

void add_topics(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  for (const TopicMetric& metric : kTopicMetrics) {
    page.counter(std::string("kafka_server_brokertopicmetrics_") + metric.name + "_total",
                 std::string(metric.help) + " (broker total without the topic label)");
    page.add(snapshot.all_topics.*metric.member);
    page.add_each(snapshot.topics, [&snapshot, member = metric.member](const TopicFigures& topic, MetricFamilies& out) {
      if (topic.counters != TopicCounters{} && snapshot.lists(topic.name))
        out.add(topic.counters.*member, {{"topic", std::string(topic.name)}});
    });
  }
  if (snapshot.tiering != nullptr) add_remote_reads(snapshot, page);
  if (snapshot.detail == MetricsDetail::kBroker) return;
  page.gauge("kafka_topic_partitions", "partitions of a topic");
  page.add_each(snapshot.topics, [&snapshot](const TopicFigures& topic, MetricFamilies& out) {
    if (snapshot.lists(topic.name)) out.add(topic.partitions, {{"topic", std::string(topic.name)}});
  });
}

void add_partitions(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  using Value = std::function<std::int64_t(const PartitionFigures&)>;
  const auto family = [&](bool leaders_only, const char* name, const char* help, const Value& value) {
    page.gauge(name, help);
    page.add_each(
        snapshot.partitions, [&snapshot, leaders_only, value](const PartitionFigures& of, MetricFamilies& out) {
          if (leaders_only && of.health.leader != snapshot.node_id) return;
          out.add(value(of),
                  {{"topic", std::string(snapshot.topics[of.topic].name)}, {"partition", std::to_string(of.index)}});
        });
  };
  const auto each = std::bind_front(family, false);
  const auto led = std::bind_front(family, true);  // so that a cluster has one series for each partition
  const Value replicas = [](const auto& of) { return of.health.replicas; };
  const Value in_sync = [](const auto& of) { return of.health.in_sync; };
  const Value under_replicated = [](const auto& of) { return of.health.under_replicated; };
  each("kafka_log_log_size", "bytes of a partition in the log", &PartitionFigures::size_bytes);
  each("kafka_log_log_logstartoffset", "log start offset", &PartitionFigures::start);
  each("kafka_log_log_logendoffset", "log end offset", &PartitionFigures::end);
  led("kafka_cluster_partition_replicascount", "replicas of the partition", replicas);
  led("kafka_cluster_partition_insyncreplicascount", "in-sync replicas of the partition", in_sync);
  led("kafka_cluster_partition_underreplicated", "1 if the partition is under-replicated", under_replicated);
  led("kafka_cluster_partition_underminisr", "1 if the partition has fewer in-sync replicas than required",
      [](const auto& of) { return of.health.in_sync < of.health.in_sync_min; });
  led("kafka_cluster_partition_atminisr", "1 if the partition has exactly the required in-sync replicas",
      [](const auto& of) { return of.health.in_sync == of.health.in_sync_min; });
  led("kafka_topic_partition_current_offset", "high watermark", &PartitionFigures::high_watermark);
  led("kafka_topic_partition_oldest_offset", "log start offset", &PartitionFigures::start);
  led("kafka_topic_partition_leader", "node id of the leader", [](const auto& of) { return of.health.leader; });
  led("kafka_topic_partition_leader_is_preferred", "1 if the preferred replica is the leader",
      [](const auto& of) { return of.health.has_preferred_leader; });
  led("kafka_topic_partition_replicas", "replicas of the partition", replicas);
  led("kafka_topic_partition_in_sync_replica", "in-sync replicas of the partition", in_sync);
  led("kafka_topic_partition_under_replicated_partition", "1 if the partition is under-replicated", under_replicated);
}

}  // namespace braid::broker
