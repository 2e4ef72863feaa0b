// DeleteRecords, key 21, versions 0-2: moves the log start up, for good.
//
// - -1 means the high watermark; above it, or below -1: OFFSET_OUT_OF_RANGE. At or below the log start nothing changes.
// - The answer carries the log start, once that is on the disk; -1 beside an error.
// - In a cluster it also waits until the in-sync replicas have that log start, or fails with REQUEST_TIMED_OUT.
// - A disk that has no space for the change: KAFKA_STORAGE_ERROR. One that outlasts the timeout: REQUEST_TIMED_OUT.
//   After both, the records may still be deleted.
// - A tiered partition commits its log start in the metadata first, which needs no object store.
// - A topic that is compacted and nothing else: POLICY_VIOLATION. An internal one: INVALID_TOPIC_EXCEPTION.
#include "broker/api/handlers.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"
#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/api/response_deadline.h"
#include "broker/metadata/mirror_records.h"
#include "broker/partition/hosted_replica.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/write_retry.h"
#include "broker/tiering/service/tiering.h"
#include "protocol/messages/21_delete_records.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::DeleteRecordsRequest;
using protocol::DeleteRecordsResponse;
using protocol::ErrorCode;
using storage::LogPosition;
using storage::Offset;
using storage::StorageErrc;

