#include "tools/bench/sample/source_sampler.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <functional>
#include <numeric>
#include <utility>

#include "broker/client/fetch_messages.h"
#include "broker/config/java_regex.h"
#include "protocol/records/record_batch_iterator.h"

namespace braid::bench {
namespace {

constexpr std::int32_t kSourcePartitionsMax = 100'000;
/// Each takes one Fetch request.
constexpr std::size_t kSampledPartitionsPerTopicMax = 256;
/// A partition's sample begins at most this far before its end.
constexpr std::int64_t kSampledOffsetsMax = 20'000;
constexpr std::uint64_t kSampleFetchBytesMin = 64 * kKiB;
/// Fewer records in the last hour are a trickle that says little about the traffic.
constexpr std::int64_t kRecentOffsetsMin = 1000;

constexpr std::array kReplayedConfigs = {"cleanup.policy",
                                         "retention.ms",
                                         "retention.bytes",
                                         "segment.bytes",
                                         "segment.ms",
                                         "delete.retention.ms",
                                         "min.compaction.lag.ms",
                                         "max.compaction.lag.ms",
                                         "min.cleanable.dirty.ratio"};

std::string value_in(const client::TopicConfigs& configs, const char* key) {
  const auto found = configs.find(key);
  return found == configs.end() ? "" : found->second.value.value_or("");
}

/// The source may have changed its limits since it stored a batch, and older brokers allow smaller segments.
void admit_largest_batch(SampledTopic& topic) {
  std::uint64_t largest = kMiB;
  for (const ReplayableBatch& batch : topic.batches) largest = std::max<std::uint64_t>(largest, batch.bytes.size());
  if (largest > kMiB) topic.configs["max.message.bytes"] = std::to_string(largest);
  const auto segment = topic.configs.find("segment.bytes");
  if (segment != topic.configs.end() && number_of(segment->second, "") < largest)
    segment->second = std::to_string(largest);
}

class SourceSampler {
 public:
  SourceSampler(const SourceOptions& options, double timeout_seconds, const Notify& notify)
      : options_(options), timeout_seconds_(timeout_seconds), notify_(notify) {}

  Outcome<TrafficSample> run() {
    TRY_DO(connect());
    TRY(std::vector<client::TopicMetadata> found, find_topics());
    TrafficSample sample;
    std::vector<client::TopicMetadata> matching;
    std::vector<client::PartitionOffsets> ends;
    for (std::size_t i = 0; i < found.size(); ++i) {
      show_progress("describing", i, found.size());
      TRY(const client::TopicConfigs configs, client::describe_topic_configs(cluster_, found[i].name, deadline()));
      if (!value_in(configs, "view.source").empty()) {  // its records are those of its source
        sample.views.push_back(found[i].name);
        continue;
      }
      matching.push_back(std::move(found[i]));
      TRY(sample.topics.emplace_back(), describe(matching.back(), configs, ends.emplace_back()));
    }
    if (matching.empty())
      return Failure{
          fmt::format("only views match {}, and they store nothing; select their source topics", options_.topics)};
    auto topics_left = static_cast<std::uint64_t>(std::ranges::count_if(sample.topics, has_offsets));
    std::int64_t recent_offsets = 0;
    for (std::size_t i = 0; i < matching.size(); ++i) {
      SampledTopic& topic = sample.topics[i];
      if (!has_offsets(topic)) continue;
      show_progress("sampling", i, matching.size());
      // NOLINTNEXTLINE(clang-analyzer-core.DivideZero): `topics_left` includes this topic
      const std::uint64_t byte_budget = (options_.sample_bytes_max - sampled_bytes_) / topics_left--;
      TRY_DO(sample_topic(topic, matching[i], ends[i], byte_budget));
      if (topic.batches.empty()) continue;
      for (const SampledPartition& partition : topic.partitions) recent_offsets += partition.recent_offsets;
    }
    if (sampled_bytes_ == 0)
      return Failure{fmt::format("the topics that match {} are empty, so there is nothing to replay", options_.topics)};
    sample.has_recent_traffic = recent_offsets >= kRecentOffsetsMin;
    return sample;
  }

 private:
  static bool has_offsets(const SampledTopic& topic) {
    return std::ranges::any_of(topic.partitions, [](const SampledPartition& each) { return each.stored_offsets > 0; });
  }

  Deadline deadline() const { return Deadline(timeout_seconds_); }

