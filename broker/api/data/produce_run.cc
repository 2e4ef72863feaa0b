#include "broker/api/data/produce_run.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "broker/api/data/pending_produce.h"
#include "broker/api/data/produce_frame.h"
#include "broker/api/data/produce_transaction.h"
#include "broker/api/data/produce_validator.h"
#include "broker/api/data/routing.h"
#include "broker/api/error_map.h"
#include "broker/limits.h"
#include "broker/partition/hosted_store.h"
#include "protocol/base/limits.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::MutableBytes;
using protocol::ProduceRequest;

constexpr std::int16_t kAcksNone = 0;
constexpr std::int16_t kAcksLeader = 1;
constexpr std::int16_t kAcksAll = -1;

/// The bytes of `target` that are at the same place as `part` is in `source`.
MutableBytes same_range(protocol::ByteView source, protocol::ByteView part, MutableBytes target) {
  return part.empty() ? MutableBytes()
                      : target.subspan(static_cast<std::size_t>(part.data() - source.data()), part.size());
}

std::shared_ptr<ProduceBacklog> backlog_of(ClientFacts& client) {
  if (client.produce_backlog == nullptr) client.produce_backlog = std::make_shared<ProduceBacklog>();
  return client.produce_backlog;
}

/// Appended records and bytes are counted by the ProduceAppender.
void count_produce(const ProduceBatch& batch, TopicCounters& counters) {
  ++counters.produce_requests;
  if (!batch.is_rejected()) return;
  ++counters.failed_produce_requests;
  const auto is = [&](protocol::BatchErrc error) { return batch.validation_error == make_error_code(error); };
  using enum protocol::BatchErrc;
  if (is(batch_too_large) || is(larger_than_segment)) counters.bytes_rejected += batch.records.size();
  if (is(crc_mismatch)) ++counters.invalid_crc;
  if (is(old_magic) || is(unknown_magic)) ++counters.invalid_magic;
  if (is(null_key)) ++counters.without_key;
  if (is(base_offset_not_zero) || is(offset_delta_out_of_order) || is(no_sequence)) ++counters.out_of_sequence;
}

/// Kafka also reports the log start offset for a batch that it rejects for its records or its producer's state, but not
/// for one that it rejects before it reads the records.
bool reports_log_start(const ProduceBatch& batch) {
  using enum protocol::BatchErrc;
  constexpr std::array kFoundBeforeRecords = {null_records,  no_batch,         batch_cut_short,     old_magic,
                                              unknown_magic, bad_batch_length, several_batches,     bytes_after_batch,
                                              crc_mismatch,  batch_too_large,  larger_than_segment, zstd_too_early};
  if (!batch.is_rejected()) return true;
  if (batch.failed_verification) return false;
  const ErrorCode error = batch.result->error_code;
  if (error == ErrorCode::kInvalidTxnState || error == ErrorCode::kOutOfOrderSequenceNumber ||
      error == ErrorCode::kInvalidProducerEpoch)
    return true;
  const auto is = [&](protocol::BatchErrc each) { return batch.validation_error == make_error_code(each); };
  return batch.validation_error.failed() && std::ranges::none_of(kFoundBeforeRecords, is);
}

}  // namespace

bool ProduceRun::fits_in_memory(const ProduceRequest& request) {
  std::size_t partition_count = 0;
  for (const auto& topic : request.topic_data) partition_count += topic.partition_data.size();
  return partition_count <= protocol::kArenaBytesMax / (sizeof(ProduceBatch) + sizeof(PartitionProduceResult));
}

ProduceRun::ProduceRun(const RequestContext& context, const ProduceRequest& request)
    : node_(context.node),
      image_(context.node.metadata.image()),
      received_at_(context.node.clock.wall_now()),
      version_(context.version()),
      acks_(request.acks),
      timeout_(request.timeout_ms),
      transactional_id_(request.transactional_id),
      is_from_admin_client_(context.client_id == "__admin_client"),
      backlog_(backlog_of(context.client)),
      results_(context, request) {
  batches_.reserve(results_.partitions().size());
  for (const auto& topic : request.topic_data) add_batches(context, topic);
  if (is_transaction_authorized(context.client.permissions)) return;
  for (const ProduceBatch& batch : batches_) batch.reject(ErrorCode::kTransactionalIdAuthorizationFailed);
}

void ProduceRun::add_batches(const RequestContext& context, const ProduceRequest::TopicProduceData& topic) {
  constexpr std::int16_t kProduceTopicIdsFrom = 13;
  const bool is_by_id = version_ >= kProduceTopicIdsFrom;
  const TopicImage* image = is_by_id ? image_->find(topic.topic_id) : image_->find(topic.name);
  ErrorCode topic_error = is_by_id ? ErrorCode::kUnknownTopicId : ErrorCode::kUnknownTopicOrPartition;
  const std::string_view name = image != nullptr ? image->name : topic.name;
  if ((image != nullptr || !is_by_id) &&
      !context.client.permissions.authorize(AclOperation::kWrite, topic_resource(name))) {
    image = nullptr;
    topic_error = ErrorCode::kTopicAuthorizationFailed;
  }
  for (const auto& partition : topic.partition_data) {
    ProduceBatch& batch = batches_.emplace_back();
    batch.result = &results_.partitions()[batches_.size() - 1];
    batch.topic = image;
    batch.has_null_records = !partition.records;
    if (partition.records) batch.records = same_range(context.body, *partition.records, context.body);
    if (image == nullptr) {
      batch.reject(topic_error);
    } else if (partition.index < 0 || partition.index >= image->partition_count) {
      batch.reject(ErrorCode::kUnknownTopicOrPartition);
    } else if (acks_ != kAcksNone && acks_ != kAcksLeader && acks_ != kAcksAll) {
      batch.reject(ErrorCode::kInvalidRequiredAcks);
    }
  }
}