namespace delete_records_api {

using Asked = DeleteRecordsRequest::DeleteRecordsPartition;
using Told = DeleteRecordsResponse::DeleteRecordsPartitionResult;

constexpr std::int64_t kHighWatermark = -1;
constexpr std::int64_t kNoLowWatermark = -1;

/// What was begun for one partition.
struct Cut {
  Told told;
  LogPosition position{0};       // to wait for; 0: nothing
  HostedStore* store = nullptr;  // of the position
};

void refuse(Told& told, ErrorCode why) {
  told.error_code = why;
  told.low_watermark = kNoLowWatermark;
}

/// Why the records below `start` cannot be deleted, or kNone.
ErrorCode deletion_error(const TopicImage& topic, const Partition& partition, Offset start) {
  if (!partition.is_writable()) return ErrorCode::kNotLeaderOrFollower;
  if (is_internal_topic(topic.name)) return ErrorCode::kInvalidTopicException;
  if (partition.settings().rules.compacted && !partition.settings().deletes) return ErrorCode::kPolicyViolation;
  return start.value < 0 || start > partition.high_watermark() ? ErrorCode::kOffsetOutOfRange : ErrorCode::kNone;
}

/// Resolves -1 in a request for a tiered partition, and notes the log start to commit if the request is valid.
void plan_tiered_start(Node& node, const TopicImage* topic, Asked& asked, std::vector<LogStartChange>& changes) {
  if (topic == nullptr || topic->settings->tiering == nullptr || is_read_only_mirror(*topic)) return;
  const auto found = find_replica(node.registry, topic, asked.partition_index);
  if (found.has_error()) return;
  const Partition& partition = **found;
  if (asked.offset == kHighWatermark) asked.offset = partition.high_watermark().value;
  const Offset start{asked.offset};
  if (deletion_error(*topic, partition, start) == ErrorCode::kNone && start > partition.log_start())
    changes.push_back({topic->id, asked.partition_index, partition.leader_epoch(), start});
}

/// `uncommitted` is the error for a tiered partition whose log start has not been committed.
boost::asio::awaitable<Cut> cut(Node& node, const TopicImage* topic, const Asked asked, ErrorCode uncommitted) {
  Cut cut;
  cut.told.partition_index = asked.partition_index;
  if (topic != nullptr && (topic->settings->view || is_read_only_mirror(*topic))) {
    refuse(cut.told, ErrorCode::kPolicyViolation);
    co_return cut;
  }
  Offset start{asked.offset};
  ErrorCode refusal = ErrorCode::kNone;
  const auto trim = [&] -> boost::system::error_code {
    TRY(Partition* const partition, find_replica(node.registry, topic, asked.partition_index));
    if (start.value == kHighWatermark) start = partition->high_watermark();
    refusal = deletion_error(*topic, *partition, start);
    if (refusal == ErrorCode::kNone && partition->settings().tiering != nullptr && partition->log_start() < start)
      refusal = uncommitted;
    if (refusal != ErrorCode::kNone) return {};
    const auto trimmed = partition->store().trim(*partition, start);
    // Nothing was to do, but what another request began may not be on the disk yet.
    const bool waits = trimmed.has_value() ? trimmed->value == 0 && partition->view().start < start
                                           : trimmed.error() == make_error_code(StorageErrc::not_yet);
    if (waits && partition->store().is_stuck_without_space()) return make_error_code(StorageErrc::disk_full);
    if (waits && !node.lane.failed()) return make_error_code(StorageErrc::not_yet);
    if (trimmed.has_value()) cut.position = *trimmed;
    cut.store = &partition->store();
    if (trimmed.has_error()) refusal = to_kafka(trimmed.error());
    return {};
  };
  const protocol::Result<void> found = co_await write_when_possible(node.lane, trim);
  if (found.has_error()) refusal = to_kafka(found.error());
  if (refusal != ErrorCode::kNone) refuse(cut.told, refusal);
  co_return cut;
}

void finish(Node& node, const TopicImage* topic, Told& told, StoreMask failed) {
  if (told.error_code != ErrorCode::kNone) return;
  const Partition* const partition = node.registry.find(topic->id, told.partition_index);
  if (partition == nullptr)
    return refuse(told, failed != 0 ? ErrorCode::kKafkaStorageError : ErrorCode::kUnknownTopicOrPartition);
  if ((failed & partition->store().mask()) != 0) return refuse(told, ErrorCode::kKafkaStorageError);
  told.low_watermark = partition->log_start().value;
}

boost::asio::awaitable<void> await_followers(PartitionRegistry& registry, const TopicImage* topic, Told& told,
                                             protocol::Instant deadline) {
  constexpr std::chrono::milliseconds kPollInterval{5};
  while (told.error_code == ErrorCode::kNone) {
    const auto led = find_led_replica(registry, topic, told.partition_index, -1);
    if (led.has_error()) co_return refuse(told, to_kafka(led.error()));
    const HostedReplica* const replica = (*led)->replica();
    const Offset local_start = std::min(Offset{told.low_watermark}, (*led)->view().start);
    if (replica == nullptr || replica->watermarks().low_watermark >= local_start) co_return;
    if (registry.lane().clock().now() >= deadline) co_return refuse(told, ErrorCode::kRequestTimedOut);
    co_await registry.lane().moved_by(registry.lane().clock().now() + kPollInterval);
  }
}

void reply_timed_out(KeptRequest<DeleteRecordsRequest>& request) {
  const auto timed_out = [](const Asked& asked) {
    return Told{asked.partition_index, kNoLowWatermark, ErrorCode::kRequestTimedOut};
  };
  DeleteRecordsResponse response;
  response.topics = mapped(request.arena, request.message.topics, [&](const auto& topic) {
    return DeleteRecordsResponse::DeleteRecordsTopicResult{topic.name,
                                                           mapped(request.arena, topic.partitions, timed_out)};
  });
  request.reply(response);
}

/// Returns the stores that have failed, or have no space to write up to their position.
boost::asio::awaitable<StoreMask> sync_stores(LaneServices& lane, std::map<StoreMask, StorePositions> positions) {
  StoreMask failed = 0;
  for (const auto& each : positions) {
    const protocol::Result<void> synced = co_await each.second.synced_unless_full(lane);
    if (synced.has_error()) failed |= each.first;
  }
  co_return failed;
}

boost::asio::awaitable<void> delete_records(Node& node, std::unique_ptr<KeptRequest<DeleteRecordsRequest>> request) {
  const auto image = node.metadata.image();
  const auto& topics = request->message.topics;
  std::vector<std::vector<Told>> told(topics.size());
  std::map<StoreMask, StorePositions> positions;
  // The wait for the followers has the same deadline, and results for each partition.
  std::optional<ResponseDeadline> timeout(std::in_place, node, *request, [&] { reply_timed_out(*request); });
  const protocol::Instant deadline = node.clock.now() + std::chrono::milliseconds(request->message.timeout_ms);
  std::vector<std::vector<Asked>> permitted(topics.size());
  std::vector<LogStartChange> tiered_starts;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const bool authorized =
        request->client.permissions.authorize(AclOperation::kDelete, topic_resource(topics[i].name));
    for (const Asked& asked : topics[i].partitions) {
      if (authorized) {
        plan_tiered_start(node, image->find(topics[i].name), permitted[i].emplace_back(asked), tiered_starts);
      } else {
        told[i].push_back({asked.partition_index, kNoLowWatermark, ErrorCode::kTopicAuthorizationFailed});
      }
    }
  }
  const protocol::Result<void> committed = co_await node.tiering.commit_starts(std::move(tiered_starts));
  const ErrorCode uncommitted =
      committed.has_error() ? commit_error_code(committed.error()) : ErrorCode::kNotLeaderOrFollower;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    for (const Asked& asked : permitted[i]) {
      const Cut begun = co_await cut(node, image->find(topics[i].name), asked, uncommitted);
      told[i].push_back(begun.told);
      if (begun.store != nullptr) positions[begun.store->mask()].add(*begun.store, begun.position);
    }
  }
  const StoreMask failed = co_await sync_stores(node.lane, std::move(positions));
  timeout.reset();
  std::vector<DeleteRecordsResponse::DeleteRecordsTopicResult> answers;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    const TopicImage* const topic = image->find(topics[i].name);
    for (Told& each : told[i]) finish(node, topic, each, failed);
    for (Told& each : told[i]) co_await await_followers(node.registry, topic, each, deadline);
    answers.push_back({topics[i].name, told[i]});
  }
  DeleteRecordsResponse response;
  response.topics = answers;
  request->reply(response);
}

}  // namespace delete_records_api
}  // namespace

protocol::Result<Answer> answer_delete_records(RequestContext& context) {
  return answer_later<DeleteRecordsRequest>(context, delete_records_api::delete_records);
}

}  // namespace braid::broker
