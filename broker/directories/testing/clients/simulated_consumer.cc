#include "broker/directories/testing/clients/simulated_consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>
#include <vector>

#include "broker/directories/testing/clients/served_batches.h"
#include "broker/directories/testing/machine/deterministic_threads.h"
#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/01_fetch.h"
#include "protocol/messages/02_list_offsets.h"
#include "protocol/records/control_batch.h"

namespace braid::broker {
namespace {

using protocol::FetchRequest;
using protocol::FetchResponse;

constexpr std::int16_t kConsumerFetchVersion = 12;
constexpr std::size_t kStalledResponsesMax = 12;

/// Compaction keeps a producer's last batch, even if it is empty.
bool lacks_label(const protocol::RecordBatch& batch) { return batch.control() || batch.record_count() == 0; }

/// The batches of a response, up to the first that is not the partition's own.
std::vector<protocol::RecordBatch> own_batches(const FetchResponse::PartitionData& response,
                                               const NamedPartition& partition) {
  if (response.error_code == protocol::ErrorCode::kCorruptMessage)
    report_violation("no stored record is corrupt", partition.text());
  std::vector<protocol::RecordBatch> batches;
  for (auto rest = response.records.value_or(protocol::ByteView()); !rest.empty();) {
    const std::size_t size =
        rest.size() < protocol::kBatchHeaderBytes
            ? 0
            : protocol::kBatchPrefixBytes + static_cast<std::uint32_t>(protocol::RecordBatch(rest).batch_length());
    const bool is_whole = size >= protocol::kBatchHeaderBytes && size <= rest.size();
    if (!is_whole || !(lacks_label(protocol::RecordBatch(rest)) ? protocol::RecordBatch(rest.first(size)).crc_matches()
                                                                : serial_in(rest.first(size), partition).has_value())) {
      report_violation("a response holds only its own partition's bytes", partition.text());
      break;
    }
    batches.emplace_back(rest.first(size));
    rest = rest.subspan(size);
  }
  return batches;
}

}  // namespace

std::int64_t add_served(const FetchResponse::PartitionData& response, const NamedPartition& partition,
                        ServedPartition& served) {
  std::set<std::pair<std::int64_t, std::int64_t>> aborted;  // by producer and first offset
  if (const auto& listed = response.aborted_transactions)
    for (const auto& each : *listed) aborted.emplace(each.producer_id.value, each.first_offset);
  std::int64_t next = -1;
  for (const protocol::RecordBatch& batch : own_batches(response, partition)) {
    next = batch.next_offset();
    if (served.bytes == 0) served.first_timestamp_ms = batch.max_timestamp();
    served.bytes += std::ssize(batch.bytes());
    served.batch_bytes_max = std::max<std::int64_t>(served.batch_bytes_max, std::ssize(batch.bytes()));
    const auto first = aborted.lower_bound({batch.producer_id(), 0});
    const bool is_aborted = batch.transactional() && first != aborted.end() && first->first == batch.producer_id() &&
                            first->second <= batch.base_offset();
    if (lacks_label(batch)) {
      if (is_aborted && batch.control()) aborted.erase(first);
    } else if (const std::uint64_t serial = *serial_in(batch.bytes(), partition);
               !served.batches.emplace(serial, ServedBatch{batch.base_offset(), is_aborted}).second) {
      report_violation("a record is stored once", batch_label(partition, serial));
    }
  }
  return next;
}

std::optional<Reply> SimulatedConsumer::fetch(const NamedPartition& partition, std::int64_t offset,
                                              bool read_committed) {
  const FetchRequest::FetchPartition place{
      .partition = partition.index, .fetch_offset = offset, .partition_max_bytes = 400'000};
  const FetchRequest::FetchTopic topic{.topic = partition.topic, .partitions = {&place, 1}};
  const FetchRequest request{.isolation_level = static_cast<std::int8_t>(read_committed), .topics = {&topic, 1}};
  return broker_.exchange(frame_of(request, kConsumerFetchVersion));
}

std::optional<PartitionOffsets> SimulatedConsumer::offsets(const NamedPartition& partition) {
  using protocol::ListOffsetsRequest;
  const auto list = [&](std::int64_t timestamp, std::int8_t isolation) -> std::optional<std::int64_t> {
    const ListOffsetsRequest::ListOffsetsPartition place{.partition_index = partition.index, .timestamp = timestamp};
    const ListOffsetsRequest::ListOffsetsTopic topic{partition.topic, {&place, 1}};
    const ListOffsetsRequest request{protocol::BrokerId{-1}, isolation, {&topic, 1}};
    const auto response = broker_.call<protocol::ListOffsetsResponse>(request, 6);
    if (response == nullptr || response->message.topics[0].partitions[0].error_code != protocol::ErrorCode::kNone)
      return std::nullopt;
    return response->message.topics[0].partitions[0].offset;
  };
  const auto start = list(-2, 0);
  const auto stable = start ? list(-1, 1) : std::nullopt;
  const auto end = stable ? list(-1, 0) : std::nullopt;
  if (!end) return std::nullopt;
  return PartitionOffsets{*start, *stable, *end};
}

std::optional<ServedPartition> SimulatedConsumer::read_all(const NamedPartition& partition) {
  const std::optional<PartitionOffsets> range = offsets(partition);
  if (!range) return std::nullopt;
  ServedPartition served{range->start};
  for (std::int64_t next = range->start; next < range->end;) {
    const std::optional<Reply> reply = fetch(partition, next, next < range->stable);
    const auto response = reply ? receive<FetchRequest, FetchResponse>(*reply, kConsumerFetchVersion) : nullptr;
    next = response == nullptr ? -1 : add_served(response->message.responses[0].partitions[0], partition, served);
    if (next < 0) return std::nullopt;
  }
  return served;
}

std::optional<ServedPartition> SimulatedConsumer::read_available(const NamedPartition& partition) {
  std::optional<ServedPartition> served;
  if (!poll_until([&] { return (served = read_all(partition)).has_value(); }, std::chrono::seconds(10)))
    report_violation("an available partition can be read", partition.text());
  return served;
}

std::map<std::int32_t, std::int64_t> SimulatedConsumer::log_starts(const std::string& topic,
                                                                   std::int32_t partition_count) {
  using protocol::ListOffsetsRequest;
  std::vector<ListOffsetsRequest::ListOffsetsPartition> places;
  places.reserve(static_cast<std::size_t>(partition_count));
  for (std::int32_t index = 0; index < partition_count; ++index)
    places.push_back({.partition_index = index, .timestamp = -2});
  const ListOffsetsRequest::ListOffsetsTopic named{topic, places};
  const auto response =
      broker_.call<protocol::ListOffsetsResponse>(ListOffsetsRequest{protocol::BrokerId{-1}, 0, {&named, 1}}, 6);
  if (response == nullptr) return {};
  std::map<std::int32_t, std::int64_t> starts;
  for (const auto& each : response->message.topics[0].partitions) {
    if (each.error_code != protocol::ErrorCode::kNone) return {};
    starts[each.partition_index] = each.offset;
  }
  return starts;
}

std::optional<std::vector<ServedPartition>> SimulatedConsumer::read_topic(const std::string& topic,
                                                                          std::int32_t partition_count) {
  constexpr std::size_t kPartitionsPerFetch = 500;
  std::map<std::int32_t, std::int64_t> unread = log_starts(topic, partition_count);
  if (std::ssize(unread) != partition_count) return std::nullopt;
  std::vector<ServedPartition> served;
  served.reserve(unread.size());
  for (const auto& [index, start] : unread) served.push_back({start});
  while (!unread.empty()) {
    std::vector<FetchRequest::FetchPartition> places;
    for (const auto& [index, offset] : unread | std::views::take(kPartitionsPerFetch))
      places.push_back({.partition = index, .fetch_offset = offset, .partition_max_bytes = 400'000});
    const FetchRequest::FetchTopic named{.topic = topic, .partitions = places};
    const auto response = broker_.call<FetchResponse>(FetchRequest{.topics = {&named, 1}}, kConsumerFetchVersion);
    if (response == nullptr) return std::nullopt;
    bool has_progressed = false;
    for (const FetchResponse::PartitionData& each : response->message.responses[0].partitions) {
      const std::int32_t index = each.partition_index;
      const std::int64_t next = add_served(each, {topic, index}, served.at(static_cast<std::size_t>(index)));
      if (each.error_code != protocol::ErrorCode::kNone) return std::nullopt;
      if (next >= 0) unread.at(index) = next;
      const bool is_complete = unread.at(index) >= each.high_watermark;
      if (is_complete) unread.erase(index);
      has_progressed = has_progressed || is_complete || next >= 0;
    }
    if (!has_progressed) return std::nullopt;
  }
  return served;
}

void SimulatedConsumer::stall(const NamedPartition& partition) {
  const std::optional<PartitionOffsets> range = offsets(partition);
  std::optional<Reply> reply = range ? fetch(partition, range->start, false) : std::nullopt;
  if (!reply || reply->files.empty()) return;  // a copied response cannot change
  stalled_.push_back({partition, *std::move(reply)});
  count_event("readers stalled in a zero-copy response", partition.text());
  if (stalled_.size() > kStalledResponsesMax) stalled_.pop_front();
}

void SimulatedConsumer::check_stalled() const {
  for (const Stalled& each : stalled_)
    if (const auto response = receive<FetchRequest, FetchResponse>(each.reply, kConsumerFetchVersion))
      own_batches(response->message.responses[0].partitions[0], each.partition);
}

void SimulatedConsumer::release_stalled() {
  check_stalled();
  stalled_.clear();
}

}  // namespace braid::broker