/// The batch headers decide whether the request is transactional, whatever its transactional id says.
bool ProduceRun::is_transaction_authorized(const Permissions& permissions) const {
  if (std::ranges::none_of(batches_, has_transactional_header, &ProduceBatch::records)) return true;
  return transactional_id_ &&
         permissions.authorize(AclOperation::kWrite, transactional_id_resource(*transactional_id_));
}

bool ProduceRun::needs_worker() const {
  return std::ranges::any_of(batches_, [](const ProduceBatch& batch) {
    return !batch.is_rejected() && batch.records.size() > kCompressedOnLoopBytesMax &&
           protocol::RecordBatch(batch.records).codec() != protocol::Codec::kNone;
  });
}

std::size_t ProduceRun::memory_bytes() const {
  std::size_t bytes =
      sizeof(ProduceRun) + results_.memory_bytes() + (transactional_id_ ? transactional_id_->size() : 0);
  for (const ProduceBatch& batch : batches_)
    bytes += sizeof(ProduceBatch) + batch.recompressed.capacity() + std::span(batch.tag_hashes).size_bytes();
  return bytes;
}

void ProduceRun::take_frame(const RequestContext& context) {
  ProduceFrame frame = take_produce_frame(context, memory_bytes());
  for (ProduceBatch& batch : batches_)
    if (batch.records.data() != batch.recompressed.data())
      batch.records = same_range(context.body, batch.records, frame.body);
  loan_ = std::move(frame.loan);
}

bool ProduceRun::validate(LoopTools& tools, const Permissions& permissions) {
  ProduceValidator validator(
      {*image_, permissions, node_.clock, tools, results_, version_, received_at_, is_from_admin_client_});
  for (ProduceBatch& batch : batches_)
    if (!batch.is_rejected()) validator.validate(batch);
  if (!results_.is_too_large()) return true;
  results_.reject_as_too_large();
  return false;
}

boost::asio::awaitable<void> ProduceRun::verify_transaction() {
  return broker::verify_transaction(node_, *transactional_id_, version_, required_acks(), batches_);
}

Partition* ProduceRun::find_partition(const ProduceBatch& batch) const {
  return batch.topic == nullptr ? nullptr : node_.registry.find(batch.topic->id, batch.result->index);
}

StoreMask ProduceRun::stores() const {
  StoreMask mask = 0;
  for (const ProduceBatch& batch : batches_) {
    const Partition* const partition = batch.is_rejected() ? nullptr : find_partition(batch);
    if (partition != nullptr) mask |= partition->store().mask();
  }
  return mask;
}

Acks ProduceRun::required_acks() const { return acks_ == kAcksAll ? Acks::kAll : Acks::kLeader; }

bool ProduceRun::needs_space() const {
  return std::ranges::any_of(batches_, [this](const ProduceBatch& batch) {
    const Partition* const partition = batch.is_rejected() ? nullptr : find_partition(batch);
    return partition != nullptr && partition->check_writable(required_acks()).has_value();
  });
}

bool ProduceRun::append() {
  ProduceAppender appender(node_.registry, received_at_, required_acks());
  for (ProduceBatch& batch : batches_) {
    batch.partition = find_partition(batch);
    if (batch.partition != nullptr && !batch.is_rejected()) appender.expect(*batch.partition, batch.records);
  }
  if (!appender.reserve() && needs_space()) return false;

  for (ProduceBatch& batch : batches_) {
    if (!batch.is_rejected()) append_batch(batch, appender);
    count_produce(batch, node_.registry.counters());
    if (batch.partition == nullptr) continue;
    count_produce(batch, batch.partition->counters());
    if (reports_log_start(batch)) batch.result->log_start_offset = batch.partition->log_start().value;
  }
  if (acks_ == kAcksNone) {
    results_.complete_without_response();
  } else {
    const std::optional<protocol::Instant> deadline = response_deadline();
    PendingProduce::start(node_, std::move(results_), batches_, appender, deadline, std::move(backlog_));
  }
  return true;
}

void ProduceRun::append_batch(ProduceBatch& batch, ProduceAppender& appender) {
  if (batch.partition == nullptr)
    return batch.reject(to_kafka(find_replica(node_.registry, batch.topic, batch.result->index).error()));
  if (const auto refusal = appender.refusal(*batch.partition)) return batch.reject(to_kafka(refusal));
  if (batch.is_transactional) {
    const ErrorCode error = check_transactional_append(node_, version_, batch);
    if (error != ErrorCode::kNone) return batch.reject(error);
  }
  const bool can_lend = loan_.copies != nullptr && batch.recompressed.empty();
  const auto stored = appender.append(*batch.partition, batch.records, batch.tag_hashes, can_lend ? &loan_ : nullptr);
  if (stored.has_error()) return batch.reject(to_kafka(stored.error()));
  batch.replicated_end = stored->commit_end;
  batch.result->base_offset = stored->base.value;
  if (stored->original_timestamp) batch.result->log_append_time_ms = *stored->original_timestamp;
}

/// As in Kafka, the timeout applies only to acks=all, and a negative one fails only a wait for other replicas.
std::optional<protocol::Instant> ProduceRun::response_deadline() const {
  const auto needs_replicas = [](const ProduceBatch& batch) { return batch.replicated_end.has_value(); };
  if (acks_ != kAcksAll || (timeout_.count() < 0 && std::ranges::none_of(batches_, needs_replicas)))
    return std::nullopt;
  return node_.clock.now() + timeout_;
}

}  // namespace braid::broker
