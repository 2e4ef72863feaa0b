#include "broker/mirror/topics/source_topics.h"

#include <algorithm>
#include <utility>

#include "broker/client/fetch_messages.h"
#include "broker/client/offsets.h"
#include "broker/mirror/status/causes.h"
#include "protocol/records/record_batch.h"
#include "storage/consumequeue/consume_queue_format.h"

namespace braid::broker {
namespace {

/// A list of all topics also omits those that the client may not describe.
MirrorError why_unlisted(client::Cluster& cluster, const std::string& name, const client::Deadline& deadline) {
  const auto topic = cluster.topic(name, client::IfMissing::kFail, deadline);
  if (topic.has_value())
    return mirror_error(MirrorCause::kSourceUnavailable, "the source's brokers disagree about the topic");
  if (topic.error().code == protocol::ErrorCode::kUnknownTopicOrPartition)
    return mirror_error(MirrorCause::kSourceDeleted, "the topic was deleted on the source");
  return source_error(topic.error());
}

/// DeleteRecords can leave the log start inside a batch.
Outcome<std::int64_t> find_batch_base(SourceLink& link, client::Connection& leader, const std::string& topic,
                                      client::FetchPosition start) {
  TRY(const std::int16_t version, leader.version_of(protocol::ApiKey::kFetch));
  protocol::Arena arena;
  for (int attempt = 0; attempt < kMirrorEmptyFetches; ++attempt) {
    auto request =
        client::prepare_fetch({topic, {&start, 1}, client::kFetchWaitMs, false, 1}, version, leader.client_id());
    TRY(const protocol::ByteView frame, leader.exchange(std::move(request), link.deadline()));
    TRY(const auto partitions, client::decode_fetch(frame, version, arena));
    if (partitions.empty()) return Failure{"the source throttles the mirror", true};
    // Retention has moved on. The fetcher skips to the new log start.
    if (partitions.front().error_code == protocol::ErrorCode::kOffsetOutOfRange) return start.offset;
    TRY_DO(client::require_no_error("fetch the first batch", partitions.front().error_code));
    if (partitions.front().records.empty()) continue;
    const std::int64_t base = protocol::Reader(partitions.front().records).i64();
    return std::clamp(base, std::max<std::int64_t>(start.offset - INT32_MAX, 0), start.offset);
  }
  // Compaction may have removed all batches, but a tiered source also sends none while its object store is down.
  constexpr std::int16_t kFirstVersionWithLocalStart = 8;
  TRY(const std::int16_t listing_version, leader.version_of(protocol::ApiKey::kListOffsets));
  if (listing_version < kFirstVersionWithLocalStart) return start.offset;
  client::PartitionOffsets local_starts;
  TRY_DO(client::list_offsets_on(leader, topic, {&start.index, 1}, {client::kEarliestLocal}, local_starts,
                                 link.deadline()));
  if (local_starts[start.index] > start.offset)
    return Failure{"the source cannot read the remote records of " + topic, true};
  return start.offset;
}

}  // namespace

Outcome<SourceTopics> list_source_topics(SourceLink& link, const MirrorSettings& settings,
                                         std::span<const std::string> mirrored) {
  TRY(client::Cluster* const cluster, link.cluster());
  TRY(std::vector<client::TopicMetadata> listed, cluster->all_topics(link.deadline()));
  SourceTopics found = select_source_topics(std::move(listed), settings.topics);
  for (const std::int32_t id : cluster->live_brokers()) {
    TRY(found.brokers[id], cluster->address_of(id));
  }
  for (const std::string& name : mirrored) {
    if (found.selected.contains(name)) continue;
    found.missing[name] =
        settings.topics.selects(name)
            ? why_unlisted(*cluster, name, link.deadline())
            : mirror_error(MirrorCause::kNotConfigured,
                           "the topic no longer matches mirror.topics, or matches mirror.topics.exclude");
  }
  return found;
}

Outcome<std::map<std::int32_t, MirroredPartition>> find_source_starts(SourceLink& link,
                                                                      const client::TopicMetadata& topic,
                                                                      std::int32_t first) {
  TRY(client::Cluster* const cluster, link.cluster());
  const std::vector<std::int32_t> all = topic.all_partitions();
  std::map<std::int32_t, MirroredPartition> found;
  for (const auto& [id, led] : topic.by_leader(std::span(all).subspan(static_cast<std::size_t>(first)))) {
    if (id == client::kNoLeader) return topic.no_leader(led.front());
    TRY(client::Connection* const leader, cluster->broker(id, link.deadline()));
    client::PartitionOffsets starts;
    client::PartitionOffsets ends;
    TRY_DO(client::list_offsets_on(*leader, topic.name, led, {client::kEarliest}, starts, link.deadline()));
    TRY_DO(client::list_offsets_on(*leader, topic.name, led, {client::kLatest}, ends, link.deadline()));
    for (const auto& [index, start] : starts) {
      if (start < 0 || start >= storage::kQueueOffsetEnd - INT32_MAX) return Failure{"a log start is out of range"};
      if (start == 0) continue;
      MirroredPartition& partition = found[index] = {start, start};
      if (start >= ends[index]) continue;
      TRY(partition.start, find_batch_base(link, *leader, topic.name, {index, start}));
    }
  }
  return found;
}

}  // namespace braid::broker
