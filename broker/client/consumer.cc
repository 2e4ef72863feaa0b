#include "broker/client/consumer.h"

#include <fmt/core.h>

#include <algorithm>

namespace braid::client {

using protocol::ErrorCode;

Outcome<> Consumer::poll(const Deadline& deadline, std::int32_t wait_ms_max) {
  return cluster_.retry(deadline, [&] -> Outcome<> {
    TRY_DO(refresh_topic(deadline));
    const PartitionOffsets before = options_.positions;
    if (options_.seek) seek();
    Outcome<> fetched = fetch_round(wait_ms_max, deadline);
    idle_ = options_.positions == before;
    if (fetched.has_error()) refresh_at_ = 0;
    if (fetched.has_error() && (idle_ || !fetched.error().retriable)) return fetched;
    if (idle_ && options_.ends && !finished())
      return Failure{fmt::format("the broker returns no records of {}-{} below its end offset", options_.topic,
                                 unfinished_partitions().front()),
                     true};
    return {};
  });
}

std::int64_t Consumer::end_of(std::int32_t partition) const {
  if (!options_.ends) return INT64_MAX;
  const auto end = options_.ends->find(partition);
  return end == options_.ends->end() ? 0 : end->second;
}

std::vector<std::int32_t> Consumer::unfinished_partitions() const {
  std::vector<std::int32_t> partitions;
  for (const auto& [partition, position] : options_.positions)
    if (position < end_of(partition)) partitions.push_back(partition);
  return partitions;
}

Outcome<> Consumer::refresh_topic(const Deadline& deadline) {
  if (seconds_now() < refresh_at_) return {};
  TRY(TopicMetadata latest, cluster_.topic(options_.topic, IfMissing::kFail, deadline));
  if (!topic_.id.unset() && !latest.id.unset() && latest.id != topic_.id)
    return Failure{"topic " + options_.topic + " was deleted and created again", false, ErrorCode::kUnknownTopicId};
  topic_ = std::move(latest);
  refresh_at_ = seconds_now() + kMetadataAgeSecondsMax;
  for (std::int32_t partition = 0; options_.reads_new_partitions && partition < topic_.partition_count(); ++partition)
    options_.positions.try_emplace(partition, 0);
  return {};
}

void Consumer::seek() {
  for (const auto& [leader, led] : topic_.by_leader(unfinished_partitions())) {
    if (leader == kNoLeader) continue;
    for (const std::int32_t partition : led) {
      std::int64_t& position = options_.positions[partition];
      position = std::clamp(options_.seek(leader, partition, position), position, end_of(partition));
    }
  }
}

Outcome<> Consumer::fetch_round(std::int32_t wait_ms_max, const Deadline& deadline) {
  std::vector<std::int32_t> partitions = unfinished_partitions();
  if (partitions.empty()) return {};
  // A response is filled in the order of the request, so each partition must come first at times.
  std::ranges::rotate(partitions, partitions.begin() + static_cast<std::ptrdiff_t>(rounds_++ % partitions.size()));
  const auto leaders = topic_.by_leader(partitions);
  // The leaders are asked in turn, so one that has nothing must not hold up the backlog of another.
  const double idle_ms = std::min<double>(wait_ms_max, deadline.seconds_left() * 1000 / 2);
  const auto wait_ms = idle_ ? static_cast<std::int32_t>(idle_ms / static_cast<double>(leaders.size())) : 0;
  Outcome<> round;
  for (const auto& [id, led] : leaders) {
    if (stopped_) break;
    Outcome<> fetched = id == kNoLeader ? topic_.no_leader(led.front()) : fetch_from(id, led, wait_ms, deadline);
    if (fetched.has_error() && !fetched.error().retriable) return fetched;
    if (fetched.has_error()) round = std::move(fetched);
  }
  return round;
}

Outcome<> Consumer::fetch_from(std::int32_t leader_id, const std::vector<std::int32_t>& partitions,
                               std::int32_t wait_ms, const Deadline& deadline) {
  std::vector<FetchPosition> wanted;
  wanted.reserve(partitions.size());
  for (const std::int32_t partition : partitions) wanted.push_back({partition, options_.positions[partition]});
  TRY(Connection* const leader, cluster_.broker(leader_id, deadline));
  TRY(const std::int16_t version, leader->version_of(protocol::ApiKey::kFetch));
  PreparedRequest request =
      prepare_fetch({options_.topic, wanted, wait_ms, options_.read_committed}, version, leader->client_id());
  TRY(const ByteView frame, leader->exchange(std::move(request), deadline.within(kRequestSecondsMax)));
  TRY(const auto response, decode_fetch(frame, version, arena_));
  Outcome<> outcome;
  std::vector<std::int32_t> out_of_range;
  for (const FetchedPartition& fetched : response) {
    if (stopped_) return {};
    if (!options_.positions.contains(fetched.index))
      return Failure{"a Fetch response has a partition that was not requested"};
    if (fetched.error_code == ErrorCode::kOffsetOutOfRange) {
      out_of_range.push_back(fetched.index);
    } else if (Outcome<> taken = take_partition(fetched); taken.has_error()) {
      if (!taken.error().retriable) return taken;
      outcome = std::move(taken);
    }
  }
  for (const std::int32_t partition : out_of_range) {
    TRY_DO(skip_to_log_start(*leader, partition, deadline));
  }
  return outcome;
}

Outcome<> Consumer::take_partition(const FetchedPartition& fetched) {
  const std::int32_t partition = fetched.index;
  if (fetched.error_code != ErrorCode::kNone)
    return require_no_error(fmt::format("fetch from {}-{}", options_.topic, partition), fetched.error_code);
  std::optional<std::int64_t> first_late_offset;
  const auto take = [&](const protocol::Record& record) {
    if (options_.ends && record.timestamp > options_.timestamp_max) first_late_offset = record.offset;
    if (first_late_offset) return false;
    return (options_.filter && !options_.filter(record)) || handlers_.record(partition, record);
  };
  const Outcome<bool> goes_on = records_.read(fetched, options_.positions[partition], end_of(partition), take);
  if (goes_on.has_error()) return Failure{fmt::format("{}-{}: {}", options_.topic, partition, goes_on.error().message)};
  if (first_late_offset) options_.positions[partition] = (*options_.ends)[partition] = *first_late_offset;
  stopped_ = !*goes_on && !first_late_offset;
  return {};
}

Outcome<> Consumer::skip_to_log_start(Connection& leader, std::int32_t partition, const Deadline& deadline) {
  PartitionOffsets starts;
  TRY_DO(list_offsets_on(leader, options_.topic, {&partition, 1}, {.timestamp = kEarliest}, starts, deadline));
  std::int64_t& position = options_.positions[partition];
  if (starts[partition] <= position)
    return Failure{fmt::format("offset {} is beyond the end of {}-{}", position, options_.topic, partition), false,
                   ErrorCode::kOffsetOutOfRange};
  handlers_.skipped(partition, position, starts[partition]);
  position = starts[partition];
  return {};
}

}  // namespace braid::client