  void show_progress(std::string_view activity, std::size_t done, std::size_t total) {
    if (seconds_now() < shown_at_ + 1) return;
    shown_at_ = seconds_now();
    notify_(fmt::format("{} topic {} of {}", activity, done + 1, total));
  }

  Outcome<> connect() {
    TRY(const std::vector<Address> servers,
        with_security(options_.bootstrap_servers, options_.command_config, notify_));
    return cluster_.connect(servers, deadline());
  }

  Outcome<std::vector<client::TopicMetadata>> find_topics() {
    const broker::JavaRegex pattern(options_.topics);
    if (!pattern.problem().empty()) return Failure{"--topics: " + pattern.problem()};
    const Deadline limit = deadline();
    TRY(std::vector<client::TopicMetadata> topics, cluster_.retry(limit, [&] { return cluster_.all_topics(limit); }));
    std::erase_if(topics, [&](const client::TopicMetadata& topic) {
      return topic.internal || topic.name.starts_with("__") || !pattern.matches(topic.name).value_or(false);
    });
    if (topics.empty())
      return Failure{
          fmt::format("no topic matches {}, or this client may not describe any that does", options_.topics)};
    std::int64_t partitions = 0;
    for (const client::TopicMetadata& topic : topics) {
      TRY_DO(client::require_no_error("describe topic " + topic.name, topic.error));
      if (topic.partitions.empty()) return Failure{fmt::format("topic {} has no partitions yet", topic.name)};
      partitions += topic.partition_count();
    }
    if (partitions > kSourcePartitionsMax)
      return Failure{
          fmt::format("the topics have {} partitions, and at most {} can be replayed; select fewer with --topics",
                      partitions, kSourcePartitionsMax)};
    return topics;
  }

  Outcome<SampledTopic> describe(const client::TopicMetadata& metadata, const client::TopicConfigs& configs,
                                 client::PartitionOffsets& ends) {
    SampledTopic topic{.name = metadata.name, .has_tags = !value_in(configs, "tag.header").empty()};
    for (const char* const key : kReplayedConfigs)
      if (std::string value = value_in(configs, key); !value.empty()) topic.configs[key] = std::move(value);
    const std::vector<std::int32_t> all = metadata.all_partitions();
    const auto offsets_at = [&](std::int64_t timestamp) {
      return client::list_offsets(cluster_, topic.name, all, {.timestamp = timestamp}, deadline());
    };
    TRY(client::PartitionOffsets starts, offsets_at(client::kEarliest));
    TRY(client::PartitionOffsets recent, offsets_at(wall_time_ms() - kRecentSeconds * 1000));
    TRY(ends, offsets_at(client::kLatest));
    for (const std::int32_t partition : all) {
      const auto up_to_end = [&](std::int64_t offset) {
        return offset < 0 || offset > ends[partition] ? 0 : ends[partition] - offset;
      };
      topic.partitions.push_back({up_to_end(starts[partition]), up_to_end(recent[partition])});
    }
    return topic;
  }

  /// Samples the busiest partitions first, until the budget is spent.
  Outcome<> sample_topic(SampledTopic& topic, client::TopicMetadata& metadata, const client::PartitionOffsets& ends,
                         std::uint64_t budget_bytes) {
    std::vector<std::size_t> order(topic.partitions.size());
    std::iota(order.begin(), order.end(), 0);
    std::erase_if(order, [&](std::size_t index) { return topic.partitions[index].stored_offsets == 0; });
    std::ranges::stable_sort(order, std::greater(), [&](std::size_t index) {
      return std::pair(topic.partitions[index].recent_offsets, topic.partitions[index].stored_offsets);
    });
    order.resize(std::min(order.size(), kSampledPartitionsPerTopicMax));
    const auto fetch_bytes = static_cast<std::int32_t>(
        std::clamp<std::uint64_t>(budget_bytes / order.size(), kSampleFetchBytesMin, kPartitionFetchBytes));
    const std::uint64_t sampled_bytes_max = sampled_bytes_ + budget_bytes;
    for (const std::size_t index : order) {
      SampledPartition& partition = topic.partitions[index];
      const auto number = static_cast<std::int32_t>(index);
      const client::FetchPosition position{number,
                                           ends.at(number) - std::min(partition.stored_offsets, kSampledOffsetsMax)};
      TRY(const ByteView records, fetch(metadata, position, fetch_bytes));
      const Outcome<bool> has_room = take_batches(topic, partition, records, sampled_bytes_max);
      if (has_room.has_error())
        return Failure{fmt::format("cannot sample {}-{}: {}", topic.name, index, has_room.error().message)};
      if (!*has_room) break;
    }
    admit_largest_batch(topic);
    return {};
  }

