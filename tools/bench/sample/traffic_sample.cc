#include "tools/bench/sample/traffic_sample.h"

#include <algorithm>
#include <functional>
#include <map>

namespace braid::bench {
namespace {

std::uint64_t total_bytes_of(std::span<const ReplayableBatch> batches) {
  std::uint64_t bytes = 0;
  for (const ReplayableBatch& batch : batches) bytes += batch.bytes.size();
  return bytes;
}

double retention_ms_of(const SampledTopic& topic) {
  const auto policy = topic.configs.find("cleanup.policy");
  const auto retention = topic.configs.find("retention.ms");
  const bool deletes = policy == topic.configs.end() || policy->second.find("delete") != std::string::npos;
  if (!deletes || retention == topic.configs.end() || retention->second.starts_with('-')) return kNever;
  return static_cast<double>(number_of(retention->second, ""));
}

TopicSummary describe_batches(const SampledTopic& topic) {
  TopicSummary summary{.name = topic.name,
                       .partitions = static_cast<std::int32_t>(topic.partitions.size()),
                       .configs = topic.configs,
                       .has_tags = topic.has_tags};
  std::uint64_t records = 0;
  std::uint64_t uncompressed_bytes = 0;
  for (const ReplayableBatch& batch : topic.batches) {
    records += batch.fingerprint.records;
    uncompressed_bytes += batch.uncompressed_bytes;
    summary.codecs.insert(codec_name(protocol::RecordBatch(batch.bytes).codec()));
  }
  const std::uint64_t bytes = total_bytes_of(topic.batches);
  summary.batch_bytes = ratio(bytes, topic.batches.size());
  summary.records_per_batch = ratio(records, topic.batches.size());
  summary.compression_ratio = ratio(uncompressed_bytes, bytes);
  return summary;
}

}  // namespace

Settings SampledTopic::replay_configs() const {
  Settings replayed = configs;
  const auto policy = replayed.find("cleanup.policy");
  if (policy == replayed.end() || std::ranges::none_of(batches, &ReplayableBatch::has_null_key)) return replayed;
  if (policy->second.find("delete") == std::string::npos) replayed["retention.ms"] = replayed["retention.bytes"] = "-1";
  policy->second = "delete";
  return replayed;
}

std::int32_t TrafficSample::partition_count() const {
  std::size_t count = 0;
  for (const SampledTopic& topic : topics) count += topic.partitions.size();
  return static_cast<std::int32_t>(count);
}

std::vector<PartitionShare> TrafficSample::shares(Mix mix) const {
  std::vector<PartitionShare> found;
  for (std::size_t index = 0; index < topics.size(); ++index) {
    const SampledTopic& topic = topics[index];
    const std::uint64_t topic_bytes = total_bytes_of(topic.batches);
    double topic_offsets = 0;
    for (const SampledPartition& each : topic.partitions) topic_offsets += static_cast<double>(each.sampled_offsets);
    for (std::size_t partition = 0; partition < topic.partitions.size(); ++partition) {
      const SampledPartition& each = topic.partitions[partition];
      const std::int64_t offsets =
          mix == Mix::kTraffic && has_recent_traffic ? each.recent_offsets : each.stored_offsets;
      if (offsets <= 0 || topic.batches.empty()) continue;
      const bool has_own = each.batch_count > 0;
      const std::span<const ReplayableBatch> all(topic.batches);
      const auto examples = has_own ? all.subspan(each.first_batch, each.batch_count) : all;
      const double scale =
          static_cast<double>(offsets) / (has_own ? static_cast<double>(each.sampled_offsets) : topic_offsets);
      found.push_back({index, static_cast<std::int32_t>(partition), examples,
                       scale * static_cast<double>(examples.size()),
                       scale * static_cast<double>(has_own ? total_bytes_of(examples) : topic_bytes)});
    }
  }
  return found;
}

double TrafficSample::mean_batch_bytes(Mix mix) const {
  double batches = 0;
  double bytes = 0;
  for (const PartitionShare& share : shares(mix)) {
    batches += share.batches;
    bytes += share.bytes;
  }
  return bytes / batches;
}

std::vector<std::size_t> TrafficSample::topics_that_expire_first() const {
  std::map<std::size_t, double> retentions;
  double longest = 0;
  for (const PartitionShare& share : shares(Mix::kTraffic)) {
    retentions[share.topic] = retention_ms_of(topics[share.topic]);
    longest = std::max(longest, retentions[share.topic]);
  }
  std::vector<std::size_t> expiring;
  for (const auto& [topic, retention] : retentions)
    if (retention < longest) expiring.push_back(topic);
  return expiring;
}

TrafficSummary TrafficSample::summary() const {
  TrafficSummary all{.views = views};
  for (const SampledTopic& topic : topics) {
    all.topics.push_back(describe_batches(topic));
    all.sampled_batches += topic.batches.size();
    all.sampled_bytes += total_bytes_of(topic.batches);
  }
  for (const PartitionShare& share : shares(Mix::kStored)) {
    all.topics[share.topic].stored_bytes += share.bytes;
    all.stored_bytes += share.bytes;
  }
  double traffic_bytes = 0;
  for (const PartitionShare& share : shares(Mix::kTraffic)) {
    TopicSummary& topic = all.topics[share.topic];
    topic.traffic_share += share.bytes;
    topic.busiest_partition_share = std::max(topic.busiest_partition_share, share.bytes);
    traffic_bytes += share.bytes;
  }
  for (TopicSummary& topic : all.topics) {
    if (topic.traffic_share == 0) continue;
    topic.busiest_partition_share /= topic.traffic_share;
    topic.traffic_share /= traffic_bytes;
  }
  if (has_recent_traffic) all.bytes_per_second = traffic_bytes / kRecentSeconds;
  std::ranges::stable_sort(all.topics, std::greater(), &TopicSummary::traffic_share);
  return all;
}

}  // namespace braid::bench
