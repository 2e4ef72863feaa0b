// ListOffsets, key 2, versions 1-11: the offset at a time, or at either end.
//
// - -1 the end that readers see (the high watermark, or for read_committed the last stable offset), with
//   timestamp -1; -2 the log start; from 8 on -4, the local log start, which is higher only if tiered.
// - A time: the first record, not batch, with that timestamp or a later one; none: offset and timestamp -1, no error.
// - From 7 on -3: the first record that has the greatest timestamp; -1 and -1 for an empty partition.
// - read_committed finds no record at or above the last stable offset.
// - From 9 on -5, the last uploaded offset, and from 11 on -6, the next one to upload; -1 if there is none.
// - Only a look-up by time reads the object store. If that takes longer than the request's timeout (from 10 on) or
//   remote.list.offsets.request.timeout.ms: REQUEST_TIMED_OUT.
// - Any of these in too low a version: UNSUPPORTED_VERSION, whether the partition is there or not.
// - The same partition twice: one answer, INVALID_REQUEST.
// - From 4 on the client's leader epoch is checked, and the answer has the partition's.
// - Only the leader answers. While its high watermark may be below its predecessor's, everything but the log start gets
//   OFFSET_NOT_AVAILABLE, or LEADER_NOT_AVAILABLE below 5 (KIP-207).
#include "broker/api/handlers.h"

#include <algorithm>
#include <boost/asio/as_tuple.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"
#include "broker/api/later.h"
#include "broker/partition/read/offset_lookup.h"
#include "broker/partition/read/partition_reads.h"
#include "broker/partition/read/tier_status.h"
#include "broker/partition/read/time_lookup.h"
#include "broker/partition/read/visibility.h"
#include "broker/runtime/pacer.h"
#include "broker/runtime/request_hash.h"
#include "broker/runtime/together.h"
#include "protocol/messages/02_list_offsets.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;
using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;
using storage::Offset;