  /// The records are valid until the next request.
  Outcome<ByteView> fetch(client::TopicMetadata& topic, client::FetchPosition position, std::int32_t bytes_max) {
    const Deadline limit = deadline();
    bool is_retry = false;
    return cluster_.retry(limit, [&] -> Outcome<ByteView> {
      if (std::exchange(is_retry, true)) {
        TRY(topic, cluster_.topic(topic.name, client::IfMissing::kFail, limit));
      }
      TRY_DO(topic.require_partition(position.index));
      const std::int32_t id = topic.partitions[static_cast<std::size_t>(position.index)].leader;
      if (id == client::kNoLeader) return topic.no_leader(position.index);
      TRY(client::Connection* const leader, cluster_.broker(id, limit));
      TRY(const std::int16_t version, leader->version_of(protocol::ApiKey::kFetch));
      const client::FetchArguments arguments{
          .topic = topic.name, .positions = {&position, 1}, .partition_bytes_max = bytes_max};
      TRY(const ByteView frame, leader->exchange(client::prepare_fetch(arguments, version, kClientId), limit));
      TRY(const auto partitions, client::decode_fetch(frame, version, arena_));
      if (partitions.empty()) return Failure{"a Fetch response is empty, as it is when a quota throttles it", true};
      if (partitions.front().error_code == protocol::ErrorCode::kOffsetOutOfRange) return ByteView();  // just expired
      TRY_DO(client::require_no_error("read topic " + topic.name, partitions.front().error_code));
      return partitions.front().records;
    });
  }

  /// False if a batch did not fit below `sampled_bytes_max`. A topic's first batch need only fit into the whole sample.
  Outcome<bool> take_batches(SampledTopic& topic, SampledPartition& partition, ByteView records,
                             std::uint64_t sampled_bytes_max) {
    partition.first_batch = topic.batches.size();
    std::optional<std::int64_t> begin;
    protocol::RecordBatchIterator batches(records);
    while (true) {
      const auto next = batches.next();
      if (next.has_error() && next.error() != make_error_code(protocol::Errc::truncated))
        return Failure{"its records are malformed, or have a message format from before Kafka 0.11"};
      if (next.has_error() || !next->has_value()) return true;
      const protocol::RecordBatch& fetched = **next;
      if (!begin) begin = fetched.base_offset();
      if (*begin < 0 || fetched.base_offset() < *begin || fetched.next_offset() <= fetched.base_offset())
        return Failure{"its offsets are out of order"};
      if (!fetched.control() && fetched.record_count() > 0) {
        TRY(ReplayableBatch batch, rewriter_.rewrite(fetched));
        const std::uint64_t total = sampled_bytes_ + batch.bytes.size();
        if (total > sampled_bytes_max && !topic.batches.empty()) return false;
        if (total > options_.sample_bytes_max)
          return Failure{"the sample has no room for a batch of each topic; raise --sample-bytes or narrow --topics"};
        sampled_bytes_ = total;
        topic.batches.push_back(std::move(batch));
        ++partition.batch_count;
      }
      partition.sampled_offsets = fetched.next_offset() - *begin;
    }
  }

  const SourceOptions& options_;
  const double timeout_seconds_;
  const Notify& notify_;
  client::Cluster cluster_{{.client_id = std::string(kClientId), .waits_for_restart = false}};
  protocol::Arena arena_;
  BatchRewriter rewriter_{wall_time_ms()};
  std::uint64_t sampled_bytes_ = 0;
  double shown_at_ = seconds_now();
};

}  // namespace

Outcome<TrafficSample> sample_source(const SourceOptions& options, double timeout_seconds, const Notify& notify) {
  Outcome<TrafficSample> sample = SourceSampler(options, timeout_seconds, notify).run();
  if (sample.has_value()) return sample;
  const bool is_denied = sample.error().code == protocol::ErrorCode::kTopicAuthorizationFailed;
  return Failure{fmt::format("--like: {}{}", sample.error().message,
                             is_denied ? "; sampling needs the rights Read and DescribeConfigs on each topic" : "")};
}

}  // namespace braid::bench
