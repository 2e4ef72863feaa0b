#include "broker/mirror/records/start_gaps.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/offsets.h"
#include "broker/mirror/status/causes.h"
#include "broker/partition/read/tier_status.h"
#include "protocol/messages/02_list_offsets.h"

namespace braid::broker {
namespace {

struct StartGapQuery {
  LedPartitions::Pointer led;  // lane only
  std::int64_t start = 0;      // of the copy
  std::int64_t timestamp = 0;
  std::optional<std::int64_t> first_unexpired = {};  // the source's response; -1 if it has no such record
};
using StartGapQueries = std::map<std::pair<std::string, std::int32_t>, StartGapQuery>;

/// Retention by size leaves at least retention.bytes, but compaction may shrink the log afterwards.
bool size_explains_start(const Partition& partition) {
  const storage::CleaningPolicy& policy = partition.settings().cleaning;
  if (policy.retention_bytes < 0) return false;
  const std::optional<UploadedRange> uploaded = uploaded_range(partition);
  return policy.compacts || partition.view().size_bytes + (uploaded ? uploaded->bytes : 0) >= policy.retention_bytes;
}

/// The partition, if it may lack records that the source has.
const Partition* partition_with_start_gap(const MirrorContext& context, const LedPartition& led) {
  const Partition* const partition = context.registry.find(led.topic_id, led.index);
  if (partition == nullptr || !partition->settings().mirror->follows_source()) return nullptr;
  const std::int64_t source_start =
      std::max(led.source_start, partition->settings().mirror->partition(led.index).source_start);
  return partition->log_start().value > source_start && !size_explains_start(*partition) ? partition : nullptr;
}

/// One request for all partitions of a leader.
Outcome<> find_first_unexpired(SourceLink& link, std::int32_t broker, StartGapQueries& queries) {
  using Request = protocol::ListOffsetsRequest;
  std::deque<std::vector<Request::ListOffsetsPartition>> partitions;
  std::vector<Request::ListOffsetsTopic> topics;
  for (const auto& [key, query] : queries) {
    if (topics.empty() || topics.back().name != key.first)
      topics.push_back({.name = key.first, .partitions = partitions.emplace_back()});
    partitions.back().push_back({.partition_index = key.second, .timestamp = query.timestamp});
    topics.back().partitions = partitions.back();
  }
  TRY(client::Cluster* const cluster, link.cluster());
  TRY(client::Connection* const leader, cluster->broker(broker, link.deadline()));
  const Request request{.replica_id = protocol::BrokerId{-1}, .topics = topics};
  TRY(const auto response, leader->call<protocol::ListOffsetsResponse>(request, link.deadline()));
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      const auto query = queries.find({std::string(topic.name), partition.partition_index});
      if (query != queries.end() && partition.error_code == protocol::ErrorCode::kNone)
        query->second.first_unexpired = partition.offset;
    }
  }
  return {};
}

void record_start_gap(const StartGapQuery& query) {
  if (!query.first_unexpired) return;
  LedPartition& led = *query.led;
  led.checked_start = query.start;
  led.start_gap = {};
  if (*query.first_unexpired < 0 || *query.first_unexpired >= query.start) return;
  led.start_gap = mirror_error(MirrorCause::kRecordsMissing,
                               fmt::format("partition {}: the copy has deleted the offsets {} to {}, which the source "
                                           "still has; delete the local topic to have it copied anew",
                                           led.index, *query.first_unexpired, query.start - 1));
}

std::map<std::int32_t, StartGapQueries> plan_start_gap_queries(const MirrorContext& context, const LedPartitions& all,
                                                               bool is_refresh) {
  std::map<std::int32_t, StartGapQueries> by_leader;
  const std::int64_t now_ms = context.wall_now().milliseconds;
  for (const auto& [key, led] : all.all()) {
    const Partition* const partition = partition_with_start_gap(context, *led);
    if (partition == nullptr) led->start_gap = {};
    if (partition == nullptr || led->is_paused()) continue;
    const std::int64_t start = partition->log_start().value;
    if (!is_refresh && start == led->checked_start && led->start_gap.empty()) continue;
    const std::int64_t retention_ms = partition->settings().cleaning.retention_ms;
    const bool expires = retention_ms >= 0 && retention_ms < now_ms;
    by_leader[led->source_broker][{led->topic, led->index}] = {led, start,
                                                               expires ? now_ms - retention_ms : client::kEarliest};
  }
  return by_leader;
}

}  // namespace

boost::asio::awaitable<void> check_start_gaps(const MirrorContext& context, const LedPartitions& led, SourceLink& link,
                                              bool is_refresh) {
  std::map<std::int32_t, StartGapQueries> by_leader = plan_start_gap_queries(context, led, is_refresh);
  if (by_leader.empty()) co_return;
  bool has_failed = false;
  const auto job = [&] {
    for (auto& [broker, queries] : by_leader)
      has_failed = find_first_unexpired(link, broker, queries).has_error() || has_failed;
  };
  co_await link.run(job);
  if (has_failed) link.disconnect();  // the next round asks again
  for (const auto& leader : by_leader)
    for (const auto& entry : leader.second) record_start_gap(entry.second);
}

MirrorError start_gap_error(const MirrorContext& context, const LedPartition& led, bool of_refresh) {
  if (!of_refresh || !led.start_gap.empty()) return led.start_gap;
  const Partition* const partition = partition_with_start_gap(context, led);
  if (partition == nullptr || partition->log_start().value == led.checked_start) return {};
  return mirror_error(
      MirrorCause::kSourceUnavailable,
      fmt::format(
          "partition {}: the copy starts at offset {}, and the source has not yet said whether it has earlier records",
          led.index, partition->log_start().value));
}

}  // namespace braid::broker