namespace list_offsets_api {

using Asked = ListOffsetsRequest::ListOffsetsPartition;
using Told = ListOffsetsResponse::ListOffsetsPartitionResponse;

constexpr std::int16_t kLeaderEpochsFrom = 4;
constexpr std::int16_t kOffsetNotAvailableFrom = 5;
constexpr std::int64_t kLatest = -1;
constexpr std::int64_t kEarliest = -2;
constexpr std::int64_t kMaxTimestamp = -3;
constexpr std::int64_t kEarliestLocal = -4;
constexpr std::int64_t kLatestTiered = -5;
constexpr std::int64_t kEarliestPendingUpload = -6;

/// The version from which on a special timestamp may be asked for.
std::int16_t allowed_from(std::int64_t timestamp) {
  constexpr std::int16_t kAlways = 1;
  constexpr std::int16_t kNever = 32767;
  if (timestamp >= kEarliest) return kAlways;
  switch (timestamp) {
    case kMaxTimestamp:
      return 7;
    case kEarliestLocal:
      return 8;
    case kLatestTiered:
      return 9;
    case kEarliestPendingUpload:
      return 11;
    default:
      return kNever;
  }
}

/// What the partitions of one request have in common.
struct Terms {
  std::int16_t version = 0;
  Isolation isolation = Isolation::kReadUncommitted;
  protocol::Instant remote_deadline;
};

/// A look-up that may wait for the object store, and therefore runs beside others.
struct Deferred {
  const TopicImage* topic = nullptr;
  const Asked* asked = nullptr;
  Told* told = nullptr;
};

bool is_by_time(std::int64_t timestamp) { return timestamp >= 0 || timestamp == kMaxTimestamp; }

std::int64_t last_uploaded(const Partition& partition) {
  const std::optional<UploadedRange> uploaded = uploaded_range(partition);
  return uploaded ? uploaded->end.value - 1 : -1;
}

/// As in Kafka, it is a record that the client can see, so there is none once all of them have been uploaded.
std::int64_t next_to_upload(const Partition& partition, Offset end) {
  const std::int64_t next = std::max(last_uploaded(partition) + 1, partition.log_start().value);
  return partition.settings().tiering != nullptr && next < end.value ? next : -1;
}

asio::awaitable<void> look_up_time(TimeLookup lookup, const std::int64_t timestamp, Told& told) {
  auto finding = timestamp == kMaxTimestamp ? find_greatest_time(lookup) : find_time(lookup, timestamp);
  const auto found = co_await std::move(finding);
  told.error_code = to_kafka(found.error());
  if (found.has_error() || !*found) co_return;
  told.timestamp = (*found)->timestamp;
  told.offset = (*found)->offset.value;
  told.leader_epoch = (*found)->leader_epoch;
}

asio::awaitable<Told> look_up(Node& node, const TopicImage* topic, const Asked& asked, Terms terms) {
  const std::int16_t version = terms.version;
  const Isolation isolation = terms.isolation;
  Told told;
  told.partition_index = asked.partition_index;
  if (version < allowed_from(asked.timestamp)) {
    told.error_code = ErrorCode::kUnsupportedVersion;
    co_return told;
  }
  const auto led = find_led_replica(node.registry, topic, asked.partition_index, asked.current_leader_epoch);
  if (led.has_error()) {
    told.error_code = to_kafka(led.error());
    co_return told;
  }
  const Partition* const partition = *led;
  const bool needs_end = asked.timestamp >= kLatest || asked.timestamp == kMaxTimestamp;
  if (needs_end && !partition->status().high_watermark_is_known) {
    told.error_code =
        version >= kOffsetNotAvailableFrom ? ErrorCode::kOffsetNotAvailable : ErrorCode::kLeaderNotAvailable;
    co_return told;
  }
  const std::int32_t leader_epoch = partition->leader_epoch().value;
  const Offset end = visible_end(*partition, isolation);
  told.leader_epoch = -1;
  switch (asked.timestamp) {
    case kLatest:
      told.offset = end.value;
      break;
    case kEarliest:
      told.offset = partition->log_start().value;
      break;
    case kEarliestLocal:
      told.offset = local_log_start(*partition).value;
      break;
    case kLatestTiered:
      told.offset = last_uploaded(*partition);
      break;
    case kEarliestPendingUpload:
      told.offset = next_to_upload(*partition, end);
      break;
    default: {
      const TimeLookup lookup{node.registry, node.workers, topic->id, asked.partition_index, terms.remote_deadline};
      co_await look_up_time(lookup, asked.timestamp, told);
      if (isolation == Isolation::kReadCommitted && told.offset >= end.value) told.offset = told.timestamp = -1;
    }
  }
  const Partition* const current = node.registry.find(topic->id, asked.partition_index);
  if (told.offset < 0 || version < kLeaderEpochsFrom) {
    told.leader_epoch = -1;
  } else if (leader_epoch > 0 && asked.timestamp != kLatest && current != nullptr) {
    told.leader_epoch = epoch_of_record(*current, Offset{told.offset}, told.leader_epoch);
  } else {
    told.leader_epoch = leader_epoch;
  }
  co_return told;
}

asio::awaitable<void> look_up_deferred(Node& node, Deferred deferred, Terms terms) {
  const Told told = co_await look_up(node, deferred.topic, *deferred.asked, terms);
  *deferred.told = told;
}

Terms terms_of(const Node& node, const KeptRequest<ListOffsetsRequest>& request) {
  std::chrono::milliseconds timeout(request.message.timeout_ms);
  if (timeout.count() <= 0) timeout = lookup_timeout(node.registry);
  return {request.head.version,
          request.message.isolation_level == 1 ? Isolation::kReadCommitted : Isolation::kReadUncommitted,
          node.clock.now() + timeout};
}

asio::awaitable<void> list_offsets(Node& node, std::unique_ptr<KeptRequest<ListOffsetsRequest>> request) {
  const auto& topics = request->message.topics;
  const auto image = node.metadata.image();
  RequestMap<std::string_view, std::size_t> numbers;  // so that a long name is not hashed for each partition
  RequestSet<std::pair<std::size_t, std::int32_t>> seen;
  RequestSet<std::pair<std::size_t, std::int32_t>> twice;
  Pacer pacer;
  for (const auto& topic : topics) {
    const std::size_t number = numbers.emplace(topic.name, numbers.size()).first->second;
    for (const Asked& asked : topic.partitions) {
      if (pacer.due()) co_await pacer.yield();
      if (!seen.emplace(number, asked.partition_index).second) twice.emplace(number, asked.partition_index);
    }
  }

  const Terms terms = terms_of(node, *request);
  std::vector<Deferred> deferred;
  std::vector<std::vector<Told>> told(topics.size());
  std::vector<ListOffsetsResponse::ListOffsetsTopicResponse> answers;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const std::size_t number = numbers.at(topics[i].name);
    const TopicImage* const named = image->find_stored(topics[i].name);
    const bool authorized =
        request->client.permissions.authorize(AclOperation::kDescribe, topic_resource(topics[i].name));
    told[i].reserve(topics[i].partitions.size());  // deferred look-ups point into it
    for (const Asked& asked : topics[i].partitions) {
      if (pacer.due()) co_await pacer.yield();
      if (!authorized) {
        Told& denied = told[i].emplace_back();
        denied.partition_index = asked.partition_index;
        denied.error_code = ErrorCode::kTopicAuthorizationFailed;
      } else if (twice.contains({number, asked.partition_index})) {
        if (seen.erase({number, asked.partition_index}) == 0) continue;  // it has its answer
        Told& bad = told[i].emplace_back();
        bad.partition_index = asked.partition_index;
        bad.error_code = ErrorCode::kInvalidRequest;
      } else if (named != nullptr && lookup_may_wait(*named->settings) && is_by_time(asked.timestamp)) {
        deferred.push_back({named, &asked, &told[i].emplace_back()});
      } else {
        const Told one = co_await look_up(node, named, asked, terms);
        told[i].push_back(one);
      }
    }
    answers.push_back({topics[i].name, told[i]});
  }
  const auto look_up_one = [&](std::size_t index) { return look_up_deferred(node, deferred[index], terms); };
  if (!deferred.empty()) co_await together(node.lane.loop(), deferred.size(), look_up_one);
  ListOffsetsResponse response;
  response.topics = answers;
  request->reply(response);
}

}  // namespace list_offsets_api
}  // namespace

protocol::Result<Answer> answer_list_offsets(RequestContext& context) {
  return answer_later<ListOffsetsRequest>(context, list_offsets_api::list_offsets);
}

}  // namespace braid::broker
